"""Counts what has happened to the acknowledged jobs of a run, and formats the tables."""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence

from harness.report import Table, progress
from harness.resp import Client
from libraries import LIBRARIES
from workload import NO_FAULT, Workload

COLUMNS = ACKNOWLEDGED, LOST, TWICE, HELD, EXITS = "Acknowledged", "Lost", "Run twice", "Held", "Workers that exited"
# The key is the title of a queue and the name of a fault. The value has a number for each of COLUMNS.
Counts = dict[tuple[str, str], Counter[str]]


def _listed_jobs(client: Client, queue: str, commands: Sequence[str]) -> Counter[int]:
    values = [value for command in commands for value in client.call(*command.split())]
    job_id = re.compile(rb"job-%b-(\d+)" % queue.encode())
    return Counter(int(match[1]) for value in values if (match := job_id.search(value)))


def count_jobs(workload: Workload, client: Client) -> Counts:
    counts: Counts = defaultdict(Counter)
    for name, queue in workload.queues.items():
        library = LIBRARIES[name]
        redelivered = _listed_jobs(client, name, library.redelivered)
        held = queue.missing() & {*redelivered, *_listed_jobs(client, name, library.reported)}
        lost = queue.missing() - held
        for job in sorted(queue.acknowledged):
            twice = queue.processed[job] + redelivered[job] > 1
            row = counts[library.title, workload.fault_of_job[name].get(job, NO_FAULT)]
            row.update({ACKNOWLEDGED: 1, LOST: int(job in lost), TWICE: int(twice), HELD: int(job in held)})
        if lost:
            progress(f"  {name}: the first lost jobs are {sorted(lost)[:20]}")
    for (name, fault), exits in workload.exits.items():
        counts[LIBRARIES[name].title, fault][EXITS] = exits
    return counts


def total(counts: Counts, column: str) -> int:
    return sum(row[column] for row in counts.values())


def total_of(counts: Counts, queue: str, column: str) -> int:
    return sum(row[column] for (title, _), row in counts.items() if title == LIBRARIES[queue].title)


def tables(systems: Mapping[str, Counts]) -> str:
    """Returns one table by queue and one by fault. scripts/bench/draw-charts reads the format of the first."""
    texts = []
    for index, heading in enumerate(("Queue", "Fault")):
        table = Table([heading, "System", *COLUMNS])
        for name in dict.fromkeys(key[index] for counts in systems.values() for key in counts):
            for system, counts in systems.items():
                chosen = {key: row for key, row in counts.items() if key[index] == name}
                table.rows.append([name, system, *(f"{total(chosen, column):,}" for column in COLUMNS)])
        texts.append(table.markdown())
    return "\n\n".join(texts)
