"""Measures the section throughput, in which a system with an archive and one without take turns."""

from dataclasses import dataclass
from pathlib import Path
from statistics import median

from archive_options import ArchiveOptions
from harness.archive_tool import Archive
from harness.load import LoadGenerator
from harness.local_bucket import LocalBucket, use_bucket
from harness.processes import BenchError, await_idle
from harness.report import Table, kilo, progress
from harness.systems import Cluster, make_system

# Each load has a number of connections, and a number of requests that each connection has in flight.
LOADS = [(1, 1), (64, 1), (50, 16)]
KEYS = 100_000
GOAL = 0.95


@dataclass(frozen=True)
class Turn:
    per_second: float
    p99_us: float
    cpu_us: float  # of the servers, per request


def take_turn(options: ArchiveOptions, system: Cluster, archive: Archive | None, load: dict[str, int]) -> Turn:
    leader = system.leader()
    cpu_before = system.cpu_seconds()
    result = LoadGenerator(options.bench_load).run(leader, **load, set=1, keys=KEYS, ms=options.ms)
    # The other system's turn must not pay for this one's uploads and compactions.
    if archive is not None:
        archive.catch_up(system)
    await_idle(system.nodes, seconds=10)
    if system.leader() is not leader:
        raise BenchError("the leader changed during a load")
    return Turn(result.per_second, result.p99_us, (system.cpu_seconds() - cpu_before) * 1e6 / result.requests)


def row_of(name: str, without: list[Turn], with_archive: list[Turn]) -> list[str]:
    both = (without, with_archive)
    rates = [median(turn.per_second for turn in turns) for turns in both]
    ratios = [second.per_second / first.per_second for first, second in zip(without, with_archive, strict=True)]
    return [
        name,
        *map(kilo, rates),
        f"{rates[1] / rates[0]:.3f}",
        "yes" if rates[1] / rates[0] >= GOAL else "**no**",
        f"{min(ratios):.2f} to {max(ratios):.2f}",
        " / ".join(f"{median(turn.p99_us for turn in turns):.0f}" for turns in both),
        " / ".join(f"{median(turn.cpu_us for turn in turns):.2f}" for turns in both),
    ]


def compare_system(options: ArchiveOptions, name: str, archive: Archive, directory: Path, table: Table) -> None:
    archived_options = ["--archive", archive.url, *options.beachd_options]
    with (
        make_system(name, options.beachd, directory / "plain", options.beachd_options) as plain,
        make_system(name, options.beachd, directory / "archived", archived_options) as archived,
    ):
        for system in (plain, archived):
            LoadGenerator(options.bench_load).run(system.leader(), set=1, keys=KEYS, order="once", connections=256)
        archive.catch_up(archived)
        for connections, pipeline in LOADS:
            label = f"{name}, {connections} x {pipeline}"
            turns: dict[Cluster, list[Turn]] = {plain: [], archived: []}
            for number in range(options.rounds):
                load = {"connections": connections, "pipeline": pipeline, "seed": number + 1}
                # The order alternates, so that a drift in the machine's speed favours neither system.
                for system in (plain, archived) if number % 2 == 0 else (archived, plain):
                    turns[system].append(take_turn(options, system, archive if system is archived else None, load))
                rates = " and ".join(kilo(turns[system][-1].per_second) for system in (plain, archived))
                progress(f"{label}: {rates} a second, without and with the archive")
            table.rows.append(row_of(label, turns[plain], turns[archived]))
        # A server that had given up some writes would have saved their cost.
        archive.check_has_no_gap()


def measure_throughput(options: ArchiveOptions, bucket: LocalBucket, directory: Path, tables: list[Table]) -> None:
    header = ["SET, connections x pipeline", "without", "with", "ratio", f"at least {GOAL}", "ratios of the rounds"]
    tables.append(Table([*header, "p99, us", "servers' CPU, us"]))
    use_bucket(bucket, direct=True)
    for name in options.systems:
        url = bucket.url(name) if options.store == "seaweedfs" else str(directory / f"{name}-archive")
        compare_system(options, name, Archive(options.beach, url, bucket), directory / name, tables[-1])
