"""Tests transactions, their retries, and the atomic operations add and append."""

import contextlib
import itertools
import random
import sys
import threading
from collections.abc import MutableMapping
from unittest import mock

import beachdb
from beachdb._retries import Retries
from support import TIMEOUT_SECONDS, DatabaseTest, in_threads


class TransactionTest(DatabaseTest):
    def test_a_block_commits_or_rolls_back(self):
        with self.db.transaction() as txn:
            self.assertIsInstance(txn, MutableMapping)
            txn.update({b"a": b"1", b"b": b"2"})
            self.assertEqual((txn.setdefault(b"c"), txn.popitem(), len(txn)), (b"", (b"a", b"1"), 2))
            self.assertEqual((txn.active, len(self.db)), (True, 0))
        with self.assertRaises(ZeroDivisionError), self.db.transaction() as txn:
            txn.clear()
            raise ZeroDivisionError
        with self.db.transaction() as txn:
            txn.clear()
            txn.rollback()
        self.assertFalse(txn.active)
        self.assertEqual(self.db, {b"b": b"2", b"c": b""})
        self.assertEqual(self.db.stats()["snapshots"], 0)

    def test_every_kind_of_read_conflicts_with_a_new_key(self):
        reads = {
            "get": lambda txn: txn.get(b"k"),
            "get_many": lambda txn: txn.get_many([b"k"]),
            "in": lambda txn: b"k" in txn,
            "scan": lambda txn: list(txn.scan(prefix=b"k")),
            "len": len,
            "add": lambda txn: txn.add(b"k"),
        }
        for name, read in reads.items():
            self.db.clear()
            with self.subTest(name), self.assertRaises(beachdb.ConflictError), self.db.transaction() as txn:
                read(txn)
                txn[b"other"] = b""
                self.db[b"k"] = b"1"
            self.assertEqual(self.db, {b"k": b"1"})

    def test_a_write_beyond_what_was_read_does_not_conflict(self):
        self.fill(10)
        with self.db.transaction() as txn:
            self.assertEqual(len(list(txn.scan(limit=2))), 2)
            self.assertNotIn(b"k", txn)
            txn[b"blind"] = b"mine"
            self.db.update({b"000002": b"", b"k\0": b"", b"blind": b"other"})
        self.assertEqual(self.db[b"blind"], b"mine")

    def test_an_ended_transaction_raises_but_its_iterator_continues(self):
        items = self.fill(100)
        for end in beachdb.Transaction.commit, beachdb.Transaction.rollback:
            txn = self.db.transaction()
            scan, view = txn.scan(), txn.keyspace("a")
            end(txn)
            for call in txn.commit, txn.scan, txn.clear, view.count, lambda txn=txn: b"" in txn:
                self.assertRaisesRegex(beachdb.ClosedError, "transaction", call)
            txn.rollback()
            self.assertEqual(list(scan), items)

    def test_a_block_reports_that_the_database_was_closed_before_the_commit(self):
        with self.assertRaises(beachdb.ClosedError), self.db.transaction() as txn:
            txn[b"k"] = b"v"
            scan = txn.scan()
            self.db.close()
        self.assertFalse(txn.active)
        self.assertRaises(beachdb.ClosedError, next, scan)
        self.assertFalse(self.open(self.path))

    def test_a_transaction_has_no_traces(self):
        txn = self.db.transaction()
        for call in txn.explain_scan, txn.change_position, lambda: txn.explain(b"k"):
            self.assertRaisesRegex(beachdb.InvalidArgumentError, "ask the database", call)

    def test_a_forgotten_transaction_is_rolled_back(self):
        self.db.transaction()[b"k"] = b"v"
        self.assertEqual((len(self.db), self.db.stats()["snapshots"]), (0, 0))


