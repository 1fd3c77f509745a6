"""Tests the parts of keyspaces and of open ranges that the models do not cover."""

import itertools
import shelve

import beachdb
from support import DatabaseTest


class KeyspaceTest(DatabaseTest):
    def test_keys_are_stored_like_those_of_a_sublevel(self):
        orders = self.db.keyspace("orders")
        year = orders.keyspace("2025")
        orders[b""] = year[b"1"] = b"v"
        self.assertEqual(list(self.db), [b"!orders!", b"!orders!!2025!1"])
        self.assertEqual((list(orders), list(year.values())), ([b"", b"!2025!1"], [b"v"]))
        self.assertEqual((self.db.prefix, year.prefix), (b"", b"!orders!!2025!"))
        self.assertEqual(year.explain(b"1")["answer"], "value")
        self.assertEqual(year.explain_scan()["records"], 1)

    def test_bad_names_and_foreign_keyspaces_are_refused(self):
        foreign = self.open(self.root / "other").keyspace("a")
        for handle in self.db, self.db.batch(), self.db.snapshot(), self.db.transaction():
            for name in "a b", "a!b", "é", "\ud800":
                self.assertRaises(beachdb.InvalidArgumentError, handle.keyspace, name)
            self.assertRaisesRegex(TypeError, "str", handle.keyspace, b"a")
            if handle is not self.db:
                self.assertRaisesRegex(beachdb.InvalidArgumentError, "another database", handle.keyspace, foreign)

    def test_the_error_for_a_bad_name_shows_the_name(self):
        self.assertRaisesRegex(beachdb.InvalidArgumentError, "'my users'.*0x20", self.db.keyspace, "my users")
        self.assertRaisesRegex(beachdb.InvalidArgumentError, r"'n{60}'\.\.\.: .*shorter", self.db.keyspace, "n" * 70000)

    def test_clear_writes_one_record_and_spares_the_neighbours(self):
        outside = {b"!a": b"", b'!a"': b"", b"!a#!k": b""}
        self.db.update(outside)
        keyspace = self.db.keyspace("a")
        self.fill(100, keyspace)
        keyspace.keyspace("nested").update({b"": b"", b"\xff": b""})
        self.db.set_change_retention(1 << 20)
        feed = self.db.changes(timeout=0)
        keyspace.clear()
        self.assertEqual([batch.changes for batch in feed], [[beachdb.DeleteRange(b"!a!", b'!a"')]])
        self.assertEqual(self.db, outside)

    def test_clearing_the_database_writes_one_short_record(self):
        self.fill(10)
        self.db.set_change_retention(1 << 20)
        feed = self.db.changes(timeout=0)
        self.db.clear()
        self.assertEqual([batch.changes for batch in feed], [[beachdb.DeleteRange(b"\0", b"\xff" * 32)]])

    def test_each_keyspace_has_its_own_estimate(self):
        small, large = self.db.keyspace("small"), self.db.keyspace("large")
        self.fill(3000, small)
        self.fill(15_000, large)
        self.db.compact()
        self.assertAlmostEqual(small.estimate().keys, 3000, delta=1000)
        self.assertAlmostEqual(large.estimate(b"005").keys, 10_000, delta=1000)
        self.assertEqual(large.estimate(stop=b""), (0, 0))

    def test_batches_snapshots_and_transactions_span_keyspaces(self):
        users, archive = self.db.keyspace("users"), self.db.keyspace("archive")
        users[b"ada"] = b"1"
        with users.snapshot() as snapshot:
            with users.batch() as batch:
                batch.require_unchanged(b"ada", snapshot)
                del batch[b"ada"]
                batch.keyspace(archive).require(b"ada", None)
                batch.keyspace(archive)[b"ada"] = b"1"
            with archive.transaction() as txn:
                txn.keyspace(self.db)[b"ada"] = txn.keyspace("old")[b"ada"] = txn.pop(b"ada")
            archived = snapshot.keyspace(archive)
            self.assertEqual((snapshot, archived), ({b"ada": b"1"}, {}))
        self.assertRaises(beachdb.ClosedError, len, archived)
        self.assertEqual(self.db, {b"!archive!!old!ada": b"1", b"ada": b"1"})

    def test_a_shelf_works_over_a_keyspace(self):
        with shelve.Shelf(self.db.keyspace("shelf")) as shelf:
            shelf["conch"] = 1
        self.assertEqual(list(self.db), [b"!shelf!conch"])


class NestedBlockTest(DatabaseTest):
    """Tests inner blocks on a keyspace of an object, and on the object itself."""

    INNER = (lambda outer: outer.keyspace("j"), lambda outer: outer)

    def test_only_the_outermost_block_commits(self):
        for begin, inner in itertools.product((self.db.batch, self.db.transaction), self.INNER):
            self.db.clear()
            with begin() as outer:
                with inner(outer) as view:
                    view[b"a"] = b""
                self.assertEqual(self.db, {})
                outer[b"b"] = b""
            self.assertEqual(len(self.db), 2)

    def test_only_the_outermost_block_discards_the_writes(self):
        for begin, inner in itertools.product((self.db.batch, self.db.transaction), self.INNER):
            self.db.clear()
            with self.assertRaises(ZeroDivisionError), begin() as outer:
                with inner(outer) as view:
                    view[b"a"] = b""
                raise ZeroDivisionError
            self.assertEqual(self.db, {})
            with begin() as outer:
                outer[b"b"] = b""
                with self.assertRaises(ZeroDivisionError), inner(outer):
                    raise ZeroDivisionError
            self.assertEqual(self.db, {b"b": b""})

    def test_only_the_outermost_block_closes_a_snapshot(self):
        for inner in self.INNER:
            with self.db.snapshot() as snapshot:
                with inner(snapshot):
                    pass
                self.assertEqual(snapshot, {})
            self.assertRaises(beachdb.ClosedError, len, snapshot)

    def test_an_inner_block_does_not_commit_an_attempt(self):
        def write(txn):
            for inner in self.INNER:
                with inner(txn) as view:
                    view[b"a"] = b""
            self.assertEqual(self.db, {})

        for attempt in self.db.attempts():
            with attempt as txn:
                write(txn)
                txn.rollback()
        self.db.transact(write)
        self.assertEqual(list(self.db), [b"!j!a", b"a"])

    def test_a_block_on_a_keyspace_is_refused_if_no_outer_block_would_commit(self):
        for begin in self.db.batch, self.db.transaction:
            with self.assertRaisesRegex(beachdb.InvalidArgumentError, "does not commit"), begin().keyspace("j"):
                pass


class OpenRangeTest(DatabaseTest):
    def test_a_range_without_an_end_includes_the_largest_possible_key(self):
        largest = b"\xff" * 65536
        for bounds in {"start": b"b"}, {"prefix": b"\xff"}, {"start": largest}:
            self.db.update({b"a": b"", largest: b""})
            self.db.delete_range(**bounds)
            self.db.flush()
            self.assertEqual(list(self.db), [b"a"])

    def test_reversed_bounds_are_refused(self):
        self.assertRaisesRegex(beachdb.InvalidArgumentError, "start must be less", self.db.delete_range, b"b", b"a")
