"""Finds and undoes an accident in a sharded cluster under load. See README.md."""

import argparse
import os
import random
import secrets
import shutil
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from counter_ring import CounterRing
from harness.archive_tool import Archive
from harness.command_line import CommandLine, built_program, data_folder, prepare_run
from harness.local_bucket import local_bucket, use_bucket
from harness.processes import BenchError
from harness.report import Table, progress
from harness.seaweedfs import WEED
from harness.sharded_cluster import ShardedBeachDb
from typed_keys import Accident
from undo_steps import UndoDrill

BEACHD, BEACH = built_program("beachd"), built_program("beach")
ENVIRONMENT = """environment (the defaults are the programs that `make drill WHAT=undo` installs into build):
  BEACHDB_BIN_DIR  the folder of beachd and beach (bin)
  WEED             the program of SeaweedFS
  DIR              the folder for the data and the logs, which are kept if the drill fails (build)"""


def parse_arguments() -> argparse.Namespace:
    parser = CommandLine(
        "scripts/check/undo-drill",
        "Fails unless the undo brings back exactly the right keys. Prints a Markdown table.",
        ENVIRONMENT,
    )
    parser.add_numbers(
        ("keys", 10_000_000, "strings that the accident does not touch"),
        ("spoiled", 10_000, "keys that the accident deletes; it overwrites as many others"),
        ("conflicts", 100, "deleted or overwritten keys that the application then changes"),
    )
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="chooses the keys")
    parser.add_argument("--keep", action="store_true", help="keep the data and the logs of a successful run")
    arguments = parser.parse()
    if arguments.conflicts >= arguments.spoiled:
        parser.error("--conflicts must be less than --spoiled")
    return arguments


def run_drill(arguments: argparse.Namespace, directory: Path, table: Table) -> None:
    key_file = directory / "archive.key"
    key_file.touch(0o600)
    key_file.write_text(secrets.token_hex(32) + "\n")
    with ExitStack() as running:
        # Only the requests of beach pass the proxy, which counts their bytes.
        bucket = running.enter_context(local_bucket(directory / "store"))
        use_bucket(bucket, direct=True)
        os.environ.update(BEACH_ARCHIVE_KEY_FILE=str(key_file), TMPDIR=str(directory))
        archive = Archive(BEACH, bucket.url("drill"), bucket, direct=False)
        options = ["--archive", archive.url, "--archive-key-file", str(key_file), *arguments.beachd_options]
        cluster = running.enter_context(ShardedBeachDb(BEACHD, directory, options).with_http())
        load = CounterRing(cluster.nodes[1].port)
        running.callback(load.stop)
        accident = Accident(arguments.keys, arguments.spoiled, arguments.conflicts, arguments.seed)
        for name, step in UndoDrill(cluster, archive, load, accident, arguments.keys).steps().items():
            progress(name)
            begin, result = time.monotonic(), step()
            table.rows.append([name, f"{time.monotonic() - begin:.1f}", result])
            progress(f"  {result}")


def main() -> int:
    arguments = parse_arguments()
    prepare_run("undo-drill", "undo-drill", [BEACHD, BEACH, str(WEED), "curl"], [data_folder()])
    progress(f"undo-drill: --seed {arguments.seed} repeats the choice of keys")
    directory = Path(tempfile.mkdtemp(prefix="undo-drill.", dir=data_folder())).resolve()
    table = Table(["step", "seconds", "result"])
    failed = False
    try:
        run_drill(arguments, directory, table)
    except (BenchError, OSError) as error:
        progress(f"undo-drill: failed: {error}")
        failed = True
    finally:
        print(table.markdown())
        if failed or arguments.keep:
            progress(f"undo-drill: the logs and the data are in {directory}")
        else:
            shutil.rmtree(directory)
    if not failed:
        print(f"\nPROOF undo-drill keys={arguments.keys} steps={len(table.rows)}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