class RetryTest(DatabaseTest):
    def increment(self, txn, conflict):
        """Increments a number, and returns it. With `conflict`, another write changes the number meanwhile."""
        number = txn.add(b"n")
        if conflict:
            self.db.add(b"n", 10)
        return number

    def test_attempts_repeat_the_block_until_it_commits(self):
        for attempt in self.db.attempts():
            with attempt as txn:
                self.increment(txn, conflict=attempt.number < 7)
                txn.commit()
        self.assertEqual((attempt.number, self.db[b"n"]), (7, b"61"))
        self.assertRaises(beachdb.InvalidArgumentError, attempt.__enter__)

    def test_transact_returns_the_result_of_the_attempt_that_commits(self):
        conflicts = iter([True, True, False])
        self.assertEqual(self.db.transact(lambda txn: self.increment(txn, next(conflicts))), 21)

    def test_the_last_attempt_raises_the_conflict(self):
        with self.assertRaisesRegex(beachdb.ConflictError, "max_attempts"):
            self.db.transact(lambda txn: self.increment(txn, conflict=True), max_attempts=6)
        self.assertEqual(self.db[b"n"], b"60")
        self.assertRaises(beachdb.InvalidArgumentError, self.db.attempts, max_attempts=0)

    def test_other_exceptions_and_the_conflicts_of_other_writes_are_not_retried(self):
        for error in ZeroDivisionError, beachdb.ConflictError:
            function = mock.Mock(side_effect=error)
            self.assertRaises(error, self.db.transact, function)
            function.assert_called_once()

    def test_a_conflict_that_the_block_catches_is_retried(self):
        def write(txn, conflict):
            number = self.increment(txn, conflict)
            with contextlib.suppress(beachdb.ConflictError):
                txn.commit()
            return number

        for attempt in self.db.attempts():
            with attempt as txn:
                write(txn, conflict=attempt.number < 3)
        self.assertEqual(self.db[b"n"], b"21")
        conflicts = iter([True, False])
        self.assertEqual(self.db.transact(lambda txn: write(txn, next(conflicts))), 32)
        with self.assertRaisesRegex(beachdb.ConflictError, "max_attempts"):
            self.db.transact(lambda txn: write(txn, conflict=True), max_attempts=2)

    def test_only_a_rival_of_a_starved_loop_pauses_and_only_until_that_loop_ends(self):
        def pauses(key):
            with mock.patch.object(Retries, "_waiting", side_effect=TimeoutError), contextlib.suppress(TimeoutError):
                in_threads(lambda: self.db.transact(lambda txn: txn.add(key)))
                return False
            return True

        attempts = self.db.attempts()  # This reference keeps the loop from being finalized after the `break`.
        for attempt in attempts:
            with attempt as txn:
                self.increment(txn, conflict=True)
                self.assertFalse(pauses(b"other"))
                if pauses(b"n"):
                    txn.rollback()
                    break
                txn.commit()
        self.assertGreater(attempt.number, 4)
        self.assertFalse(pauses(b"n"))

    def test_a_generator_function_is_refused(self):
        def write(txn):
            yield txn.put(b"k", b"v")

        async def write_async(txn):
            yield txn.put(b"k", b"v")

        for function in write, write_async, lambda txn: (txn.put(b"early", b""), write(txn))[1]:
            self.assertRaisesRegex(TypeError, "generator", self.db.transact, function)
        self.assertEqual(self.db, {})
        self.db.transact(lambda txn: list(write(txn)))
        self.assertEqual(self.db, {b"k": b"v"})

    def test_an_unused_attempt_is_refused(self):
        with self.assertRaisesRegex(beachdb.InvalidArgumentError, "not used"):
            for _ in self.db.attempts():
                pass

    def test_a_return_after_an_explicit_commit_is_retried(self):
        def run():
            for attempt in self.db.attempts():
                with attempt as txn:
                    number = self.increment(txn, conflict=attempt.number == 1)
                    txn.commit()
                    return number

        self.assertEqual((run(), self.db[b"n"]), (11, b"11"))

    def test_a_block_without_a_commit_raises_whether_or_not_it_would_conflict(self):
        def run(conflict, leave):
            for attempt in self.db.attempts():
                with attempt as txn:
                    txn[b"k"] = b"%d" % self.increment(txn, conflict)
                    if leave:
                        return

        for conflict in False, True:
            for leave in False, True:
                self.assertRaisesRegex(beachdb.InvalidArgumentError, "without a commit", run, conflict, leave)
        self.assertEqual((self.db, self.db.stats()["snapshots"]), ({b"n": b"20"}, 0))

    def test_leaving_the_loop_after_a_conflict_is_reported(self):
        reported = []
        with mock.patch("sys.unraisablehook", lambda details: reported.append(str(details.exc_value))):
            for attempt in self.db.attempts():
                with attempt as txn:
                    self.increment(txn, conflict=True)
                    txn.commit()
                break
        self.assertEqual(len(reported), 1)
        self.assertIn("nothing was written", reported[0])


class AtomicTest(DatabaseTest):
    def test_bad_numbers_are_refused_and_change_nothing(self):
        self.db.update({b"text": b"1 ", b"large": b"%d" % (2**63 - 1)})
        before = dict(self.db)
        for store in self.db, self.db.transaction():
            self.assertRaises(beachdb.InvalidArgumentError, store.add, b"text")
            self.assertRaises(beachdb.InvalidArgumentError, store.add, b"large")
            self.assertRaisesRegex(beachdb.InvalidArgumentError, "delta", store.add, b"k", 2**63)
            self.assertRaisesRegex(TypeError, "delta must be an int", store.add, b"k", 1.5)
            self.assertRaisesRegex(TypeError, "suffix must be bytes", store.append, b"k", "text")
            self.assertEqual(store, before)
        self.assertEqual(self.db.add(b"k", -(2**63)), -(2**63))


