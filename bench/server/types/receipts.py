"""Measures what receipts cost: the rate of BRPOP and the server's memory, by default and without receipts."""

import json
from contextlib import ExitStack
from pathlib import Path

import redis_benchmark
import servers
from harness.processes import Node, await_idle
from harness.report import Rounds, Table, rounds_header
from harness.resp import Client, encode, expect
from settings import Settings

WORKERS = 50
# Each element has 200 bytes.
ELEMENTS = {
    "jobs": json.dumps({"class": "Send", "args": ["x" * 169]}).encode(),
    "messages": json.dumps({"text": "x" * 188}).encode(),
    "other elements": bytes(range(200)),
}
OPTIONS: dict[str, list[str]] = {"off": ["--job-queues", "off"], "default": []}


def _info(node: Node, field: str) -> int:
    with Client(node.port) as client:
        return int(client.info(field))


def _drain(settings: Settings, node: Node, element: bytes, rounds: Rounds) -> None:
    """Fills the queue, and measures how fast the workers empty it."""
    pushes = -(-settings.requests // 1000)
    jobs = 1000 * pushes
    with Client(node.port) as client:
        client.load([encode("LPUSH", "jobs", *[element] * 1000)] * pushes)
        await_idle([node], 2)
        cpu_before = node.cpu_seconds()
        timing = redis_benchmark.run(settings, node, jobs, f"-c {WORKERS}", ["BRPOP", "jobs", "1"])
        await_idle([node], 2)
        rounds.add(jobs, timing.seconds, node.cpu_seconds() - cpu_before)
        expect("the length of the queue", client.call("LLEN", "jobs"), 0)


def receipts(settings: Settings, directory: Path) -> list[Table]:
    table = Table(["elements", "ratio", *rounds_header(list(OPTIONS)), *(f"{name}, MiB" for name in OPTIONS)])
    for number, (kind, element) in enumerate(ELEMENTS.items()):
        with ExitStack() as stack:
            nodes = {
                name: stack.enter_context(servers.beachdb(settings, directory / f"{name}-{number}", *options))
                for name, options in OPTIONS.items()
            }
            results = {name: Rounds() for name in nodes}
            for _ in range(settings.rounds):
                for name, node in nodes.items():
                    _drain(settings, node, element, results[name])
            expect("the number of returned receipts", _info(nodes["default"], "receipts_returned"), 0)
            ratio = results["default"].rate() / results["off"].rate()
            cells = [cell for result in results.values() for cell in result.cells()]
            resident = [str(_info(node, "used_memory_rss") >> 20) for node in nodes.values()]
            table.rows.append([kind, f"{ratio:.2f}", *cells, *resident])
    return [table]
