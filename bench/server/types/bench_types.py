"""Runs the selected sections of the benchmark of the data types, and prints their tables. See bench/README.md."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from bullmq_rate import bullmq
from cold import cold
from command_line import prepare_run
from main import describe_commit, describe_machine, first_line
from processes import BenchError
from queues import queues
from rates import ROWS, rates
from receipts import receipts
from scale import scale
from settings import Settings, parse_settings

STEPS = {"rates": rates, "bullmq": bullmq, "scale": scale, "queues": queues, "receipts": receipts, "cold": cold}


def needed_programs(settings: Settings) -> list[str]:
    programs = [settings.beachd]
    if "rates" in settings.sections:
        programs += [settings.redis_benchmark, *([] if settings.no_peers else [settings.redis, settings.kvrocks])]
    if "receipts" in settings.sections:
        programs.append(settings.redis_benchmark)
    if "bullmq" in settings.sections:
        programs += ["node", *([] if settings.no_peers else [settings.redis])]
    return list(dict.fromkeys(programs))


def main() -> int:
    settings = parse_settings([row.name for row in ROWS])
    programs = needed_programs(settings)
    folders = [settings.directory, *([f"{settings.bullmq_modules}/bullmq"] if "bullmq" in settings.sections else [])]
    prepare_run("bench-types", "bench-types", programs, folders)

    versions = "; ".join(first_line(program, "--version").partition(" sha=")[0] for program in programs)
    print(f"- Versions: {versions}. {describe_commit()}\n- Machine: {describe_machine(settings.directory)}")
    print(f"- Arguments: {' '.join(sys.argv[1:]) or 'none'}.")
    failed = False
    for section in settings.sections:
        with tempfile.TemporaryDirectory(prefix="bench-types.", dir=settings.directory) as directory:
            try:
                tables = STEPS[section](settings, Path(directory).resolve())
                parts = [table.markdown() for table in tables if table.rows]
            except (BenchError, OSError, subprocess.TimeoutExpired) as error:
                parts, failed = [f"**Failed:** {error}"], True
        print(f"\n## {section}", *parts, sep="\n\n", flush=True)
        os.sync()  # The next section must not pay for writing back this section's files.
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
