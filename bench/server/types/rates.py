"""Measures the rows of redis-benchmark beside Redis and Kvrocks."""

import random
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import elements
import random_bits
import redis_benchmark
import servers
from harness.processes import BenchError, Node, await_idle
from harness.report import Rounds, Table, progress, rounds_header
from harness.resp import Client, expect
from settings import Settings

KEY_RANGE = 100_000
PIPELINE = 16
CLIENTS = 50
PILOT_REQUESTS = (16, 128, 1024, 8192)


@dataclass(frozen=True)
class Row:
    name: str
    key: str = ""
    kind: str = "write"  # "write", "add" (of random members), "update" (of a full collection), "pop" or "read"
    command: str = ""  # Without a command, the row is redis-benchmark's test of that name.
    only_redis: bool = False  # If true, Kvrocks does not run the row, and the goal is Redis's rate.
    requests_max: int = 1_000_000_000


ROWS = [
    Row("SET"),
    Row("INCR"),
    Row("LPUSH", "mylist"),
    Row("RPUSH", "mylist"),
    Row("LPOP", "mylist", "pop"),
    Row("RPOP", "mylist", "pop"),
    Row("SADD", "myset", "add"),
    Row("HSET", "myhash", "add"),
    Row("SPOP", "myset", "pop"),
    Row("ZADD", "myzset", "add"),
    Row("ZPOPMIN", "myzset", "pop"),
    Row("MSET"),
    Row("XADD", "mystream"),
    Row("HGET", "myhash", "read", "HGET myhash element:__rand_int__"),
    Row("ZSCORE", "myzset", "read", "ZSCORE myzset element:__rand_int__"),
    Row("LRANGE", "mylist", "read", "LRANGE mylist 0 99"),
    Row("SETBIT", random_bits.KEY, only_redis=True),
    Row("HEXPIRE", "myhash", "update", "HEXPIRE myhash 3600 FIELDS 1 element:__rand_int__", only_redis=True),
    Row(
        "GEOSEARCH",
        "myplaces",
        "read",
        "GEOSEARCH myplaces FROMMEMBER element:__rand_int__ BYRADIUS 1 km ASC COUNT 10 WITHDIST",
        only_redis=True,
    ),
    Row(
        "ZADD-100KB",
        "myzset",
        command="ZADD myzset __rand_int__ __rand_int__".ljust(100_025, "x"),
        only_redis=True,
        requests_max=2400,
    ),
]


