"""Measures the sections scaling, throughput and idle."""

import math
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from statistics import median

from cluster_clients import key_in, run_cluster_load
from harness.load import LoadGenerator, LoadResult
from harness.processes import Node, await_idle
from harness.report import Target, kilo, progress
from harness.sharded_cluster import ShardedBeachDb
from harness.systems import BeachDb, call
from sharding_options import ShardingOptions
from sharding_report import ShardingReport, spread

BYTES_TARGET = Target(0.6, 0.52)
CPU_TARGET = Target(0.7, 0.55)
THROUGHPUT_TARGET = Target(-math.inf, 0.8)
IDLE_TARGET = Target(3, 2, "%")
SLEEPING_FAILOVER_TARGET = Target(1, 0.5, " s")
IDLE_REPLICAS = 64
IDLE_SECONDS = 5  # A cluster counts as idle after this time without requests.
CONNECTIONS = 256
SHARDS_OF_SIX_NODES = 8


def fill(options: ShardingOptions, cluster_port: int) -> None:
    """Writes each key once."""
    generator = LoadGenerator(options.bench_load)
    run_cluster_load(generator, cluster_port, 32, set=1, order="once", keys=options.keys, pipeline=64)


def median_rates(
    options: ShardingOptions, loads: Mapping[str, Callable[..., LoadResult]], nodes: Sequence[Node]
) -> dict[str, float]:
    """Runs the loads in turn, in several rounds, and returns the median rate of each."""
    rates: dict[str, list[int]] = {name: [] for name in loads}
    for seed in range(options.rounds):
        for name, load in loads.items():
            await_idle(nodes, seconds=5)
            result = load(connections=CONNECTIONS, set=1, keys=options.keys, ms=options.ms, seed=seed)
            rates[name].append(result.per_second)
            progress(f"{name}: {result.per_second} writes a second")
    return {name: median(values) for name, values in rates.items()}


def _busiest_bytes(options: ShardingOptions, cluster: ShardedBeachDb) -> dict[str, int]:
    """Fills and flushes the cluster. Returns the most bytes that a node has written for that, and then stores."""
    before = [node.written_bytes() for node in cluster.nodes]
    fill(options, cluster.cluster_ports()[0])
    for node in cluster.nodes:
        call(node, "BEACH.FLUSH")
    await_idle(cluster.nodes, seconds=30)
    written = max(node.written_bytes() - first for node, first in zip(cluster.nodes, before, strict=True))
    return {
        "bytes written": written,
        "bytes stored, without the Raft logs,": max(node.stored_bytes(without="raft") for node in cluster.nodes),
        "bytes stored, with the Raft logs,": max(node.stored_bytes() for node in cluster.nodes),
    }


def _busiest_cpu_us(options: ShardingOptions, cluster: ShardedBeachDb, seed: int) -> float:
    """Returns the most CPU time that a node has used, per write of the whole cluster."""
    generator, port = LoadGenerator(options.bench_load), cluster.cluster_ports()[0]
    cluster.await_balanced()
    before = [node.cpu_seconds() for node in cluster.nodes]
    result = run_cluster_load(generator, port, CONNECTIONS, set=1, keys=options.keys, ms=options.ms, seed=seed)
    await_idle(cluster.nodes, seconds=1)
    used = max(node.cpu_seconds() - first for node, first in zip(cluster.nodes, before, strict=True))
    progress(f"{len(cluster.nodes)} nodes: {result.per_second} writes a second, {used:.2f} s of CPU on the busiest")
    return used * 1e6 / result.requests