class ReadThenWriteTest(DatabaseTest):
    """Runs another write before each line of a method, and checks that the two calls have a serial order."""

    def run_both(self, method, rival, line):
        """Runs `rival` before line number `line` of `method`. Returns the outcome, and whether that line exists."""
        self.db.delete_range()
        self.db.update({b"b": b"1", b"d": b"1"})
        results, lines = {}, itertools.count()

        def run(function):
            try:
                results[function] = function(self.db)
            except KeyError:
                results[function] = KeyError

        def trace(frame, event, argument):
            if event == "line" and next(lines) == line:
                run(rival)
            return trace

        previous = sys.gettrace()
        sys.settrace(trace)
        try:
            run(method)
        finally:
            sys.settrace(previous)
        if not (reached := rival in results):
            run(rival)
        return (results[method], results[rival], dict(self.db)), reached

    def test_every_method_takes_effect_at_one_point(self):
        methods = {
            "clear": lambda db: db.clear(),
            "del": lambda db: db.__delitem__(b"b"),
            "pop": lambda db: db.pop(b"b"),
            "popitem": lambda db: db.popitem(),
            "setdefault": lambda db: db.setdefault(b"c", b"default"),
        }
        rivals = {
            "a batch": lambda db: db.update({b"b": b"2", b"c": b"2", b"e": b"2"}),
            "a batch with a high key": lambda db: db.update({b"c": b"2", b"\xff" * 100: b"2"}),
            "a pop": lambda db: db.pop(b"b"),
        }
        for (name, method), (other, rival) in itertools.product(methods.items(), rivals.items()):
            serial = [self.run_both(method, rival, line)[0] for line in (0, None)]
            for line in itertools.count():
                outcome, reached = self.run_both(method, rival, line)
                self.assertIn(outcome, serial, f"{name}, with {other} before line {line}")
                if not reached:
                    break


class DelTest(DatabaseTest):
    def test_only_one_of_several_threads_deletes_a_key(self):
        space = self.open(self.root / "synced", sync=True)
        keys = [key for key, _ in self.fill(200, space)]

        def delete_all():
            deleted = []
            for key in keys:
                with contextlib.suppress(KeyError):
                    del space[key]
                    deleted.append(key)
            return deleted

        self.assertEqual(sorted(itertools.chain(*in_threads(*[delete_all] * 4))), keys)


class ConcurrencyTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.addCleanup(sys.setswitchinterval, sys.getswitchinterval())
        sys.setswitchinterval(1e-5)

    def test_a_bank_in_four_threads_keeps_its_money(self):
        accounts, journal = self.db.keyspace("accounts"), self.db.keyspace("journal")
        names = [b"ada", b"bob", b"cy"]
        accounts.update({name: b"100" for name in names})

        def transfer(thread):
            for number in range(150):
                payer, payee = random.sample(names, 2)
                for attempt in accounts.attempts(sync=number % 10 == 0):
                    with attempt as txn:
                        amount = min(int(txn[payer]), 30)
                        txn.add(payer, -amount)
                        txn.add(payee, amount)
                        txn.keyspace(journal)[b"%d/%d" % (thread, number)] = b"%s %s %d" % (payer, payee, amount)
                        txn.commit()
                balances = accounts.transact(lambda txn: [int(value) for value in txn.values()])
                self.assertEqual((sum(balances), min(balances) >= 0), (300, True))

        in_threads(*[lambda thread=thread: transfer(thread) for thread in range(4)])
        replayed = dict.fromkeys(names, 100)
        for payer, payee, amount in map(bytes.split, journal.values()):
            replayed[payer] -= int(amount)
            replayed[payee] += int(amount)
        self.assertEqual(len(journal), 600)
        self.assertEqual({name: int(value) for name, value in accounts.items()}, replayed)

    def test_concurrent_adds_and_appends_lose_nothing(self):
        def work():
            return [(self.db.add(b"n"), self.db.append(b"log", b"x")) for _ in range(200)]

        results = [pair for part in in_threads(*[work] * 4) for pair in part]
        for numbers in zip(*results, strict=True):
            self.assertEqual(sorted(numbers), list(range(1, 801)))

    def test_threads_that_share_a_transaction_lose_no_write(self):
        self.fill(200)

        def work(txn):
            for _ in range(100):
                txn.put(b"k%d" % txn.add(b"n"), b"")
                self.assertEqual(len(list(txn.scan(prefix=b"0", limit=20))), 20)
                next(txn.scan())  # The iterator is destroyed while the other threads use the transaction.

        with self.db.transaction() as txn:
            in_threads(*[lambda: work(txn)] * 3)
        self.assertEqual((self.db[b"n"], self.db.count(prefix=b"k")), (b"300", 300))

    def test_a_transaction_and_its_database_can_end_while_they_are_used(self):
        self.fill(500)

        def repeat(call, running):
            call()
            running.wait()
            with self.assertRaises(beachdb.ClosedError):
                while True:
                    call()

        for ending in ["commit", "rollback", "close"] * 4:
            self.db.close()
            self.db = self.open(self.path)
            txn, running = self.db.transaction(), threading.Barrier(4, timeout=TIMEOUT_SECONDS)
            calls = [lambda txn=txn: list(txn.scan()), lambda txn=txn: txn.add(b"n"), lambda txn=txn: b"k" in txn]
            end = self.db.close if ending == "close" else getattr(txn, ending)
            in_threads(
                *[lambda call=call, running=running: repeat(call, running) for call in calls],
                lambda end=end, running=running: (running.wait(), end()),
            )
