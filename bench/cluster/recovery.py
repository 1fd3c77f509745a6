"""Measures the sections failover, restart and fetch, which involve only BeachDB."""

import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from statistics import median

from harness.load import LoadGenerator
from harness.processes import BenchError, Node, await_idle, await_result
from harness.report import Report, Target, kilo, progress
from harness.systems import BeachDb, call
from options import Options

FAILOVER_TARGET = Target(0.6, 0.4, " s")
RESTART_TARGET = Target(1, 0.2, " s")
FETCH_TARGET = Target(60, 90, "%")
FETCH_VALUE_BYTES = 4000
FETCH_CLIENTS = 64


def _retry(cluster: BeachDb, node: Node, *words: str) -> str | None:
    """Sends a command until it succeeds, and returns its reply."""
    return await_result(lambda: call(node, *words), cluster.nodes, pause=0.002)


def _expect(cluster: BeachDb, node: Node, key: str, value: str) -> None:
    """Waits until `node` answers a GET, and raises an error unless the reply is `value`."""
    found = _retry(cluster, node, "GET", key)
    if found != value:
        raise BenchError(f"{node.directory.name} returned {found!r} for {key}, although {value!r} was acknowledged")


def _spread(seconds: Sequence[float]) -> str:
    return f"median of {len(seconds)}, from {min(seconds):.2f} to {max(seconds):.2f} s"


def _megabytes(directory: Path) -> float:
    total = 0
    for path in directory.rglob("*"):
        with suppress(FileNotFoundError):  # The running node may delete files.
            total += path.stat().st_size
    return total / 1e6


def failover(options: Options, directory: Path, report: Report) -> None:
    seconds = []
    with BeachDb(options.beachd, directory, options.beachd_options) as cluster:
        for number in range(options.failovers):
            leader = cluster.leader()
            survivor = [node for node in cluster.nodes if node is not leader][number % 2]
            # This write also resets the election timers, so the followers wait for a whole timeout, as under load.
            _retry(cluster, leader, "SET", "before", str(number))
            begin = time.monotonic()
            leader.kill()
            _retry(cluster, survivor, "SET", "after", str(number))
            seconds.append(time.monotonic() - begin)
            progress(f"failover: {seconds[-1]:.3f} s")
            _expect(cluster, survivor, "before", str(number))
            leader.start()
            _expect(cluster, leader, "after", str(number))
    report.add("`kill -9` of the leader until a write succeeds", median(seconds), FAILOVER_TARGET, _spread(seconds))


def restart(options: Options, directory: Path, report: Report) -> None:
    generator = LoadGenerator(options.bench_load)
    seconds = []
    with BeachDb(options.beachd, directory, options.beachd_options) as cluster:
        for number in range(options.rounds):
            # Each round writes all keys again, so that the node always has a log to replay.
            generator.run(cluster.leader(), set=1, order="once", keys=options.restart_keys, pipeline=64, seed=number)
            leader, node = cluster.leader(), cluster.follower()
            _retry(cluster, node, "GET", "marker")  # returns when the node has applied all keys
            node.kill()
            _retry(cluster, leader, "SET", "marker", str(number))
            begin = time.monotonic()
            node.start()
            _expect(cluster, node, "marker", str(number))
            seconds.append(time.monotonic() - begin)
            progress(f"restart: {seconds[-1]:.3f} s")
    name = f"restart of a node with {options.restart_keys:,} keys after `kill -9`"
    report.add(name, median(seconds), RESTART_TARGET, _spread(seconds))


def fetch(options: Options, directory: Path, report: Report) -> None:
    generator = LoadGenerator(options.bench_load)
    large_keys = options.fetch_mb * 1_000_000 // FETCH_VALUE_BYTES
    # The measured writes have their own keys, so that they do not replace the large values.
    writes = {"set": 1, "connections": FETCH_CLIENTS, "first_key": large_keys, "keys": options.keys}
    with BeachDb(options.beachd, directory, options.beachd_options) as cluster:
        progress(f"fetch: writing {options.fetch_mb} MB")
        generator.run(cluster.leader(), set=1, order="once", keys=large_keys, value_bytes=FETCH_VALUE_BYTES, pipeline=8)
        await_idle(cluster.nodes, seconds=60)
        leader = cluster.leader()
        generator.run(leader, **writes, ms=options.ms)  # warms up
        before = generator.run(leader, **writes, ms=options.rounds * options.ms).per_second
        progress(f"fetch: {before} writes a second before the new node starts")
        with generator.start(leader, **writes, ms=(options.fetch_timeout + 20) * 1000) as load:
            begin = time.monotonic()
            node = cluster.add_node()
            await_result(lambda: cluster.check_voters(leader), cluster.nodes, options.fetch_timeout, pause=0.1)
            seconds = time.monotonic() - begin
            during = load.stop().per_second
        if cluster.leader() is not leader:
            raise BenchError("the leader changed during the fetch: make sure that the machine is idle")
        stored = _megabytes(node.directory)
        if stored < options.fetch_mb:
            raise BenchError(f"the new node is a voter, but holds only {stored:.0f} of {options.fetch_mb} MB")
    details = f"{kilo(during)} / {kilo(before)} a second; the node was a voter after {seconds:.1f} s"
    name = f"write rate while a new node fetches {options.fetch_mb / 1000:g} GB"
    report.add(name, 100 * during / before, FETCH_TARGET, details)
