"""Runs the contract of object stores against SeaweedFS: directly, and through a proxy that injects faults."""

import argparse
import random
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

from harness.faulty_proxy import ALL_FAULTS, Faults
from harness.local_bucket import LocalBucket, local_bucket

FAULTS = Faults(rate=0.15, delay_seconds=0.01)


def run_contract(program: str, environment: dict[str, str]) -> int:
    """Runs the tests of the external store, and returns their number. Exits if one fails."""
    command = [program, "--gtest_filter=External/*", "--gtest_brief=1"]
    done = subprocess.run(command, env=environment, stdout=subprocess.PIPE, text=True, check=False)
    passed = re.search(r"^\[  PASSED  \] ([1-9]\d*) ", done.stdout, re.MULTILINE)
    if done.returncode != 0 or passed is None:
        sys.exit(f"{done.stdout}\nobject-store: the contract has failed")
    return int(passed[1])


def run_rounds(program: str, bucket: LocalBucket) -> int:
    print(bucket.store.version(), flush=True)
    tests = run_contract(program, bucket.environment(direct=True) | {"BEACHDB_TEST_BUCKET": bucket.url("direct")})
    bucket.proxy.set_faults(FAULTS)
    lossy = {"BEACHDB_TEST_BUCKET": bucket.url("with faults/é"), "BEACHDB_TEST_LOSES_REPLIES": "1"}
    tests += run_contract(program, bucket.environment() | lossy)
    missing = set(ALL_FAULTS) - set(bucket.proxy.injected())
    if missing:
        sys.exit(f"object-store: the proxy has never injected {', '.join(sorted(missing))}")
    return tests


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the test program tests_tools_object_store")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="chooses the faults")
    arguments = parser.parse_args()
    directory = Path(tempfile.mkdtemp(prefix="object-store.", dir="build"))
    print(f"seed {arguments.seed}; a failure leaves the store's log in {directory}", flush=True)
    with local_bucket(directory, arguments.seed) as bucket:
        tests = run_rounds(arguments.program, bucket)
        requests, faults = bucket.proxy.requests().total(), bucket.proxy.injected().total()
    shutil.rmtree(directory)
    print(f"PROOF object-store tests={tests} requests={requests} faults={faults}")


if __name__ == "__main__":
    main()
