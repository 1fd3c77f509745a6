"""Measures the sections rates, valkey, follower and latency, in which the systems take turns."""

import resource
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from harness.load import LoadGenerator
from harness.processes import BenchError, await_idle
from harness.report import Report, Target, kilo, progress
from harness.systems import BeachDb, Cluster, Etcd, Valkey
from options import Options

FOLLOWER = "BeachDB through a follower"
VALKEY_WITHOUT_WAIT = "Valkey without WAIT"
LOAD_NAMES = {"set": "durable puts", "get": "linearizable gets"}
ETCD_TARGETS = {
    ("set", 1): Target(1.5, 2.5),
    ("set", 64): Target(3, 5),
    ("set", 256): Target(3, 5),
    ("get", 1): Target(2, 4),
    ("get", 64): Target(4, 6),
    ("get", 256): Target(4, 6),
}
VALKEY_LOAD = ("set", 64)
VALKEY_TARGET = Target(1, 2)
LATENCY_TARGET = Target(1, 0.25)
LATENCY_CONNECTIONS = 256


@dataclass(frozen=True)
class Sample:
    per_second: float
    p99_us: float
    server_cpu_us: float  # per request
    client_cpu_us: float  # per request


def _children_cpu_seconds() -> float:
    """Returns the CPU time of the child processes that have ended. Running servers are not included."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class Comparison:
    def __init__(self, options: Options, clusters: Sequence[Cluster], report: Report) -> None:
        self._options = options
        self._clusters = {cluster.name: cluster for cluster in clusters}
        self._report = report
        self._generator = LoadGenerator(options.bench_load)
        self._seed = 0

    def run(self) -> None:
        for cluster in self._clusters.values():
            progress(f"writing {self._options.keys} keys to {cluster.name}")
            load: dict[str, int | str] = {"protocol": cluster.protocol, "keys": self._options.keys, "connections": 256}
            self._generator.run(cluster.leader(), **load, set=1, order="once")
            await_idle(cluster.nodes, seconds=10)
        for command in LOAD_NAMES:
            etcd_rates = [self._closed_loop(command, clients) for clients in (1, 64, 256)]
            if "latency" in self._options.sections:
                self._open_loop(command, max(1, int(max(etcd_rates) / 2)))

    def _closed_loop(self, command: str, clients: int) -> float:
        """Measures one load on the systems that the sections need. Returns etcd's rate, or 0 if it was not needed."""
        sections = self._options.sections
        with_valkey = "valkey" in sections and (command, clients) == VALKEY_LOAD
        needed = {
            BeachDb.name: "rates" in sections or "follower" in sections or with_valkey,
            Etcd.name: "rates" in sections or ("latency" in sections and clients > 1),
            Valkey.name: with_valkey,
            VALKEY_WITHOUT_WAIT: with_valkey,
            FOLLOWER: "follower" in sections,
        }
        name = f"{LOAD_NAMES[command]}, {clients} client{'s' if clients > 1 else ''}"
        samples = self._rounds(name, [system for system in needed if needed[system]], command, clients, rate=0)
        targets = {Etcd.name: ETCD_TARGETS[command, clients]} if "rates" in sections else {}
        if with_valkey:
            faster = max(Valkey.name, VALKEY_WITHOUT_WAIT, key=lambda system: samples[system].per_second)
            targets[faster] = VALKEY_TARGET
        for peer, target in targets.items():
            ours, theirs = samples[BeachDb.name].per_second, samples[peer].per_second
            self._report.add(f"{name}, times {peer}", ours / theirs, target, f"{kilo(ours)} / {kilo(theirs)} a second")
        return samples[Etcd.name].per_second if Etcd.name in samples else 0

    def _open_loop(self, command: str, rate: int) -> None:
        name = f"{LOAD_NAMES[command]} at {kilo(rate)} a second"
        samples = self._rounds(name, [BeachDb.name, Etcd.name], command, LATENCY_CONNECTIONS, rate)
        ours, theirs = samples[BeachDb.name].p99_us, samples[Etcd.name].p99_us
        details = f"{ours / 1000:.2f} / {theirs / 1000:.2f} ms"
        self._report.add(f"p99 of {name}, times etcd", ours / theirs, LATENCY_TARGET, details)

    def _rounds(self, name: str, systems: Sequence[str], command: str, clients: int, rate: int) -> dict[str, Sample]:
        """Runs a load on each system in turn, in several rounds. Returns the medians of each system."""
        rounds: dict[str, list[Sample]] = {system: [] for system in systems}
        for _ in range(self._options.rounds):
            self._seed += 1
            for system in systems:
                sample = self._sample(system, command, clients, rate)
                progress(f"{name}: {system}: {sample.per_second} a second, p99 {sample.p99_us} us")
                rounds[system].append(sample)
        medians = {}
        for system, samples in rounds.items():
            medians[system] = middle = Sample(
                median(sample.per_second for sample in samples),
                median(sample.p99_us for sample in samples),
                median(sample.server_cpu_us for sample in samples),
                median(sample.client_cpu_us for sample in samples),
            )
            costs = [f"{middle.p99_us:.0f}", f"{middle.server_cpu_us:.1f}", f"{middle.client_cpu_us:.1f}"]
            self._report.costs.rows.append([name, system, kilo(middle.per_second), *costs])
        return medians

    def _sample(self, system: str, command: str, clients: int, rate: int) -> Sample:
        cluster = self._clusters[{FOLLOWER: BeachDb.name, VALKEY_WITHOUT_WAIT: Valkey.name}.get(system, system)]
        protocol = "resp-waitaof" if system == VALKEY_WITHOUT_WAIT else cluster.protocol
        leader = cluster.leader()
        node = cluster.follower() if system == FOLLOWER else leader
        load = {command: 1, "keys": self._options.keys, "ms": self._options.ms, "seed": self._seed}
        server_cpu, client_cpu = cluster.cpu_seconds(), _children_cpu_seconds()
        result = self._generator.run(node, protocol=protocol, connections=clients, rate=rate, **load)
        # Background work that outlasts the load counts as CPU time of this system, and must not slow the next one.
        await_idle(cluster.nodes, seconds=3)
        server_cpu, client_cpu = cluster.cpu_seconds() - server_cpu, _children_cpu_seconds() - client_cpu
        if cluster.leader() is not leader:
            raise BenchError(f"the leader of {cluster.name} changed under load: make sure that the machine is idle")
        return Sample(
            result.per_second, result.p99_us, server_cpu * 1e6 / result.requests, client_cpu * 1e6 / result.requests
        )


def peers(options: Options) -> dict[type[Etcd | Valkey], str]:
    """Returns the peers that the selected sections need, with their programs."""
    needed: dict[type[Etcd | Valkey], str] = {}
    if "rates" in options.sections or "latency" in options.sections:
        needed[Etcd] = options.etcd
    if "valkey" in options.sections:
        needed[Valkey] = options.valkey
    return needed


def compare(options: Options, directory: Path, report: Report) -> None:
    clusters: list[Cluster] = [BeachDb(options.beachd, directory, options.beachd_options)]
    clusters += [peer(program, directory) for peer, program in peers(options).items()]
    with ExitStack() as stack:
        for cluster in clusters:
            stack.enter_context(cluster)
        Comparison(options, clusters, report).run()