def measure_scaling(options: ShardingOptions, directory: Path, report: ShardingReport) -> None:
    with (
        ShardedBeachDb(options.beachd, directory / "three", options.beachd_options) as three,
        ShardedBeachDb(options.beachd, directory / "six", options.beachd_options) as six,
    ):
        three.shard()
        three.split_to(SHARDS_OF_SIX_NODES)
        six.shard()
        six.grow_to(6)
        of_six, of_three = _busiest_bytes(options, six), _busiest_bytes(options, three)
        for kind in of_six:
            details = f"{of_six[kind] / 1e6:.0f} / {of_three[kind] / 1e6:.0f} MB"
            name = f"{kind} by the busiest of six nodes, times three nodes"
            report.add(name, of_six[kind] / of_three[kind], BYTES_TARGET, details)
        rounds = [[_busiest_cpu_us(options, c, seed) for c in (six, three)] for seed in range(options.rounds)]
    six_us, three_us = (median(column) for column in zip(*rounds, strict=True))
    name = "CPU time per write of the busiest of six nodes, times three nodes"
    report.add(name, six_us / three_us, CPU_TARGET, f"{six_us:.1f} / {three_us:.1f} us")


def measure_throughput(options: ShardingOptions, directory: Path, report: ShardingReport) -> None:
    generator = LoadGenerator(options.bench_load)
    with (
        BeachDb(options.beachd, directory / "whole", options.beachd_options) as whole,
        ShardedBeachDb(options.beachd, directory / "sharded", options.beachd_options) as sharded,
    ):
        sharded.shard()
        loads: dict[str, Callable[..., LoadResult]] = {
            "one shard": partial(generator.run, whole.leader()),
            "cluster clients": partial(run_cluster_load, generator, sharded.cluster_ports()[0]),
            "plain clients of one node": partial(generator.run, sharded.nodes[0]),
        }
        rates = median_rates(options, loads, whole.nodes + sharded.nodes)
    unsharded = rates.pop("one shard")
    for clients, rate in rates.items():
        name = f"writes to four shards by {CONNECTIONS} {clients}, times one shard"
        report.add(name, rate / unsharded, THROUGHPUT_TARGET, f"{kilo(rate)} / {kilo(unsharded)} a second")


def _busiest_cpu_percent(cluster: ShardedBeachDb) -> float:
    """Measures one idle period. The threads' times are exact, while that of a process has steps of 10 ms."""
    before = [node.thread_seconds() for node in cluster.nodes]
    time.sleep(IDLE_SECONDS)
    used = max(
        sum(seconds - first.get(thread, 0) for thread, seconds in node.thread_seconds().items())
        for node, first in zip(cluster.nodes, before, strict=True)
    )
    return 100 * used / IDLE_SECONDS


def _fail_over_sleeping_shard(cluster: ShardedBeachDb, number: int) -> float:
    shard = cluster.shards()[number % IDLE_REPLICAS]
    leader = shard.leader
    assert leader is not None, "the cluster is balanced"
    time.sleep(IDLE_SECONDS)
    begin = time.monotonic()
    leader.kill()
    call(cluster.running()[0], "SET", key_in(shard.slots), "value")
    seconds = time.monotonic() - begin
    leader.start()
    cluster.await_balanced()
    return seconds


def measure_idle(options: ShardingOptions, directory: Path, report: ShardingReport) -> None:
    threads = []
    with ShardedBeachDb(options.beachd, directory, ["--memory", "4gb", *options.beachd_options]) as cluster:
        cluster.shard()
        for replicas in (4, IDLE_REPLICAS):
            cluster.split_to(replicas)
            time.sleep(IDLE_SECONDS)
            threads.append(max(len(node.thread_seconds()) for node in cluster.nodes))
        percentages = [_busiest_cpu_percent(cluster) for _ in range(options.rounds)]
        failovers = [_fail_over_sleeping_shard(cluster, number) for number in range(options.rounds)]
    node = f"idle node with {IDLE_REPLICAS} replicas"
    report.add(f"CPU of the busiest {node}", median(percentages), IDLE_TARGET, spread(percentages, "percent of a core"))
    report.add(f"threads of an {node}, times four replicas", threads[1] / threads[0], None, f"{threads[1]} threads")
    report.add_median(f"failover of a sleeping shard of an {node}", failovers, SLEEPING_FAILOVER_TARGET)
