"""Measures the rates of JSON commands and of simple queries, beside Kvrocks."""

import json
from random import Random

from harness.processes import Node
from harness.report import Table, Target, target_row, target_table
from harness.resp import Client, encode, expect
from search_load import compare_rates, create_index, store
from search_setup import SearchSetup, Servers

BESIDE_KVROCKS = Target(1, 2)
MATCHES = 10


def _conversation(setup: SearchSetup, number: int) -> str:
    """Returns a document of about 1,000 bytes."""
    messages = [{"role": "user", "turn": turn, "content": setup.text(6 * number + turn, 120)} for turn in range(6)]
    return json.dumps({"id": number, "open": True, "messages": messages}, separators=(",", ":"))


def measure_documents(setup: SearchSetup, servers: Servers) -> list[Table]:
    beachdb, kvrocks = servers.beachdb(), servers.kvrocks()
    values = {number: _conversation(setup, number) for number in Random(1).sample(range(setup.keys), setup.keys)}
    order = Random(2).sample(range(setup.keys), setup.keys)
    json_sets = [encode("JSON.SET", f"json:{number}", "$", value) for number, value in values.items()]
    json_gets = [encode("JSON.GET", f"json:{number}") for number in order]
    sets = [encode("SET", f"text:{number}", value) for number, value in values.items()]
    store(beachdb, sets)
    for node in (beachdb, kvrocks):
        store(node, json_sets)
        with Client(node.port) as client:
            expect("a document", json.loads(client.call("JSON.GET", "json:0")), json.loads(values[0]))
    loads = {
        "SET": (beachdb, sets),
        "JSON.SET": (beachdb, json_sets),
        "JSON.SET, Kvrocks": (kvrocks, json_sets),
        "GET": (beachdb, [encode("GET", f"text:{number}") for number in order]),
        "JSON.GET": (beachdb, json_gets),
        "JSON.GET, Kvrocks": (kvrocks, json_gets),
    }
    rates, details = compare_rates(loads, setup.rounds, setup.ms)
    targets = target_table()
    for plain in ("SET", "GET"):
        name = f"JSON.{plain}"
        targets.rows.append(target_row(f"{name} / {plain}", rates[name] / rates[plain], Target(0, 0.8)))
        targets.rows.append(target_row(f"{name} / Kvrocks", rates[name] / rates[f"{name}, Kvrocks"], BESIDE_KVROCKS))
    # Kvrocks syncs once for each command of a pipeline, so the writes are also compared without pipelines.
    writes = {name: load for name, load in loads.items() if name.startswith("JSON.SET")}
    rates, single = compare_rates(writes, setup.rounds, setup.ms, depth=1)
    ratio = rates["JSON.SET"] / rates["JSON.SET, Kvrocks"]
    targets.rows.append(target_row("JSON.SET / Kvrocks, no pipeline", ratio, BESIDE_KVROCKS))
    details.rows += [[f"{name}, no pipeline", *cells] for name, *cells in single.rows]
    return [targets, details]


def measure_queries(setup: SearchSetup, servers: Servers) -> list[Table]:
    nodes = {"": servers.beachdb(), ", Kvrocks": servers.kvrocks()}
    groups = Random(1).sample(range(setup.keys // MATCHES), setup.keys // MATCHES)
    filters = {
        "tag": [f"@owner:{{user{group}}}" for group in groups],
        "range": [f"@price:[{group * MATCHES} {(group + 1) * MATCHES - 1}]" for group in groups],
    }
    writes = [
        encode("HSET", f"item:{n}", "owner", f"user{n // MATCHES}", "price", n, "note", setup.text(n, 100))
        for n in Random(2).sample(range(setup.keys), setup.keys)
    ]
    for node in nodes.values():
        create_index(node, "items ON HASH PREFIX 1 item: SCHEMA owner TAG price NUMERIC")
        store(node, writes)
    loads: dict[str, tuple[Node, list[bytes]]] = {}
    for kind, texts in filters.items():
        queries = [encode("FT.SEARCH", "items", text, "LIMIT", 0, MATCHES) for text in texts]
        for suffix, node in nodes.items():
            with Client(node.port) as client:
                for group, reply in zip(groups, client.pipeline(queries[:50]), strict=False):
                    keys = {b"item:%d" % (group * MATCHES + n) for n in range(MATCHES)}
                    expect(f"the result of a {kind} query{suffix}", set(reply[1::2]), keys)
            loads[kind + suffix] = (node, queries * 2)
    rates, details = compare_rates(loads, setup.rounds, setup.ms)
    targets = target_table()
    for kind in filters:
        ratio = rates[kind] / rates[f"{kind}, Kvrocks"]
        targets.rows.append(target_row(f"{kind} queries / Kvrocks", ratio, BESIDE_KVROCKS))
    return [targets, details]
