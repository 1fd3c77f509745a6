"""Takes a cluster with an archive through failures, an accident and its own destruction. See README.md."""

import argparse
import os
import random
import shutil
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from drill_steps import Drill, Plan
from harness.archive_tool import Archive
from harness.command_line import CommandLine, built_program, data_folder, prepare_run
from harness.faulty_proxy import Faults
from harness.local_bucket import local_bucket, use_bucket
from harness.processes import BenchError
from harness.report import Table, progress
from harness.seaweedfs import WEED
from identical_nodes import IdenticalNodes
from job_queue import JobQueue

BEACHD, BEACH = built_program("beachd"), built_program("beach")
MODULES = os.environ.get("BULLMQ_MODULES") or "build/job-queues/node_modules"
CLIENT = ["node", str(Path(__file__).parents[1] / "job_queues/node_jobs.cjs")]
PASSES = ["plain", "faulty"]
ENVIRONMENT = """environment (the defaults are the programs that `make drill WHAT=archive` installs into build):
  BEACHDB_BIN_DIR  the folder of beachd and beach (bin)
  WEED             the program of SeaweedFS
  BULLMQ_MODULES   a node_modules folder with bullmq and ioredis
  DIR              the folder for the data and the logs, which are kept if a pass fails (build)"""


def parse_arguments() -> argparse.Namespace:
    parser = CommandLine(
        "scripts/check/archive-drill",
        "Fails if a restore lacks a job that it must have. Prints a Markdown table.",
        ENVIRONMENT,
    )
    parser.add_numbers(
        ("jobs", 1000, "jobs between two steps; the faulty pass has half as many"),
        ("rate", 200, "highest number of jobs per second that the producer adds"),
        ("outage", 60, "seconds for which the store is stopped; in the faulty pass, it hangs for a quarter of that"),
    )
    parser.add_argument("--passes", nargs="+", choices=PASSES, default=PASSES, help="(all)")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="chooses the proxy's faults")
    parser.add_argument("--keep", action="store_true", help="keep the data and the logs of a successful pass")
    return parser.parse()


def plan_of(name: str, arguments: argparse.Namespace) -> Plan:
    if name == "plain":
        return Plan(
            name,
            jobs=arguments.jobs,
            outage_seconds=arguments.outage,
            store_hangs=False,
            faults=Faults(),
            missing_seconds_max=2,
            beachd_options=arguments.beachd_options,
        )
    # Every failed request delays the archive, so this pass only reports how much is missing.
    return Plan(
        name,
        jobs=max(1, arguments.jobs // 2),
        outage_seconds=max(4, arguments.outage // 4),
        store_hangs=True,
        faults=Faults(rate=0.15, delay_seconds=0.05),
        missing_seconds_max=None,
        beachd_options=["--archive-base-interval", "20s", *arguments.beachd_options],
    )


def run_pass(plan: Plan, arguments: argparse.Namespace, directory: Path, table: Table) -> None:
    with ExitStack() as running:
        bucket = running.enter_context(local_bucket(directory / "store", arguments.seed))
        bucket.proxy.set_faults(plan.faults)
        use_bucket(bucket, direct=False)
        archive = Archive(BEACH, bucket.url("drill"), bucket, direct=False)
        options = ["--archive", archive.url, *plan.beachd_options]
        cluster = running.enter_context(IdenticalNodes(BEACHD, directory, options))
        queue = JobQueue("bullmq", CLIENT, directory, cluster.sentinel_ports, arguments.rate)
        running.callback(queue.stop)
        for name, step in Drill(plan, BEACHD, cluster, queue, archive, directory).steps().items():
            progress(f"{plan.name}: {name}")
            table.rows.append([plan.name, name, step()])
            progress(f"  {table.rows[-1][-1]}")
        requests, faults = bucket.proxy.requests().total(), bucket.proxy.injected().total()
        if plan.faults.rate > 0 and faults == 0:
            raise BenchError("the proxy has injected no fault")
        table.rows.append([plan.name, "requests", f"The proxy got {requests:,} requests, and made {faults:,} fail."])


def main() -> int:
    arguments = parse_arguments()
    parent = data_folder()
    programs = [BEACHD, BEACH, str(WEED), "node", "curl"]
    prepare_run("archive-drill", "archive-drill", programs, [parent, f"{MODULES}/bullmq"])
    os.environ["NODE_PATH"] = os.path.abspath(MODULES)

    progress(f"archive-drill: --seed {arguments.seed} repeats the faults, as far as the order of the requests allows")
    table = Table(["pass", "step", "result"])
    passed = True
    for name in arguments.passes:
        directory = Path(tempfile.mkdtemp(prefix=f"archive-drill.{name}.", dir=parent)).resolve()
        keep = arguments.keep
        try:
            run_pass(plan_of(name, arguments), arguments, directory, table)
        except (BenchError, OSError) as error:
            progress(f"archive-drill: the {name} pass failed: {error}")
            passed, keep = False, True
        if keep:
            progress(f"archive-drill: the logs and the data are in {directory}")
        else:
            shutil.rmtree(directory)
    print(table.markdown())
    if passed:
        print(f"\nPROOF archive-drill passes={len(arguments.passes)} steps={len(table.rows)}")
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
