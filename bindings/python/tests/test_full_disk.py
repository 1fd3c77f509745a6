"""Tests that every call that only removes data works on a full disk.

The test runs this file as a program on a small file system in a private mount namespace. It is skipped without the
right to mount one.
"""

import asyncio
import contextlib
import itertools
import os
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


# Each function removes at least `key`. Until the first one that clears `store`, that is the smallest key.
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
    lambda store, key: store.transact(lambda txn: txn.keyspace("nested").clear()),
    lambda store, key: store.delete_range(key),
]


def remove_on_full_disk(volume):
    with beachdb.open(volume / "db", memory_budget=8 << 20, write_buffer=1 << 20) as db:
        stores = [db.keyspace("jobs"), db]
        for store in stores:
            store.update({b"%02d" % i: os.urandom(100_000) for i in range(len(REMOVALS))})
        db.flush()
        with contextlib.suppress(OSError), open(volume / "other", "wb", buffering=0) as other:
            while True:
                other.write(bytes(4096))

        numbers = itertools.count()
        for store in stores:
            for number, remove in enumerate(REMOVALS):
                with contextlib.suppress(beachdb.NoSpaceError):
                    while True:
                        db.put(b"more%d" % next(numbers), os.urandom(1000), sync=False)
                remove(store, b"%02d" % number)
                assert b"%02d" % number not in store, (store, number)
            assert not store


class FullDiskTest(DatabaseTest):
    def test_every_removal_works(self):
        mount = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=32m none "$0" && exec "$@"', self.root]
        if subprocess.run([*mount, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs the right to mount file systems")
        program = [*mount, sys.executable, __file__, self.root]
        done = subprocess.run(program, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    remove_on_full_disk(Path(sys.argv[1]))
