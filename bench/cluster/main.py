"""Runs the selected sections of the cluster benchmark, and prints the report. See bench/README.md."""

import os
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from comparison import compare, peers
from harness.command_line import prepare_run
from harness.machine import describe_commit, describe_machine, first_line
from harness.processes import BenchError
from harness.report import Report, progress
from options import Options, parse_options
from recovery import failover, fetch, restart

# Each step starts its own clusters, and runs if one of its sections is selected.
STEPS: list[tuple[set[str], Callable[[Options, Path, Report], None]]] = [
    ({"rates", "valkey", "follower", "latency"}, compare),
    ({"failover"}, failover),
    ({"restart"}, restart),
    ({"fetch"}, fetch),
]


def describe_run(options: Options) -> str:
    """Returns a Markdown list with the versions, the machine and the settings."""
    versions = [first_line(program, "--version") for program in [options.beachd, *peers(options).values()]]
    return (
        f"- Versions: {'; '.join(version.partition(' sha=')[0] for version in versions)}. {describe_commit()}\n"
        f"- Machine: {describe_machine(options.directory)}\n"
        f"- Settings: {options.rounds} rounds of {options.ms} ms, {options.keys:,} keys, values of 100 bytes. "
        f"Further options of beachd: {' '.join(options.beachd_options) or 'none'}."
    )


def main() -> int:
    options = parse_options()
    programs = [options.beachd, options.bench_load, *peers(options).values()]
    prepare_run("bench-cluster", "bench-cluster", programs, [options.directory])

    description = describe_run(options)
    report = Report()
    failures = []
    try:
        for sections, step in STEPS:
            if selected := sorted(sections.intersection(options.sections)):
                with tempfile.TemporaryDirectory(prefix="bench-cluster.", dir=options.directory) as directory:
                    try:
                        step(options, Path(directory).resolve(), report)
                    except BenchError as error:
                        failures.append(f"- **Failed: {', '.join(selected)}:** {error}")
                        progress(f"bench-cluster: {error}")
                os.sync()  # The next step must not pay for writing back this step's files.
    finally:
        print(report.markdown(), "", description, *failures, sep="\n")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
