"""Tests transactions in coroutines: their progress, what they leave to the event loop, and their cancellation."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import beachdb
from beachdb._retries import Retries, _waiters
from support import TIMEOUT_SECONDS, DatabaseTest


async def increment(txn):
    number = txn.add(b"n")
    await asyncio.sleep(0)
    return number


class GatedExecutor(ThreadPoolExecutor):
    """Runs a commit only after the test has opened the gate, as a slow disk would."""

    def __init__(self):
        super().__init__()
        self.reached = asyncio.Event()
        self.gate = threading.Event()

    def submit(self, function, *args):
        self.reached.set()
        return super().submit(lambda: self.gate.wait(TIMEOUT_SECONDS) and function(*args))


class AsyncioTest(DatabaseTest):
    def test_more_tasks_than_attempts_make_progress_on_one_key_without_blocking(self):
        async def main():
            return await asyncio.gather(*(self.db.transact_async(increment, max_attempts=60) for _ in range(100)))

        with mock.patch("time.sleep", side_effect=AssertionError), mock.patch.object(Retries, "wait", None):
            self.assertEqual(sorted(asyncio.run(main())), list(range(1, 101)))

    def test_a_blocking_commit_never_waits_for_a_coroutine_of_its_own_thread(self):
        async def order():
            for attempt in self.db.attempts():
                with attempt as txn:
                    await increment(txn)
                    with mock.patch.object(Retries, "_waiting", side_effect=AssertionError):
                        txn.commit()

        async def main():
            await asyncio.gather(*(order() for _ in range(24)))

        asyncio.run(main())
        self.assertEqual(self.db[b"n"], b"24")

    def test_attempts_repeat_the_block_until_it_commits_or_the_last_one_conflicts(self):
        async def run(max_attempts):
            async for attempt in self.db.attempts_async(max_attempts=max_attempts):
                async with attempt as txn:
                    await increment(txn)
                    if attempt.number < 7:
                        self.db.add(b"n", 10)
                    await txn.keyspace("any").commit_async()
                    return attempt.number

        self.assertEqual((asyncio.run(run(7)), self.db[b"n"]), (7, b"61"))
        self.assertRaisesRegex(beachdb.ConflictError, "max_attempts", asyncio.run, run(6))
        self.assertRaises(beachdb.InvalidArgumentError, self.db.attempts_async, max_attempts=0)

    def test_a_block_commits_or_rolls_back(self):
        async def run(key, divisor):
            async with self.db.transaction() as txn:
                async with txn:
                    txn[key] = b""
                return 1 / divisor

        asyncio.run(run(b"kept", 1))
        self.assertRaises(ZeroDivisionError, asyncio.run, run(b"lost", 0))
        self.assertEqual((list(self.db), self.db.stats()["snapshots"]), ([b"kept"], 0))

    def test_the_event_loop_runs_during_a_commit_and_a_cancellation_waits_for_its_outcome(self):
        async def main(conflict):
            executor = GatedExecutor()
            asyncio.get_running_loop().set_default_executor(executor)
            task = asyncio.create_task(self.db.transact_async(increment, sync=True))
            await executor.reached.wait()
            for _ in range(5):
                task.cancel()
                await asyncio.sleep(0)
            self.assertFalse(task.done())
            if conflict:
                self.db[b"n"] = b"7"
            executor.gate.set()
            await task

        for conflict, value in (False, b"1"), (True, b"7"):
            with self.assertNoLogs("asyncio"):
                self.assertRaises(asyncio.CancelledError, asyncio.run, main(conflict))
            self.assertEqual(self.db[b"n"], value)

    def test_a_cancellation_at_any_step_leaves_nothing_behind(self):
        async def main(steps):
            self.db.clear()
            tasks = [asyncio.create_task(self.db.transact_async(increment)) for _ in range(12)]
            for _ in range(steps):
                await asyncio.sleep(0)
            for task in tasks:
                task.cancel()
            outcomes = await asyncio.gather(*tasks, return_exceptions=True)
            self.assertLessEqual({type(outcome) for outcome in outcomes}, {int, asyncio.CancelledError})
            self.assertEqual((self.db.stats()["snapshots"], _waiters), (0, {}))
            with mock.patch.object(Retries, "_waiting", side_effect=AssertionError):
                await self.db.transact_async(mock.AsyncMock(side_effect=lambda txn: txn.add(b"n")), max_attempts=1)

        for steps in range(0, 120, 7):
            asyncio.run(main(steps))

    def test_the_advice_about_a_wrong_function_works(self):
        async def forgets_to_await(txn):
            return increment(txn)

        async def awaits(txn):
            return await increment(txn)

        async def generator(txn):
            yield txn.add(b"n")

        self.assertRaisesRegex(TypeError, r"await transact_async\(function\)", self.db.transact, increment)
        for function, advice in [
            (lambda txn: txn.add(b"n"), "define it with `async def`"),
            (generator, "without `yield`"),
            (forgets_to_await, "await it inside"),
        ]:
            self.assertRaisesRegex(TypeError, advice, asyncio.run, self.db.transact_async(function))
        self.assertEqual([asyncio.run(self.db.transact_async(function)) for function in (increment, awaits)], [1, 2])

    def test_the_advice_about_a_wrong_loop_works(self):
        async def run(*, uses=True, commits=True, leaves_early=False):
            async for attempt in self.db.attempts_async():
                if not uses:
                    continue
                with attempt as txn:
                    txn[b"k"] = txn.get(b"n", b"")
                    if attempt.number == 1:
                        self.db.add(b"n")
                    if commits:
                        await txn.commit_async()
                    break
                if leaves_early:
                    break

        self.assertRaisesRegex(beachdb.InvalidArgumentError, "with attempt as txn", asyncio.run, run(uses=False))
        self.assertRaisesRegex(beachdb.InvalidArgumentError, "await its commit_async", asyncio.run, run(commits=False))
        reported = []
        with mock.patch("sys.unraisablehook", lambda details: reported.append(str(details.exc_value))):
            asyncio.run(run(leaves_early=True))
        self.assertRegex("".join(reported), "`break` into the `with` block")
        self.assertNotIn(b"k", self.db)
        asyncio.run(run())
        self.assertEqual(self.db[b"k"], b"3")
