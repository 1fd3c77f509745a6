"""Tests the use of the GIL, and objects that several threads share."""

import itertools
import sys
import threading
import time

import beachdb
from support import TIMEOUT_SECONDS, DatabaseTest, in_threads


class GilTest(DatabaseTest):
    def other_thread_runs_during(self, call, seconds):
        """Repeats `call` for up to `seconds`, and returns whether another thread got the GIL meanwhile."""
        interval = sys.getswitchinterval()
        start, ran = threading.Event(), []
        thread = threading.Thread(target=lambda: ran.append(start.wait()))
        sys.setswitchinterval(10 * TIMEOUT_SECONDS)  # Only a voluntary release now switches threads.
        try:
            thread.start()
            start.set()
            deadline = time.monotonic() + seconds
            while not ran and time.monotonic() < deadline:
                call()
            return bool(ran)
        finally:
            sys.setswitchinterval(interval)
            thread.join()

    def test_calls_that_may_wait_release_the_gil(self):
        self.fill(1000)
        calls = {
            "put": lambda: self.db.put(b"k", b"v", sync=True),
            "batch": lambda: self.db.update({b"k": b"v"}),
            "get_many": lambda: self.db.get_many([b"k"] * 100),
            "scan": lambda: list(self.db.scan()),
            "add": lambda: self.db.add(b"n"),
            "append": lambda: self.db.append(b"log", b""),
            "commit": lambda: self.db.transact(lambda txn: txn.put(b"k", b"v")),
            "read in a transaction": lambda: self.db.transaction().get(b"k"),
            "refresh": self.open(self.path, read_only=True).refresh,
            "compact": self.db.compact,
        }
        for name, call in calls.items():
            self.assertTrue(self.other_thread_runs_during(call, TIMEOUT_SECONDS), name)

    def test_a_read_from_memory_keeps_the_gil_and_a_read_from_the_disk_releases_it(self):
        self.db[b"k"] = b"v"
        self.assertFalse(self.other_thread_runs_during(lambda: self.db[b"k"], 0.05))
        uncached = self.open(self.root / "uncached", memory_budget=4 << 20, direct_reads=True)
        uncached[b"k"] = bytes(8 << 20)
        uncached.flush()
        self.assertTrue(self.other_thread_runs_during(lambda: uncached[b"k"], TIMEOUT_SECONDS))


class SharingTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.addCleanup(sys.setswitchinterval, sys.getswitchinterval())
        sys.setswitchinterval(1e-5)

    def close_during(self, calls, closers):
        """Repeats each call in its own thread until it raises ClosedError, and runs the closers meanwhile."""
        running = threading.Barrier(len(calls) + len(closers), timeout=TIMEOUT_SECONDS)

        def repeat(call):
            call()
            running.wait()
            with self.assertRaises(beachdb.ClosedError):
                while True:
                    call()

        in_threads(
            *[lambda call=call: repeat(call) for call in calls],
            *[lambda close=close: (running.wait(), close()) for close in closers],
        )

    def test_close_waits_for_the_calls_of_other_threads(self):
        keys = [key for key, _ in self.fill(2000)]
        self.db.close()
        for _ in range(8):
            db = self.open(self.path)
            snapshot = db.snapshot()

            def close(db=db):
                db.close()
                self.assertTrue(db.closed)

            self.close_during(
                [
                    lambda db=db: db.put(b"k", b"v", sync=True),
                    lambda db=db: db.get_many(keys),
                    lambda db=db: list(db.scan()),
                    lambda snapshot=snapshot: snapshot.get_many(keys),
                    db.verify,
                ],
                [close, close],
            )

    def test_a_snapshot_and_an_iterator_can_be_closed_while_they_are_read(self):
        keys = [key for key, _ in self.fill(5000)]
        for _ in range(10):
            snapshot, scan = self.db.snapshot(), self.db.scan()
            self.close_during(
                [lambda snapshot=snapshot: snapshot.get_many(keys), lambda scan=scan: next(scan, None)],
                [snapshot.close, scan.close],
            )

    def test_threads_that_share_an_iterator_get_each_record_once(self):
        items = self.fill(3000)
        for _ in range(10):
            scan = self.db.scan()
            parts = in_threads(*[lambda scan=scan: list(scan)] * 3)
            self.assertTrue(sorted(itertools.chain(*parts)) == items)

    def test_threads_that_share_a_batch_lose_no_write(self):
        batch = self.db.batch()

        def write(thread):
            for i in range(300):
                batch.put(b"%d/%d" % (thread, i), b"v" * 100)
                if i % 7 == 0:
                    batch.commit()

        in_threads(*[lambda thread=thread: write(thread) for thread in range(3)])
        batch.commit()
        self.assertEqual(len(self.db), 900)

    def test_concurrent_pops_return_each_record_once(self):
        items = self.fill(300)
        parts = in_threads(*[lambda: [self.db.popitem() for _ in range(100)]] * 3)
        self.assertEqual(sorted(itertools.chain(*parts)), items)

    def test_a_buffer_that_changes_during_a_write_is_stored_in_one_of_its_states(self):
        states = [b"a" * 100_000, b"b" * 100_000, b"c", b"d" * 300_000]
        buffer, done = bytearray(states[0]), threading.Event()

        def change():
            for state in itertools.takewhile(lambda _: not done.is_set(), itertools.cycle(states)):
                buffer[:] = state

        def write():
            try:
                for i in range(40):
                    self.db[b"%d" % i] = buffer
            finally:
                done.set()

        in_threads(change, write)
        for db in self.db, self.open(self.path, read_only=True):  # The second one reads the WAL.
            self.assertEqual([value in states for value in db.values()], [True] * 40)
