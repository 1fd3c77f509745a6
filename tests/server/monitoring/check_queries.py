"""Checks the queries of a Grafana dashboard and of Prometheus alert rules against real scrapes.

    check_queries.py DASHBOARD RULES STANDALONE_SCRAPE CLUSTER_SCRAPE

Every metric, label and label value in a query must occur in the cluster's scrape. Outside the
dashboard's rows "Cluster" and "Shards" and the rule group "beachdb-cluster", it must also occur in
the standalone server's scrape. promtool then evaluates each panel's queries on the scrapes, and they
must return numbers and the labels of their legends.

Prints one line for each problem, and exits with 1 if there is any.
"""

import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

# Prometheus adds these labels to every series, and Grafana fills in these variables.
TARGET = {"job": "beachd", "instance": "db1:8379"}
VARIABLES = {"$job": "beachd", "$instance": ".+", "$__rate_interval": "2m"}
CLUSTER_ROWS = ("Cluster", "Shards")

MATCHER = re.compile(r'(\w+)\s*(=~|!~|!=|=)\s*"([^"]*)"')
LABEL_LIST = re.compile(r"\b(?:by|without|on|ignoring|group_left|group_right)\s*\(([^)]*)\)")
# Matches a name that is not a function or the unit of a duration, and the matchers that follow it.
SELECTOR = re.compile(r"\b([A-Za-z_][\w:]*+)(?!\s*\()\s*(\{[^}]*\})?")
OPERATORS = re.compile(r"\b(?:and|or|unless|bool|offset)\b")


class Query(NamedTuple):
    owner: str
    expression: str
    needs_cluster: bool
    legend: str | None = None  # Only the queries of panels have a legend.


class Series(NamedTuple):
    name: str
    labels: dict[str, str]
    value: float


def read_scrape(path):
    series = [Series("up", TARGET, 1)]
    for line in Path(path).read_text().splitlines():
        if not line.startswith("#"):
            name, labels, value = re.fullmatch(r"(\w+)(\{.*\})? (\S+)", line).groups()
            own_labels = {label: text for label, _, text in MATCHER.findall(labels or "")}
            series.append(Series(name, TARGET | own_labels, float(value)))
    return series


def expand_variables(expression):
    return re.sub(r"\$\w+", lambda found: VARIABLES.get(found[0], found[0]), expression)


def dashboard_queries(path):
    dashboard = json.loads(Path(path).read_text())
    for variable in dashboard["templating"]["list"]:
        if variable["type"] == "query":
            selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]).groups()
            yield Query(f"variable {variable['name']}", expand_variables(f"count by ({label}) ({selector})"), False)
    row = None
    for item in dashboard["panels"]:
        # A collapsed row contains its panels, and an expanded row is followed by them.
        if item["type"] == "row":
            row = item["title"]
        for panel in item["panels"] if item["type"] == "row" else [item]:
            for target in panel["targets"]:
                expression = expand_variables(target["expr"])
                yield Query(f"panel '{panel['title']}'", expression, row in CLUSTER_ROWS, target["legendFormat"])


def alert_queries(path):
    """Yields the rules' expressions. Python has no YAML parser, so this relies on the file's indentation."""
    for group in Path(path).read_text().split("\n  - name: ")[1:]:
        for rule in group.split("- alert: ")[1:]:
            expression = re.search(r"^ {8}expr: (?:>-)?(.*(?:\n {10}.*)*)", rule, re.MULTILINE)[1]
            yield Query(f"alert {rule.split()[0]}", expression, group.startswith("beachdb-cluster\n"))


def name_problems(query, scrape):
    """Yields a message for each metric, label or label value of the query that the scrape lacks."""
    labels = set()
    for name, matchers in SELECTOR.findall(OPERATORS.sub("+", LABEL_LIST.sub("", query.expression))):
        family = [series for series in scrape if series.name == name]
        if not family:
            yield f"there is no metric {name}"
            return
        labels.update(family[0].labels)
        for label, operator, text in MATCHER.findall(matchers):
            values = {series.labels[label] for series in family if label in series.labels}
            if not values:
                yield f"{name} has no label {label}"
                continue
            for pattern in text.split("|") if "~" in operator else [re.escape(text)]:
                if not any(re.fullmatch(pattern, value) for value in values):
                    yield f"the label {label} of {name} has no value {pattern}"
    for label in re.findall(r"\w+", " ".join(LABEL_LIST.findall(query.expression))):
        if label not in labels:
            yield f"none of its metrics has the label {label}"


def evaluation_case(scrape, queries):
    """Returns a promtool test in which gauges keep their scraped value, and counters grow by it each minute."""
    inputs = []
    for name, labels, value in scrape:
        matchers = ",".join(f'{label}="{text}"' for label, text in labels.items())
        is_counter = name.endswith(("_total", "_bucket", "_count", "_sum"))
        values = f"0+{value:f}x2" if is_counter else f"{value:f}x2"
        inputs.append({"series": f"{name}{{{matchers}}}", "values": values})
    checks = []
    for query in queries:
        # The comparison drops NaN, and each `unless` drops the series that lack a label of the legend.
        result = f"({query.expression}) > -Inf"
        for label in re.findall(r"\{\{\s*(\w+)\s*\}\}", query.legend):
            result += f" unless on ({label}) vector(1)"
        expected = [{"labels": "{}", "value": 1}]
        checks.append({"expr": f"count({result}) > bool 0", "eval_time": "2m", "exp_samples": expected})
    return {"interval": "1m", "input_series": inputs, "promql_expr_test": checks}


def evaluation_problems(cases):
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump({"tests": cases}, file)
        file.flush()
        run = subprocess.run(["promtool", "test", "rules", file.name], capture_output=True, text=True, check=False)
    if run.returncode != 0:
        yield f"a panel's query is invalid, returns no data, or lacks a label of its legend:\n{run.stdout}{run.stderr}"


def main(dashboard, rules, standalone, cluster):
    queries = [*dashboard_queries(dashboard), *alert_queries(rules)]
    standalone_queries = [query for query in queries if not query.needs_cluster]
    problems = []
    cases = []
    for server, path, wanted in [("standalone", standalone, standalone_queries), ("cluster", cluster, queries)]:
        scrape = read_scrape(path)
        problems += [f"{server}: {query.owner}: {text}" for query in wanted for text in name_problems(query, scrape)]
        cases.append(evaluation_case(scrape, [query for query in wanted if query.legend is not None]))
    problems = problems or list(evaluation_problems(cases))
    alerts = sum(query.owner.startswith("alert ") for query in queries)
    print("\n".join(problems) or f"checked {alerts} alerts and {len(queries) - alerts} dashboard queries")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
