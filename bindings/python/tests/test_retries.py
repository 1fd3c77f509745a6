"""Tests how a commit that waits for a loop with priority ends its wait. No timer fires in these tests."""

import asyncio
import contextlib
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import beachdb
from beachdb import _retries
from support import TIMEOUT_SECONDS, DatabaseTest


def increment(txn):
    return txn.add(b"n")


async def increment_async(txn):
    return txn.add(b"n")


class HandOverTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.pool = self.enterContext(ThreadPoolExecutor())
        self.enterContext(mock.patch.object(_retries, "_PAUSE_SECONDS_MIN", 2 * TIMEOUT_SECONDS))
        # The real priority would lapse if this process were descheduled, so the tests hold it themselves.
        self.blocked = True
        self.asked = threading.Semaphore(0)
        ask = _retries._native.Retries.pause_before_commit

        def pause_before_commit(rule, transaction, blocking):
            pause = ask(rule, transaction, blocking) or 0.001 * self.blocked
            self.asked.release()
            return pause

        self.enterContext(mock.patch.object(_retries._native.Retries, "pause_before_commit", pause_before_commit))

    @contextlib.contextmanager
    def waiting(self):
        """Yields the futures of a thread and a coroutine that wait, and then ends a loop that has priority."""
        futures = [
            self.pool.submit(self.db.transact, increment),
            self.pool.submit(asyncio.run, self.db.transact_async(increment_async)),
        ]
        for _ in range(4):  # Each of them asks twice before it sleeps.
            self.assertTrue(self.asked.acquire(timeout=TIMEOUT_SECONDS))
        ended = _retries.Retries()
        while not ended.has_priority:
            ended.pause_after_conflict()
        try:
            yield futures
        finally:
            self.blocked = False
            ended.close()

    def test_the_end_of_a_loop_wakes_threads_and_coroutines(self):
        with self.waiting() as futures:
            self.assertNotIn(b"n", self.db)
        self.assertEqual({future.result(TIMEOUT_SECONDS) for future in futures}, {1, 2})
        self.assertEqual(_retries._waiters, {})

    def test_closing_the_database_fails_the_waiters_but_not_the_loop_that_wakes_them(self):
        with self.waiting() as futures:
            self.db.close()
        for future in futures:
            self.assertIsInstance(future.exception(TIMEOUT_SECONDS), beachdb.ClosedError)
        self.assertNotIn(b"n", self.open(self.path))

    def test_a_forked_child_has_no_waiters(self):
        with self.waiting():
            if (child := os.fork()) == 0:
                os._exit(len(_retries._waiters))
            self.assertEqual((os.waitpid(child, 0)[1], len(_retries._waiters)), (0, 2))

    def test_a_task_that_a_closed_event_loop_has_abandoned_does_not_fail_the_hand_over(self):
        loop = asyncio.new_event_loop()
        task = loop.create_task(self.db.transact_async(increment_async))
        loop.run_until_complete(asyncio.sleep(0))
        loop.set_exception_handler(lambda *_: None)  # The loop would report that the task is pending.
        loop.close()
        self.assertEqual(len(_retries._waiters), 1)
        self.blocked = False
        _retries._hand_over()
        task.get_coro().close()
        self.assertEqual((self.db.stats()["snapshots"], _retries._waiters), (0, {}))
