"""Takes a cluster under load from three nodes to six and back, and restores its backup. See README.md."""

import argparse
import os
import random
import shutil
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from checked_clients import CHECKER
from harness.command_line import CommandLine, built_program, data_folder, prepare_run
from harness.processes import BenchError
from harness.report import Table, progress
from harness.sharded_cluster import ShardedBeachDb
from sharding_steps import Plan, ShardingDrill

BEACHD, BEACH = built_program("beachd"), built_program("beach")
MODULES = os.environ.get("BULLMQ_MODULES") or "build/job-queues/node_modules"
SERVED_HASHED_DATABASE = 15
ENVIRONMENT = """environment (the defaults are the programs that `make drill WHAT=sharding` installs into build):
  BEACHDB_BIN_DIR  the folder of beachd and beach (bin)
  BULLMQ_MODULES   a node_modules folder with bullmq and ioredis
  DIR              the folder for the data and the logs, which are kept if the drill fails (build)"""


def parse_arguments() -> argparse.Namespace:
    parser = CommandLine(
        "scripts/check/sharding-drill",
        "Fails if a write or a job is lost or doubled, or if a client of a live node gets an error. "
        "Prints a Markdown table.",
        ENVIRONMENT,
    )
    parser.add_numbers(
        ("keys", 1_000_000, "keys in the hashed database"),
        ("rate", 100, "highest number of jobs per second that the producer adds"),
    )
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="chooses the clients' commands")
    parser.add_argument("--keep", action="store_true", help="keep the data and the logs of a successful run")
    parser.add_argument(
        "--serve",
        action="store_true",
        help="instead of the drill, start four empty nodes in which database 0 is whole, print the address of the "
        "node that has no replica of it, and run until interrupted",
    )
    return parser.parse()


def serve(arguments: argparse.Namespace, directory: Path) -> None:
    """Runs until a signal arrives, or raises an error if a node exits."""
    with ShardedBeachDb(BEACHD, directory, arguments.beachd_options) as cluster:
        cluster.shard(SERVED_HASHED_DATABASE)
        cluster.grow_to(4)
        cluster.operate("balance", "off")
        progress(cluster.describe())
        progress("sharding-drill: this node has no replica of database 0:")
        print(cluster.outsider(next(s for s in cluster.shards() if 0 in s.whole_databases)).address, flush=True)
        while True:
            time.sleep(1)
            for node in cluster.nodes:
                node.check()


def run_drill(arguments: argparse.Namespace, directory: Path) -> None:
    progress(f"sharding-drill: --seed {arguments.seed} repeats the clients' commands, but not their timing")
    os.environ["NODE_PATH"] = os.path.abspath(MODULES)
    plan = Plan(BEACHD, arguments.beachd_options, arguments.keys, arguments.rate, arguments.seed)
    table = Table(["step", "seconds", "result"])
    try:
        with ExitStack() as running:
            for name, step in ShardingDrill(plan, directory, running).steps().items():
                progress(name)
                begin, result = time.monotonic(), step()
                table.rows.append([name, f"{time.monotonic() - begin:.0f}", result])
                progress(f"  {result}")
    finally:
        print(table.markdown())
    print(f"\nPROOF sharding-drill keys={arguments.keys} steps={len(table.rows)}")


def main() -> int:
    arguments = parse_arguments()
    programs, folders = [BEACHD, BEACH], [data_folder()]
    if not arguments.serve:
        programs += [CHECKER, "node"]
        folders += [f"{MODULES}/bullmq"]
    prepare_run("sharding-drill", "sharding-drill", programs, folders)

    directory = Path(tempfile.mkdtemp(prefix="sharding-drill.", dir=data_folder())).resolve()
    failed = False
    try:
        (serve if arguments.serve else run_drill)(arguments, directory)
    except (BenchError, OSError) as error:
        progress(f"sharding-drill: failed: {error}")
        failed = True
    finally:
        if failed or arguments.keep:
            progress(f"sharding-drill: the logs and the data are in {directory}")
        else:
            shutil.rmtree(directory)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
