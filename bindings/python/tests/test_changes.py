"""Tests the change feed."""

from concurrent.futures import ThreadPoolExecutor, as_completed

import beachdb
from beachdb import Delete, DeleteRange, Put
from support import TIMEOUT_SECONDS, DatabaseTest


class ChangeFeedTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.db.set_change_retention(64 << 20)

    def changes(self, after):
        return [batch.changes for batch in self.db.changes(after, timeout=0)]

    def test_a_feed_returns_whole_batches_and_resumes_after_a_restart(self):
        self.db[b"a"] = b"1"
        with self.db.batch() as batch:
            batch.require(b"a", b"1")
            batch.put(b"b", b"2", expires_at=7_000_000_000.5)
            batch.delete(b"a")
            batch.delete_range(b"c", b"d")
        first, second = self.db.changes(self.db.oldest_change_position(), timeout=0)
        self.assertEqual(first.changes, [Put(b"a", b"1")])
        self.assertEqual(second.changes, [Put(b"b", b"2", 7_000_000_000.5), Delete(b"a"), DeleteRange(b"c", b"d")])
        self.db.close()
        self.db = self.open(self.path)
        self.db[b"e"] = b"3"
        self.assertEqual(self.changes(first.position), [second.changes, [Put(b"e", b"3")]])
        self.assertEqual(self.db.change_feed_stats()["retention_bytes"], 64 << 20)

    def test_a_feed_from_a_snapshot_returns_what_the_snapshot_lacks(self):
        self.db[b"old"] = b""
        snapshot = self.db.snapshot()
        self.db[b"new"] = b""
        self.assertEqual(self.changes(snapshot.change_position()), [[Put(b"new", b"")]])
        self.assertEqual(self.changes(None), [])

    def test_an_unknown_position_is_an_error(self):
        position = self.db.change_position()
        self.db[b"k"] = b"v"
        self.db.set_change_retention(0)
        self.assertRaises(beachdb.NotRetainedError, self.changes, position)
        self.assertRaises(beachdb.InvalidArgumentError, self.changes, "yesterday")
        self.assertRaises(TypeError, self.changes, 7)

    def test_a_feed_continues_after_a_timeout(self):
        feed = self.db.changes(timeout=0.06)
        self.assertEqual(list(feed), [])
        self.db[b"k"] = b"v"
        self.assertEqual(next(feed).changes, [Put(b"k", b"v")])

    def waiting_reader(self, feed):
        """Returns the future result of next(feed, None), once another thread is waiting in that call."""
        pool = self.enterContext(ThreadPoolExecutor(2))
        self.addCleanup(feed.close)
        # A feed refuses a second reader, which shows that the first one is waiting.
        readers = [pool.submit(next, feed, None) for _ in range(2)]
        refused = next(as_completed(readers, TIMEOUT_SECONDS))
        self.assertIsInstance(refused.exception(), beachdb.BusyError)
        readers.remove(refused)
        return readers[0]

    def test_a_write_wakes_a_waiting_reader(self):
        reader = self.waiting_reader(self.db.changes())
        self.db[b"k"] = b"v"
        self.assertEqual(reader.result(TIMEOUT_SECONDS).changes, [Put(b"k", b"v")])

    def test_closing_the_feed_ends_the_iteration_of_a_waiting_reader(self):
        feed = self.db.changes()
        reader = self.waiting_reader(feed)
        feed.close()
        self.assertIsNone(reader.result(TIMEOUT_SECONDS))
        self.assertEqual(self.db.change_feed_stats()["feeds"], 0)

    def test_closing_the_database_interrupts_a_waiting_reader(self):
        reader = self.waiting_reader(self.db.changes())
        self.db.close()
        self.assertRaises(beachdb.ClosedError, reader.result, TIMEOUT_SECONDS)

    def test_ctrl_c_interrupts_a_waiting_reader(self):
        output = self.run_program("""
            import beachdb, signal
            signal.signal(signal.SIGALRM, signal.default_int_handler)  # the handler of Ctrl-C, on a timer
            with beachdb.open("interrupted") as db:
                db.set_change_retention(1 << 20)
                feed = db.changes()
                try:
                    signal.setitimer(signal.ITIMER_REAL, 0.02)
                    next(feed)
                except KeyboardInterrupt:
                    print("interrupted")
        """)
        self.assertEqual(output, "interrupted\n")
