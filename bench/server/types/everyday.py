"""Measures common commands beside Redis and Valkey, with the servers' CPU time, latency and syncs."""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cache, partial
from pathlib import Path
from statistics import median

import elements
import redis_benchmark
import servers
from harness.load import LoadGenerator, LoadResult
from harness.processes import Node, await_idle
from harness.report import Rounds, Table, progress
from harness.resp import Client, expect
from settings import Settings

CLIENTS = 50
PIPELINE = 16
PILOT_REQUESTS = 20_000
LARGE_KEYS = 7700  # Their values of 16 KiB total 120 MiB, which the default `memory` can cache.
IDLE_SECONDS = 3


@dataclass(frozen=True)
class CommandRow:
    """A command that redis-benchmark sends in pipelines."""

    command: str
    key: str = ""  # the collection that must be filled first
    kind: str = "read"  # "read", "update" or "pop"

    @property
    def name(self) -> str:
        return self.command.split()[0]


@dataclass(frozen=True)
class StringRow:
    """A command on strings that bench_load sends."""

    name: str
    command: str
    value_bytes: int = 100
    keys: int | None = 100_000  # None means that the values total ten times the memory budget.
    pipeline: int = 1


ROWS: list[CommandRow | StringRow] = [
    CommandRow("ZRANGE myzset 1000 1009", "myzset"),
    CommandRow("ZRANK myzset element:__rand_int__", "myzset"),
    CommandRow("ZSCORE myzset element:__rand_int__", "myzset"),
    CommandRow("HGET myhash element:__rand_int__", "myhash"),
    CommandRow("RPOP mylist", "mylist", "pop"),
    CommandRow("PUBLISH channel message"),
    CommandRow("ZADD myzset __rand_int__ element:__rand_int__", "myzset", "update"),
    CommandRow("ZINCRBY myzset 1 element:__rand_int__", "myzset", "update"),
    CommandRow("ZPOPMIN myzset", "myzset", "pop"),
    StringRow("SET-16KB", "set", 16384, LARGE_KEYS),
    StringRow("GET-16KB", "get", 16384, LARGE_KEYS),
    StringRow("SET", "set"),
    StringRow("INCR", "incr"),
    StringRow("GET-UNCACHED", "get", 1000, None, PIPELINE),
]


@dataclass
class Costs(Rounds):
    """Adds the p99 latency and the syncs per thousand requests to the figures of each round."""

    p99_us: list[int] = field(default_factory=list)
    syncs: list[float] = field(default_factory=list)

    def measure(self, node: Node, load: Callable[[], LoadResult]) -> None:
        cpu_before, syncs_before = node.cpu_seconds(), servers.syncs(node)
        result = load()
        await_idle([node], IDLE_SECONDS)
        self.add(result.requests, result.requests / result.per_second, node.cpu_seconds() - cpu_before)
        self.p99_us.append(result.p99_us)
        self.syncs.append((servers.syncs(node) - syncs_before) / result.requests * 1000)

    def cells(self) -> list[str]:
        return [*super().cells(), f"{median(self.p99_us):.0f}", f"{median(self.syncs):.1f}"]


def _recycle_wal(settings: Settings, nodes: dict[str, Node]) -> None:
    """Overwrites a few keys in each beachd so that it reuses its WAL files, which is its steady state."""
    generator = LoadGenerator(settings.bench_load)
    for name, node in nodes.items():
        if name not in servers.PEERS:
            generator.run(node, set=1, keys=1000, first_key=10**9, value_bytes=1000, pipeline=PIPELINE, ms=settings.ms)


@cache
def _fill_commands(key: str, members: int) -> list[bytes]:
    return list(elements.add_commands(key, range(members), members))


def _fill(settings: Settings, node: Node, row: CommandRow) -> None:
    if row.key:
        with Client(node.port) as client:
            client.call("DEL", row.key)
            client.load(_fill_commands(row.key, settings.members))
    await_idle([node], IDLE_SECONDS)


def _send(settings: Settings, node: Node, row: CommandRow, requests: int) -> LoadResult:
    """Sends about `requests` requests. Raises an error if a pop empties the collection, or an update adds a member."""
    if row.kind == "pop":
        requests = min(requests, settings.members * 3 // 4)
    options = f"-r {settings.members} -c {CLIENTS} -P {PIPELINE}"
    timing = redis_benchmark.run(settings, node, requests, options, row.command.split())
    if row.kind == "pop":
        left = elements.count(node, row.key)
        expect(f"whether each {row.name} removed an element", 0 < left <= settings.members - requests, True)
    elif row.key:
        expect(f"the size of {row.key}", elements.count(node, row.key), settings.members)
    return LoadResult(requests, round(requests / timing.seconds), timing.p99_us)


def _measure_command(settings: Settings, directory: Path, row: CommandRow) -> dict[str, Costs]:
    with servers.compared(settings, directory, ["Redis"]) as nodes:
        if row.kind != "read":
            _recycle_wal(settings, nodes)
        requests = {}
        for name, node in nodes.items():
            _fill(settings, node, row)
            rate = _send(settings, node, row, PILOT_REQUESTS).per_second
            requests[name] = max(rate * settings.ms // 1000, CLIENTS * PIPELINE)
            await_idle([node], IDLE_SECONDS)
        results = {name: Costs() for name in nodes}
        for _ in range(settings.rounds):
            for name, node in nodes.items():
                if row.kind == "pop":
                    _fill(settings, node, row)
                results[name].measure(node, partial(_send, settings, node, row, requests[name]))
        return results


def _measure_string(settings: Settings, directory: Path, row: StringRow) -> dict[str, Costs]:
    keys = row.keys or 10 * settings.memory * 2**20 // row.value_bytes
    options = [] if row.keys else ["--memory", f"{settings.memory}mb"]
    run = partial(LoadGenerator(settings.bench_load).run, keys=keys, value_bytes=row.value_bytes, connections=CLIENTS)
    load = {row.command: 1, "pipeline": row.pipeline, "ms": settings.ms}
    with servers.compared(settings, directory, servers.PEERS if row.pipeline == 1 else ["Redis"], *options) as nodes:
        if row.command != "get":
            _recycle_wal(settings, nodes)
        for node in nodes.values():
            run(node, set=1, order="once", pipeline=PIPELINE)
            await_idle([node], 60)
            if row.command == "get":
                run(node, **load)  # This fills the cache.
        results = {name: Costs() for name in nodes}
        for number in range(settings.rounds):
            for name, node in nodes.items():
                results[name].measure(node, partial(run, node, seed=number + 2, **load))
        return results


def everyday(settings: Settings, directory: Path) -> list[Table]:
    columns = ["per second", "CPU, us", "p99, us", "syncs per 1,000 requests"]
    table = Table(["command", "system", "times the faster peer", *columns])
    for row in ROWS:
        if row.name in settings.only:
            if isinstance(row, CommandRow):
                results = _measure_command(settings, directory / row.name, row)
            else:
                results = _measure_string(settings, directory / row.name, row)
            peer_rates = [costs.rate() for name, costs in results.items() if name in servers.PEERS]
            for name, costs in results.items():
                ratio = f"{costs.rate() / max(peer_rates):.2f}" if peer_rates else ""
                table.rows.append([row.name, name, ratio, *costs.cells()])
                progress(" | ".join(table.rows[-1]))
    return [table]