def _prepare(settings: Settings, node: Node, row: Row, requests: int) -> None:
    """Replaces the row's collection with one that is ready for `requests` requests."""
    numbers: Sequence[int] = []
    if row.kind in ("read", "update"):
        numbers = range(KEY_RANGE)
    elif row.kind == "pop":
        # redis-benchmark can send up to one pipeline per client more than it was asked to.
        numbers = range(max(settings.requests, 2 * sum(PILOT_REQUESTS)) + 2 * CLIENTS * PIPELINE)
    elif row.kind == "add":
        # The share of new members falls during a full run. A shorter run therefore measures the middle of a full one.
        numbers = random.Random(1).choices(range(KEY_RANGE), k=(settings.requests - requests) // 2)
    if row.key:
        with Client(node.port) as client:
            client.call("DEL", row.key)
            if row.key == random_bits.KEY:
                random_bits.fill(client)
            client.load(elements.add_commands(row.key, numbers, KEY_RANGE))
    if numbers or row.key == random_bits.KEY:
        await_idle([node], 2)


def _run(settings: Settings, node: Node, row: Row, requests: int) -> float:
    """Runs redis-benchmark, which fails on an error reply. Returns the seconds that the requests took."""
    clients = max(1, min(CLIENTS, requests // PIPELINE))
    if row.key == random_bits.KEY:
        return random_bits.run(node.port, requests, clients, PIPELINE)
    before = elements.count(node, row.key) if row.kind == "pop" else 0
    options = f"-r {KEY_RANGE} -P {PIPELINE} -c {clients}"
    timing = redis_benchmark.run(settings, node, requests, options, row.command.split() or ["-t", row.name])
    if row.kind == "pop" and (popped := before - elements.count(node, row.key)) < requests:
        raise BenchError(f"{requests} requests of {row.name} removed only {popped} elements on {node.directory.name}")
    if row.kind in ("read", "update"):
        expect(f"the size of {row.key}", elements.count(node, row.key), KEY_RANGE)
    return timing.seconds


def _choose_requests(settings: Settings, node: Node, row: Row) -> int:
    """Returns the number of requests for a round, based on short runs that also warm the server up."""
    _prepare(settings, node, row, settings.requests)
    limit = settings.ms / 1000
    for requests in (pilot for pilot in PILOT_REQUESTS if pilot <= row.requests_max):
        seconds = _run(settings, node, row, requests)
        if seconds > limit / 4:
            seconds = min(seconds, _run(settings, node, row, requests))  # One slow sync must not shorten the rounds.
        if seconds > limit / 4:
            break
    affordable = int(requests / seconds * limit) // PIPELINE * PIPELINE
    if 4 * affordable >= CLIENTS * PIPELINE:
        affordable = max(affordable, CLIENTS * PIPELINE)  # With fewer clients, fewer writes would share a sync.
    return min(settings.requests, row.requests_max, max(PIPELINE, affordable))


def _measure(settings: Settings, nodes: dict[str, Node], row: Row) -> dict[str, Rounds]:
    requests = {name: _choose_requests(settings, node, row) for name, node in nodes.items()}
    results = {name: Rounds() for name in nodes}
    for _ in range(settings.rounds):
        for name, node in nodes.items():
            if row.kind != "read":
                _prepare(settings, node, row, requests[name])
            cpu_before = node.cpu_seconds()
            seconds = _run(settings, node, row, requests[name])
            await_idle([node], 2)
            results[name].add(requests[name], seconds, node.cpu_seconds() - cpu_before)
    summary = [f"{name} {results[name].cells()[0]} with {requests[name]} requests" for name in nodes]
    progress(f"{row.name}: {', '.join(summary)}")
    return results


def rates(settings: Settings, directory: Path) -> list[Table]:
    with ExitStack() as stack:
        nodes = {"BeachDB": stack.enter_context(servers.beachdb(settings, directory / "BeachDB"))}
        if not settings.no_peers:
            nodes["Redis"] = stack.enter_context(servers.redis(settings, directory / "Redis"))
            nodes["Kvrocks"] = stack.enter_context(servers.kvrocks(settings, directory / "Kvrocks"))
        costs = Table(["command", *rounds_header(list(nodes))])
        ratios = Table(["command", "times Redis", "times Kvrocks", "required", "goal", "meets"])
        for row in ROWS:
            if row.name in settings.only:
                systems = {name: node for name, node in nodes.items() if name != "Kvrocks" or not row.only_redis}
                results = _measure(settings, systems, row)
                cells = (cell for name in nodes for cell in (results[name].cells() if name in results else ["", ""]))
                costs.rows.append([row.name, *cells])
                if not settings.no_peers:
                    ratios.rows.append(_ratio_row(row, results))
    return [ratios, costs]


def _ratio_row(row: Row, results: dict[str, Rounds]) -> list[str]:
    if row.only_redis:
        ratio = results["BeachDB"].rate() / results["Redis"].rate()
        return [row.name, f"{ratio:.2f}", "", "", "1 Redis", "goal" if ratio >= 1 else "**no**"]
    ratios = {peer: results["BeachDB"].rate() / results[peer].rate() for peer in ("Redis", "Kvrocks")}
    required: dict[str, float] = {"Kvrocks": 1.5} if row.kind == "read" else {"Redis": 0.7, "Kvrocks": 1.5}
    goal: dict[str, float] = {"Redis": 1} if row.kind == "read" else {"Redis": 1.3, "Kvrocks": 3}
    meets = [all(ratios[peer] >= ratio for peer, ratio in target.items()) for target in (required, goal)]
    verdict = "goal" if all(meets) else "required" if meets[0] else "**neither**"
    targets = [", ".join(f"{ratio:g} {peer}" for peer, ratio in target.items()) for target in (required, goal)]
    return [row.name, *(f"{ratio:.2f}" for ratio in ratios.values()), *targets, verdict]
