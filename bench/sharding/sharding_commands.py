"""Measures the section commands: what sharding costs the clients of redis-benchmark, and which threads do the work."""

import csv
import math
import subprocess
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from harness.processes import END_WITH_PARENT, BenchError, Node, await_idle
from harness.report import Target, kilo
from harness.sharded_cluster import ShardedBeachDb
from harness.systems import BeachDb, call
from sharding_options import ShardingOptions
from sharding_report import ShardingReport

CORES_TARGET = Target(-math.inf, 32)
# A node has one of each of these threads, however many processors it has.
SINGLE_THREADS = ("beachd-shards", "beachd-raft", "beachd-sequence", "beachd-replicas", "beachd-watchdog", "pool-timer")


@dataclass(frozen=True)
class Load:
    name: str
    arguments: str
    requests: int
    goal: float | None
    order: str = "connection"


LOADS = (
    Load("SET, 256 clients", "-t set -c 256", 100_000, 0.85),
    Load("GET, 256 clients", "-t get -c 256", 150_000, 0.95),
    Load("GET, pipelines of 16", "-t get -P 16", 1_000_000, 0.85),
    Load("MSET of ten keys", "-t mset", 30_000, 0.6),
    Load("SET, pipelines of 16, in the default order", "-t set -P 16", 100_000, None),
    Load("SET, pipelines of 16, in slot order", "-t set -P 16", 400_000, 0.7, "slot"),
)


@dataclass(frozen=True)
class Round:
    per_second: float
    thread_seconds: dict[str, float]  # of all nodes, by the name of the thread


def _thread_seconds(cluster: BeachDb) -> dict[tuple[int, str], float]:
    return {thread: seconds for node in cluster.nodes for thread, seconds in node.thread_seconds().items()}


def _run(options: ShardingOptions, cluster: BeachDb, node: Node, load: Load) -> Round:
    arguments = f"-p {node.port} -r 100000 -d 100 --csv -n {load.requests} {load.arguments}"
    command = [*END_WITH_PARENT, options.redis_benchmark, *arguments.split()]
    before = _thread_seconds(cluster)
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise BenchError(f"redis-benchmark {arguments} has failed: {done.stderr}")
    used: dict[str, float] = {}
    for (thread, name), seconds in _thread_seconds(cluster).items():
        used[name] = used.get(name, 0) + seconds - before.get((thread, name), 0)
    await_idle(cluster.nodes, seconds=5)
    return Round(float(next(csv.DictReader(done.stdout.splitlines()))["rps"]), used)


def _report_threads(load: Load, measured: Round, report: ShardingReport) -> None:
    total = sum(measured.thread_seconds.values())
    shares = sorted(((seconds / total, name) for name, seconds in measured.thread_seconds.items()), reverse=True)
    busiest = next(share for share, name in shares if name in SINGLE_THREADS)
    details = ", ".join(f"{name} {share:.1%}" for share, name in shares if share >= 0.001)
    report.add(f"{load.name}: cores that the busiest single thread allows", 1 / busiest, CORES_TARGET, details)


def measure_commands(options: ShardingOptions, directory: Path, report: ShardingReport) -> None:
    with (
        BeachDb(options.beachd, directory / "whole", options.beachd_options) as whole,
        ShardedBeachDb(options.beachd, directory / "sharded", options.beachd_options) as sharded,
    ):
        sharded.shard()
        # The clients of each cluster use the node that leads the most.
        entry = Counter(shard.leader for shard in sharded.shards() if shard.leader).most_common(1)[0][0]
        for load in LOADS:
            call(entry, "CONFIG", "SET", "pipeline-order", load.order)
            pairs = [
                (_run(options, sharded, entry, load), _run(options, whole, whole.leader(), load))
                for _ in range(options.rounds)
            ]
            columns = list(zip(*pairs, strict=True))
            rates = [median(one.per_second for one in column) for column in columns]
            cpu = [median(sum(one.thread_seconds.values()) for one in c) * 1e6 / load.requests for c in columns]
            details = f"{kilo(rates[0])} / {kilo(rates[1])} a second; {cpu[0]:.1f} / {cpu[1]:.1f} us of CPU time"
            target = None if load.goal is None else Target(-math.inf, load.goal)
            report.add(f"{load.name}: four shards, times one group", rates[0] / rates[1], target, details)
            if load is LOADS[0]:
                _report_threads(load, pairs[-1][0], report)
