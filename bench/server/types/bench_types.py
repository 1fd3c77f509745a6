"""Runs the selected sections of the benchmark of the data types, and prints their tables. See bench/README.md."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from bullmq_rate import bullmq
from cold import cold
from everyday import ROWS as EVERYDAY_ROWS
from everyday import everyday
from harness.command_line import prepare_run
from harness.machine import describe_commit, describe_machine, first_line
from harness.processes import BenchError
from queues import queues
from rates import ROWS, rates
from receipts import receipts
from restart import restart
from scale import scale
from settings import Settings, parse_settings

STEPS = {step.__name__: step for step in (rates, everyday, restart, bullmq, scale, queues, receipts, cold)}


def needed_programs(settings: Settings) -> list[str]:
    programs = [settings.beachd, *([settings.before] if settings.before else [])]
    if "rates" in settings.sections:
        programs += [settings.redis_benchmark, *([] if settings.no_peers else [settings.redis, settings.kvrocks])]
    if "everyday" in settings.sections:
        programs += [settings.redis_benchmark, *([] if settings.no_peers else [settings.redis, settings.valkey])]
    if "restart" in settings.sections and not settings.no_peers:
        programs.append(settings.redis)
    if "receipts" in settings.sections:
        programs.append(settings.redis_benchmark)
    if "bullmq" in settings.sections:
        programs += ["node", *([] if settings.no_peers else [settings.redis])]
    return list(dict.fromkeys(programs))


def main() -> int:
    settings = parse_settings(list(dict.fromkeys([row.name for row in ROWS] + [row.name for row in EVERYDAY_ROWS])))
    programs = needed_programs(settings)
    folders = [settings.directory, *([f"{settings.bullmq_modules}/bullmq"] if "bullmq" in settings.sections else [])]
    tools = [settings.bench_load, settings.compiler] if {"everyday", "restart"} & set(settings.sections) else []
    prepare_run("bench-types", "bench-types", programs + tools, folders)

    versions = "; ".join(first_line(program, "--version").partition(" sha=")[0] for program in programs)
    print(f"- Versions: {versions}. {describe_commit()}\n- Machine: {describe_machine(settings.directory)}")
    print(f"- Arguments: {' '.join(sys.argv[1:]) or 'none'}.")
    failed = False
    for section in settings.sections:
        with tempfile.TemporaryDirectory(prefix="bench-types.", dir=settings.directory) as directory:
            try:
                tables = STEPS[section](settings, Path(directory).resolve())
                parts = [table.markdown() for table in tables if table.rows]
            except (BenchError, OSError, subprocess.SubprocessError) as error:
                parts, failed = [f"**Failed:** {error}"], True
        print(f"\n## {section}", *parts, sep="\n\n", flush=True)
        os.sync()  # The next section must not pay for writing back this section's files.
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
