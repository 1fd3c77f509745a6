"""Counts the jobs that real job queues lose or run twice under faults. See README.md."""

import argparse
import os
import random
import shutil
import sys
import tempfile
from collections import Counter
from pathlib import Path

from harness.command_line import CommandLine, built_program, data_folder, prepare_run
from harness.processes import BenchError
from harness.report import progress
from harness.resp import expect
from job_counts import ACKNOWLEDGED, LOST, TWICE, tables, total, total_of
from libraries import DEFAULT_QUEUES, LIBRARIES
from namespaces import enter_namespaces
from scenarios import SCENARIOS
from trial import Trial

BEACHD = built_program("beachd")
VALKEY = os.environ.get("VALKEY") or "build/conda/valkey-server/bin/valkey-server"
SERVERS = {"beachdb": BEACHD, "standalone": BEACHD, "valkey": VALKEY}
TITLES = {"beachdb": "BeachDB", "standalone": "BeachDB, standalone", "valkey": "Valkey with Sentinel"}
MODULES = os.environ.get("BULLMQ_MODULES") or "build/job-queues/node_modules"
ENVIRONMENT = """environment (the defaults are the programs that `make job-queues` installs into build):
  BEACHDB_BIN_DIR  the folder of beachd and beach (bin)
  BEACHDB_SEED     the seed for the order of the faults (random)
  VALKEY           the program valkey-server
  BULLMQ_MODULES   a node_modules folder with bullmq and ioredis
  QUEUES_PYTHON    a Python interpreter with the packages of requirements.txt
  ARQ_PYTHON       a Python interpreter with arq
  DIR              the folder for the data and the logs, which are kept if the run fails (build)"""


def parse_arguments() -> argparse.Namespace:
    parser = CommandLine(
        "scripts/check/job-queue-failover",
        "Fails if BeachDB loses an acknowledged job, or repeats an element that is no job. Prints Markdown tables.",
        ENVIRONMENT,
    )
    parser.add_numbers(("rounds", 3, "number of times that each fault strikes; an outage happens once"))
    parser.add_argument("--scenarios", nargs="+", choices=list(SCENARIOS), default=["failovers"], help="(failovers)")
    parser.add_argument("--systems", nargs="+", choices=list(SERVERS), default=list(SERVERS), help="(all that apply)")
    parser.add_argument("--queues", nargs="+", choices=list(LIBRARIES), default=DEFAULT_QUEUES, help="(the first ten)")
    parser.add_argument("--no-receipts", action="store_true", help="start beachd with --job-queues off")
    parser.add_argument("--keep", action="store_true", help="keep the data and the logs of a successful run")
    arguments = parser.parse()
    for name in arguments.scenarios:
        if not set(SCENARIOS[name].systems) & set(arguments.systems):
            parser.error(f"the scenario {name} runs only on {' and '.join(SCENARIOS[name].systems)}")
    return arguments


def check_counts(trial: Trial) -> None:
    for name in trial.queues:
        if not LIBRARIES[name].may_lose:
            expect(f"the number of lost jobs of {name}", total_of(trial.counts, name, LOST), 0)
        if not LIBRARIES[name].may_repeat:
            expect(f"the number of repeated elements of {name}", total_of(trial.counts, name, TWICE), 0)
    tags = Counter(tag for path in trial.directory.glob("*.tags") for tag in path.read_text().split())
    expect("the tasks of Celery that a receipt has repeated", [tag for tag, runs in tags.items() if runs > 1], [])


def run_trial(arguments: argparse.Namespace, scenario: str, system: str, seed: int) -> tuple[Trial, bool]:
    """Returns the finished trial, and whether it has passed."""
    progress(f"{scenario} on {TITLES[system]}")
    directory = Path(tempfile.mkdtemp(prefix=f"job-queues.{scenario}.{system}.", dir=data_folder())).resolve()
    needed = [option for name in arguments.queues for option in LIBRARIES[name].beachd_options]
    options = [*(["--job-queues", "off"] if arguments.no_receipts else needed), *arguments.beachd_options]
    trial = Trial(system, SERVERS[system], options, arguments.queues, arguments.rounds, random.Random(seed), directory)
    passed = True
    try:
        with trial.running:
            SCENARIOS[scenario].run(trial)
        if system != "valkey" and trial.counts:
            check_counts(trial)
    except (BenchError, OSError) as error:
        progress(f"job-queue-failover: {scenario} failed on {TITLES[system]}: {error}")
        passed = False
    if passed and not arguments.keep:
        shutil.rmtree(directory)
    else:
        progress(f"job-queue-failover: the logs and the records are in {directory}")
    return trial, passed


def main() -> int:
    arguments = parse_arguments()
    plan = {name: [s for s in SCENARIOS[name].systems if s in arguments.systems] for name in arguments.scenarios}
    programs = [SERVERS[system] for systems in plan.values() for system in systems]
    programs += [LIBRARIES[name].program[0] for name in arguments.queues]
    folders = [data_folder(), *([f"{MODULES}/bullmq"] if "node" in programs else [])]
    prepare_run("job-queue-failover", "job-queues", dict.fromkeys(programs), folders)
    os.environ["NODE_PATH"] = os.path.abspath(MODULES)
    try:
        enter_namespaces()
    except (BenchError, OSError) as error:
        progress(f"job-queue-failover: {error}")
        return 2
    seed = int(os.environ.get("BEACHDB_SEED") or random.randrange(1 << 32))
    progress(f"BEACHDB_SEED={seed}")

    results = []
    for scenario, systems in plan.items():
        latest = [run_trial(arguments, scenario, system, seed) for system in systems]
        if counts := {TITLES[trial.system]: trial.counts for trial, _ in latest if trial.counts}:
            print(f"### {scenario}\n\n{tables(counts)}\n", flush=True)
        results += latest
    if not all(passed for _, passed in results):
        return 1
    if checked := [trial for trial, _ in results if trial.system != "valkey"]:
        jobs = sum(total(trial.counts, ACKNOWLEDGED) for trial in checked)
        print(f"PROOF job-queues jobs={jobs} faults={sum(trial.faults for trial in checked)}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
