"""Tests read-only databases that follow a writer."""

import itertools
import subprocess
import sys
import textwrap

import beachdb
from support import TIMEOUT_SECONDS, DatabaseTest

# For each line of its input, the reader refreshes, and prints the number of entries that it sees.
READER = textwrap.dedent("""
    import beachdb, sys
    with beachdb.open(sys.argv[1], read_only=True) as db:
        entries = db.keyspace("entries")
        for line in sys.stdin:
            db.refresh()
            count = int(db.get(b"count", b"0"))
            assert list(entries) == [b"%06d" % number for number in range(1, count + 1)]
            assert entries[b"%06d" % count] == b"%06d" % count * 500
            print(count, flush=True)
""")


class RefreshTest(DatabaseTest):
    def test_only_a_refresh_shows_new_writes_and_older_views_keep_their_state(self):
        self.db[b"k"] = b"old"
        reader = self.open(self.path, read_only=True)
        snapshot, scan, txn = reader.snapshot(), reader.scan(), reader.transaction()
        self.db[b"k"] = b"new"
        self.db.compact()
        self.assertEqual(reader[b"k"], b"old")
        reader.refresh()
        self.assertEqual([reader[b"k"], snapshot[b"k"], txn[b"k"], next(scan)[1]], [b"new", b"old", b"old", b"old"])
        txn.commit()
        self.assertRaises(beachdb.InvalidArgumentError, reader.transact, lambda txn: txn.put(b"k", b""))
        self.assertRaises(beachdb.InvalidArgumentError, reader.add, b"n")
        self.db.refresh()

    def test_four_reader_processes_see_every_acknowledged_write(self):
        command = [sys.executable, "-c", READER, self.path]
        readers = [
            self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
            for _ in range(4)
        ]

        def write(txn):
            count = txn.add(b"count")
            txn.keyspace("entries")[b"%06d" % count] = b"%06d" % count * 500
            return count

        def reopen(db):
            db.close()
            self.db = self.open(self.path)

        events = [beachdb.Database.sync, beachdb.Database.flush, beachdb.Database.compact, reopen]
        for event in itertools.islice(itertools.cycle(events), 24):
            acknowledged = self.db.transact(write)
            for reader in readers:
                print(file=reader.stdin, flush=True)
            event(self.db)  # The writer continues while the readers refresh.
            latest = max(self.db.transact(write) for _ in range(5))
            for reader in readers:
                self.assertTrue(acknowledged <= int(reader.stdout.readline()) <= latest)
        for reader in readers:
            reader.stdin.close()
            self.assertEqual(reader.wait(TIMEOUT_SECONDS), 0)
