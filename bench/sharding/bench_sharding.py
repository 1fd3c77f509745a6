"""Runs the selected sections of the sharding benchmark, and prints their tables. See bench/README.md."""

import os
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from harness.command_line import built_program, prepare_run
from harness.machine import describe_commit, describe_machine, first_line
from harness.processes import BenchError
from harness.report import progress
from sharding_commands import measure_commands
from sharding_costs import measure_idle, measure_scaling, measure_throughput
from sharding_options import ShardingOptions, parse_sharding_options
from sharding_pauses import measure_failover, measure_large_key, measure_pauses
from sharding_report import ShardingReport
from sharding_valkey import compare_with_valkey

# Each section starts its own clusters.
MEASUREMENTS: dict[str, Callable[[ShardingOptions, Path, ShardingReport], None]] = {
    "scaling": measure_scaling,
    "pauses": measure_pauses,
    "failover": measure_failover,
    "large-key": measure_large_key,
    "throughput": measure_throughput,
    "commands": measure_commands,
    "idle": measure_idle,
    "valkey": compare_with_valkey,
}


def describe_run(options: ShardingOptions, servers: list[str]) -> str:
    versions = [first_line(server, "--version").partition(" sha=")[0] for server in servers]
    return (
        f"- Versions: {'; '.join(versions)}. {describe_commit()}\n"
        f"- Machine: {describe_machine(options.directory)}\n"
        f"- Settings: {options.rounds} rounds of {options.ms} ms, {options.keys:,} keys, values of 100 bytes. "
        f"Further options of beachd: {' '.join(options.beachd_options) or 'none'}."
    )


def main() -> int:
    options = parse_sharding_options()
    servers = [options.beachd, *([options.valkey] if "valkey" in options.sections else [])]
    programs = [*servers, built_program("beach"), options.bench_load]
    if "commands" in options.sections:
        programs.append(options.redis_benchmark)
    prepare_run("bench-sharding", "bench-sharding", programs, [options.directory])

    description = describe_run(options, servers)
    report = ShardingReport()
    failures = []
    try:
        for section in options.sections:
            begin = time.monotonic()
            with tempfile.TemporaryDirectory(prefix="bench-sharding.", dir=options.directory) as directory:
                try:
                    MEASUREMENTS[section](options, Path(directory).resolve(), report)
                except (BenchError, OSError) as error:
                    failures.append(f"- **Failed: {section}:** {error}")
                    progress(f"bench-sharding: {error}")
            os.sync()  # The next section must not pay for writing back this one's files.
            progress(f"bench-sharding: the section {section} took {time.monotonic() - begin:.0f} s")
    finally:
        print(report.markdown(), "", description, *failures, sep="\n")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
