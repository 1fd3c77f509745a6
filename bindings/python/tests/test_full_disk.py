"""Tests that every call that only removes data works on a full disk.

The test runs this file as a program on a small file system in a private mount namespace. It is skipped without the
right to mount one.
"""

import asyncio
import contextlib
import itertools
import os
import shutil
import subprocess
import sys
from pathlib import Path

import beachdb
from support import TIMEOUT_SECONDS, DatabaseTest


def in_batch(store, remove):
    with store.snapshot() as snapshot, store.batch() as batch:
        remove(batch, snapshot)


async def pop_async(txn):
    return txn.popitem()


# Each function removes at least `key`, which is the smallest key of `store`.
REMOVALS = [
    lambda store, key: store.pop(key),
    lambda store, key: store.popitem(),
    lambda store, key: store.delete(key),
    lambda store, key: store.__delitem__(key),
    lambda store, key: store.delete_range(prefix=key),
    lambda store, key: store.compare_and_set(key, store[key], None),
    lambda store, key: in_batch(store, lambda batch, _: (batch.require(b"absent", None), batch.delete(key))),
    lambda store, key: in_batch(store, lambda batch, old: (batch.require_unchanged(key, old), batch.delete(key))),
    lambda store, key: store.transact(lambda txn: txn.pop(key)),
    lambda store, key: store.transact(lambda txn: txn.delete_range(prefix=key)),
    lambda store, key: asyncio.run(store.transact_async(pop_async)),
    lambda store, key: store.clear(),
    lambda store, key: store.transact(lambda txn: txn.clear()),
]
# These ranges have no end. They start at the largest key, so they free no table.
TAIL_REMOVALS = [
    lambda store, key: store.delete_range(key),
    lambda store, key: store.transact(lambda txn: txn.delete_range(key)),
    lambda store, key: in_batch(store, lambda batch, _: (batch.require(b"absent", None), batch.delete_range(key))),
]


def remove_on_full_disk(volume):
    """Gives each removal its own copy of a database that is large enough to keep its reserve when it is closed.

    The disk fills while that copy is closed, so no background job decides how much space is left.
    """
    with beachdb.open(volume / "original") as db:
        for store in db.keyspace("jobs"), db:
            store.update({b" %02d" % i: os.urandom(100_000) for i in range(12)} | {b"z": b""})
    removals = [(remove, b" 00") for remove in REMOVALS] + [(remove, b"z") for remove in TAIL_REMOVALS]
    for number, (remove, key) in enumerate(removals):
        for in_keyspace in False, True:
            shutil.copytree(volume / "original", volume / "db")
            with contextlib.suppress(OSError), open(volume / "db.other", "wb", buffering=0) as other:
                while True:
                    other.write(bytes(1 << 20))
            with beachdb.open(volume / "db") as db:
                with contextlib.suppress(beachdb.NoSpaceError):
                    for more in itertools.count():
                        db.put(b"more%d" % more, os.urandom(1000), sync=False)
                store = db.keyspace("jobs") if in_keyspace else db
                remove(store, key)
                assert key not in store, (store, number)
            shutil.rmtree(volume / "db")
            (volume / "db.other").unlink()


class FullDiskTest(DatabaseTest):
    def test_every_removal_works(self):
        if not shutil.which("unshare"):
            self.skipTest("needs the program unshare")
        mount = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=8m none "$0" && exec "$@"', self.root]
        if subprocess.run([*mount, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs the right to mount file systems")
        program = [*mount, sys.executable, __file__, self.root]
        done = subprocess.run(program, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    remove_on_full_disk(Path(sys.argv[1]))
