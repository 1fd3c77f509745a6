"""Measures the CPU time that a request of each kind takes in beachd and in Redis. See bench/README.md."""

import argparse
import os
import re
import statistics
import sys
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from harness.command_line import CommandLine, built_program, data_folder, prepare_run
from harness.machine import describe_commit, describe_machine, first_line
from harness.processes import BenchError, await_idle
from harness.report import Table, progress
from wide_requests import exchange, requests_of, take_batches
from wide_rows import SECTIONS, Row
from wide_systems import System, both_systems

ROUNDS = 8
FILL_DEPTH = 250
IDLE_MERGE_SECONDS = 0.2  # After this long without a write, beachd has begun the compactions that it has put off.


@dataclass(frozen=True)
class Result:
    name: str
    beachd_us: float
    redis_us: float

    @property
    def ratio(self) -> float:
        return self.redis_us / self.beachd_us


def await_background_work(systems: Sequence[System]) -> None:
    time.sleep(IDLE_MERGE_SECONDS)
    await_idle([node for system in systems for node in system.nodes], 60)


def fill(systems: Sequence[System], count: int, template: str) -> None:
    depth = FILL_DEPTH if count % FILL_DEPTH == 0 else 1
    batches = take_batches(requests_of(template, seed=0), count // depth, depth)
    for system in systems:
        exchange(system.clients[:1], batches)


def measure(systems: Sequence[System], row: Row, seconds: float) -> list[float]:
    """Returns the microseconds of CPU time for each request, for each system."""
    requests = requests_of(row.template, seed=1)

    def run_round(batch_count: int) -> None:
        batches = take_batches(requests, batch_count, row.depth)
        for system in systems:
            exchange(system.clients[: row.connections], batches)

    # A short round shows how many requests fit into the time, and two whole ones warm the caches up.
    before = systems[0].cpu_seconds()
    run_round(row.connections)
    turns = int(seconds / ROUNDS / (systems[0].cpu_seconds() - before))
    batch_count = row.connections * max(1, min(turns, row.most // (ROUNDS + 3) // row.connections // row.depth))
    for _ in range(2):
        run_round(batch_count)
    began = [system.cpu_seconds() for system in systems]
    for _ in range(ROUNDS):
        run_round(batch_count)
    await_background_work(systems)
    count = ROUNDS * batch_count * row.depth
    return [(system.cpu_seconds() - start) / count * 1e6 for system, start in zip(systems, began, strict=True)]


def run_section(name: str, arguments: argparse.Namespace) -> list[Result]:
    section = SECTIONS[name]
    rows = [row for row in section.rows if re.search(arguments.only, row.name)]
    if not rows:
        return []
    beachd = [built_program("beachd"), *arguments.beachd_options]
    results = []
    with (
        tempfile.TemporaryDirectory(prefix="bench-wide.", dir=data_folder()) as work,
        both_systems(beachd, arguments.redis, Path(work).resolve(), section.deployment) as systems,
    ):
        for count, template in section.data:
            fill(systems, count, template)
        await_background_work(systems)
        for row in rows:
            results.append(Result(f"{name}: {row.name}", *measure(systems, row, arguments.ms / 1000)))
            progress(f"{results[-1].name}: {results[-1].ratio:.2f}")
    return results


def report(results: Sequence[Result]) -> str:
    table = Table(["Request", "beachd, µs", "Redis, µs", "Ratio"])
    table.rows += [[one.name, f"{one.beachd_us:.1f}", f"{one.redis_us:.1f}", f"{one.ratio:.2f}"] for one in results]
    mean = statistics.geometric_mean(result.ratio for result in results)
    worst = min(results, key=lambda result: result.ratio)
    return f"{table.markdown()}\n\nThe geometric mean is {mean:.2f}, and the worst is {worst.ratio:.2f} ({worst.name})."


def main() -> int:
    parser = CommandLine(
        "scripts/bench/bench-wide",
        "Measures the CPU time that a request of each kind takes in beachd and in Redis.",
        "REDIS names redis-server, BEACHDB_BIN_DIR the folder of beachd, and DIR the folder for the data.",
        {name: section.description for name, section in SECTIONS.items()},
    )
    parser.add_numbers(("ms", 200, "the CPU time of beachd for one row, at most"))
    parser.add_argument("--only", default="", metavar="REGEX", help="the rows to run (all)")
    arguments = parser.parse()
    arguments.redis = os.environ.get("REDIS") or "build/conda/redis-server/bin/redis-server"
    programs = [built_program("beachd"), arguments.redis]
    prepare_run("bench-wide", "bench WHAT=wide", [*programs, built_program("beach")], [data_folder()])
    print(
        f"- Versions: {'; '.join(first_line(program, '--version') for program in programs)}. {describe_commit()}\n"
        f"- Machine: {describe_machine(data_folder())}\n"
    )
    try:
        results = [result for name in arguments.sections for result in run_section(name, arguments)]
    except BenchError as error:
        print(f"**Failed:** {error}")
        return 1
    if not results:
        parser.error(f"no row matches {arguments.only}")
    print(report(results))
    return 0


if __name__ == "__main__":
    sys.exit(main())
