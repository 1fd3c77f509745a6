"""Runs the selected sections of the archive's benchmark, and prints their tables. See bench/README.md."""

import os
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from archive_options import ArchiveOptions, parse_archive_options
from archive_requests import measure_requests
from archive_restore import measure_restores
from archive_throughput import measure_throughput
from harness.command_line import prepare_run
from harness.local_bucket import LocalBucket, local_bucket
from harness.machine import describe_commit, describe_machine, first_line
from harness.processes import BenchError
from harness.report import Table, progress
from harness.seaweedfs import WEED

# Each section has a store and servers of its own, and appends its tables before it fills them.
MEASUREMENTS: dict[str, Callable[[ArchiveOptions, LocalBucket, Path, list[Table]], None]] = {
    "throughput": measure_throughput,
    "requests": measure_requests,
    "restore": measure_restores,
}


def describe_run(options: ArchiveOptions) -> str:
    return (
        f"- Versions: {first_line(options.beachd, '--version')}; SeaweedFS {first_line(str(WEED), 'version')}. "
        f"{describe_commit()}\n"
        f"- Machine: {describe_machine(options.directory)}\n"
        f"- Settings: {options.rounds} rounds of {options.ms} ms with the store {options.store}, "
        f"requests counted for {options.request_seconds} s, {options.restores} restores. "
        f"Further options of beachd: {' '.join(options.beachd_options) or 'none'}."
    )


def main() -> int:
    options = parse_archive_options()
    programs = [options.beachd, options.beach, options.bench_load, str(WEED), "curl"]
    prepare_run("bench-archive", "bench-archive", programs, [options.directory])

    description = describe_run(options)
    tables: list[Table] = []
    failures = []
    try:
        for section in options.sections:
            with tempfile.TemporaryDirectory(prefix="bench-archive.", dir=options.directory) as name:
                directory = Path(name).resolve()
                try:
                    with local_bucket(directory / "store") as bucket:
                        MEASUREMENTS[section](options, bucket, directory, tables)
                except BenchError as error:
                    failures.append(f"- **Failed: {section}:** {error}")
                    progress(f"bench-archive: {error}")
            os.sync()  # The next section must not pay for writing back this one's files.
    finally:
        print(*(table.markdown() + "\n" for table in tables if table.rows), description, *failures, sep="\n")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
