"""Tests the parts of the API that the random model does not cover."""

import errno
import importlib.metadata
import os
import pickle
import shelve
import time
from collections.abc import Iterator, Mapping, MutableMapping
from datetime import UTC, datetime, timedelta

import beachdb
from support import DatabaseTest


class MappingTest(DatabaseTest):
    def test_a_database_is_a_mutable_mapping_and_a_snapshot_is_read_only(self):
        self.assertIsInstance(self.db, MutableMapping)
        self.assertIsInstance(self.db.snapshot(), Mapping)
        self.assertNotIsInstance(self.db.snapshot(), MutableMapping)
        self.assertIsInstance(self.db.scan(), Iterator)

    def test_views_show_later_writes_and_support_set_operations(self):
        keys, values, items = self.db.keys(), self.db.values(), self.db.items()
        self.db.update({b"b": b"2", b"a": b""})
        self.assertEqual(keys & {b"a", b"z"}, {b"a"})
        self.assertIn(b"", values)
        self.assertNotIn(b"a", values)
        self.assertIn((b"b", b"2"), items)
        self.assertEqual(list(reversed(items)), [(b"b", b"2"), (b"a", b"")])
        self.assertEqual(list(reversed(values)), [b"2", b""])
        self.assertEqual(self.db, {b"a": b"", b"b": b"2"})

    def test_a_key_that_cannot_exist_is_not_contained(self):
        for reader in self.db, self.db.snapshot(), self.db.transaction():
            self.assertNotIn(b"", reader)
            self.assertNotIn(b"k" * 70_000, reader)

    def test_a_shelf_works_over_a_writable_and_over_a_read_only_database(self):
        with shelve.Shelf(self.db) as shelf:
            shelf["conch"] = {"count": 1}
        reader = self.open(self.path, read_only=True)
        with shelve.Shelf(reader) as shelf:
            self.assertEqual(shelf["conch"], {"count": 1})
        self.assertRaises(beachdb.ClosedError, reader.sync)

    def test_a_key_can_be_inspected_and_deleted_without_reading_its_large_value(self):
        self.db.put(b"video", os.urandom(4 << 20), expires_at=7_000_000_000)
        self.db.close()
        table = max(self.path.glob("*.sst"), key=lambda path: path.stat().st_size)
        data = bytearray(table.read_bytes())
        data[len(data) // 2] ^= 1
        table.write_bytes(data)
        db = self.open(self.path)
        self.assertRaises(beachdb.CorruptionError, db.get, b"video")
        for store in db.transaction(), db:
            self.assertIn(b"video", store)
            self.assertEqual(store.expires_at(b"video"), 7_000_000_000)
            del store[b"video"]
            self.assertNotIn(b"video", store)

    def test_a_failed_update_writes_nothing(self):
        with self.assertRaises(TypeError):
            self.db.update([(b"a", b"1"), (b"b", 2)])
        self.assertFalse(self.db)

    def test_a_scan_spans_many_buffers_and_ignores_later_writes(self):
        items = [(b"%05d" % i, b"x" * (200_000 if i % 1000 == 7 else i % 50)) for i in range(10_000)]
        self.db.update(items)
        forward, backward = self.db.scan(), self.db.scan(reverse=True)
        self.db.clear()
        self.assertTrue(list(forward) == items)
        self.assertTrue(list(backward) == items[::-1])
        self.assertEqual(list(forward), [])

    def test_reads_that_need_the_disk_return_the_value(self):
        large = os.urandom(1 << 20)
        self.db.update({b"small": b"1", b"large": large})
        self.db.close()
        for options in {}, {"direct_reads": True}:
            with beachdb.open(self.path, **options) as db:
                self.assertTrue(db[b"large"] == large)
                self.assertEqual(db[b"small"], b"1")


class WriteTest(DatabaseTest):
    def test_each_kind_of_write_syncs_as_requested(self):
        writes = {
            "put": lambda db, **sync: db.put(b"k", b"v", **sync),
            "put with a TTL": lambda db, **sync: db.put(b"k", b"v", ttl=99, **sync),
            "delete": lambda db, **sync: db.delete(b"k", **sync),
            "delete_range": lambda db, **sync: db.delete_range(b"a", b"b", **sync),
            "add": lambda db, **sync: db.add(b"n", **sync),
            "append in a keyspace": lambda db, **sync: db.keyspace("a").append(b"k", b"v", **sync),
            "transact": lambda db, **sync: db.transact(lambda txn: txn.put(b"k", b"v"), **sync),
            "compare_and_set": lambda db, **sync: db.compare_and_set(b"none", None, None, **sync),
        }

        def syncs(db, write, **sync):
            before = db.stats()["wal_syncs"]
            write(db, **sync)
            return db.stats()["wal_syncs"] > before

        with beachdb.open(self.root / "default") as durable:
            for name, write in writes.items():
                with self.subTest(name):
                    self.assertTrue(syncs(durable, write))
                    self.assertFalse(syncs(durable, write, sync=False))
                    self.assertFalse(syncs(self.db, write))
                    self.assertTrue(syncs(self.db, write, sync=True))
            self.assertTrue(syncs(durable, lambda db: db.__setitem__(b"k", b"v")))
            self.assertTrue(syncs(durable, lambda db: db.update({b"k": b"v"})))
        self.db[b"k"] = b"v"
        self.assertTrue(syncs(self.db, beachdb.Database.sync))

    def test_an_exception_discards_the_batch(self):
        with self.assertRaises(ZeroDivisionError), self.db.batch() as batch:
            batch[b"a"] = b"1"
            raise ZeroDivisionError
        self.assertEqual((len(batch), len(self.db)), (0, 0))

    def test_expiry_times_can_be_numbers_or_datetime_objects(self):
        for ttl in 3600, 3600.0, timedelta(hours=1):
            before = time.time()
            self.db.put(b"k", b"v", ttl=ttl)
            self.assertTrue(before + 3599.999 <= self.db.expires_at(b"k") <= time.time() + 3600.001)
        moment = datetime(2200, 1, 2, 3, 4, 5, 678000, UTC)
        self.db.put(b"k", b"v", expires_at=moment)
        self.assertEqual(self.db.expires_at(b"k"), moment.timestamp())
        self.db.put(b"k", b"v", expires_at=0)
        self.assertRaises(KeyError, self.db.expires_at, b"k")

    def test_invalid_expiry_times_are_rejected(self):
        for value in -1, float("nan"), float("inf"), 10**400:
            self.assertRaises(beachdb.InvalidArgumentError, self.db.put, b"k", b"v", ttl=value)
            self.assertRaises(beachdb.InvalidArgumentError, self.db.put, b"k", b"v", expires_at=value)
        self.assertRaises(beachdb.InvalidArgumentError, self.db.put, b"k", b"v", ttl=0)
        self.assertRaises(beachdb.InvalidArgumentError, self.db.put, b"k", b"v", ttl=1, expires_at=1)
        self.assertRaisesRegex(TypeError, "ttl must be", self.db.put, b"k", b"v", ttl="1")
        self.assertFalse(self.db)

    def test_a_transaction_conflicts_with_a_later_write_of_the_same_value(self):
        self.db[b"k"] = b"1"
        with self.db.snapshot() as snapshot:
            with self.db.batch() as batch:
                batch.require_unchanged(b"k", snapshot)
                batch[b"k"] = b"1"
            with self.assertRaises(beachdb.ConflictError), self.db.batch() as batch:
                batch.require_unchanged(b"k", snapshot)
                batch[b"k"] = b"2"
        self.assertEqual(self.db[b"k"], b"1")


class OpenTest(DatabaseTest):
    def test_a_second_writer_is_refused_but_a_reader_is_not(self):
        self.db[b"k"] = b"v"
        self.assertRaises(beachdb.BusyError, beachdb.open, self.path)
        reader = self.open(self.path, read_only=True)
        self.assertEqual(reader, {b"k": b"v"})
        self.assertRaises(beachdb.InvalidArgumentError, reader.put, b"k", b"w")

    def test_options_reach_the_engine_and_errors_name_them(self):
        other = self.root / "other"
        for error, options in [
            (beachdb.InvalidArgumentError, {"memory_budget": 1}),
            (beachdb.InvalidArgumentError, {"memory_budget": -1}),
            (beachdb.InvalidArgumentError, {"compaction_threads": 2**40}),
            (beachdb.InvalidArgumentError, {"compression": "gzip"}),
            (beachdb.InvalidArgumentError, {"create_if_missing": False}),
            (TypeError, {"block_size": "4k"}),
            (TypeError, {"memory_budge": 1}),
        ]:
            self.assertRaisesRegex(error, next(iter(options)), beachdb.open, other, **options)
        self.assertEqual(self.open(other, memory_budget=8 << 20, compression="zstd").stats()["memory_budget"], 8 << 20)

    def test_a_storage_error_has_the_number_of_the_failed_system_call(self):
        loop = self.root / "a: Permission denied"
        loop.symlink_to(loop)
        with self.assertRaises(beachdb.StorageError) as raised:
            beachdb.open(loop / "db")
        for error in raised.exception, pickle.loads(pickle.dumps(raised.exception)):
            self.assertEqual(error.errno, errno.ELOOP)
        self.assertEqual(beachdb.StorageError(f"open: {os.strerror(errno.ENFILE)} (raise it)").errno, errno.ENFILE)
        self.assertEqual(beachdb.StorageError("a short read").errno, errno.EIO)
        self.assertEqual(beachdb.NoSpaceError("the reserve is in use").errno, errno.ENOSPC)

    def test_the_version_is_that_of_the_installed_package(self):
        self.assertEqual(beachdb.__version__, importlib.metadata.version("beachdb"))

    def test_a_path_need_not_be_text(self):
        path = os.fsencode(self.root) + b"/\xff"
        self.open(path)
        self.assertTrue(os.path.isdir(path))
        self.assertRaises(beachdb.BusyError, beachdb.open, os.fsdecode(path))
        self.assertRaisesRegex(ValueError, "null byte", beachdb.open, path + b"\0x")

    def test_corruption_raises_an_error_instead_of_ending_the_scan(self):
        self.fill(5000)
        self.db.close()
        [table] = self.path.glob("*.sst")
        data = bytearray(table.read_bytes())
        data[len(data) // 2] ^= 1
        table.write_bytes(data)
        db = self.open(self.path)
        keys = [b"%06d" % i for i in range(5000)]
        self.assertRaises(beachdb.CorruptionError, lambda: [key for key in db])
        self.assertRaises(beachdb.CorruptionError, lambda: [db[key] for key in keys])
        self.assertRaises(beachdb.CorruptionError, db.get_many, keys)
        self.assertRaises(beachdb.CorruptionError, len, db)
        self.assertIn(table.name, db.verify()[0])

    def test_databases_in_memory_are_separate_and_create_no_files(self):
        output = self.run_program("""
            import beachdb, os
            before = os.listdir()
            with beachdb.open_in_memory() as one, beachdb.open_in_memory() as two:
                one[b"k"] = b"v"
                one.flush()
                print(dict(one), dict(two), os.listdir() == before)
        """)
        self.assertEqual(output, "{b'k': b'v'} {} True\n")


class MaintenanceTest(DatabaseTest):
    def test_backups_are_listed_verified_restored_and_pruned(self):
        repository = self.root / "backups"
        self.db[b"k"] = b"1"
        first = self.db.backup(repository)
        self.db[b"k"] = b"2"
        second = self.db.backup(repository)
        self.assertEqual(beachdb.list_backups(repository), ([first, second], []))
        self.assertLess(abs(datetime.now(UTC) - first.created), timedelta(hours=1))
        self.assertEqual(beachdb.verify_backups(repository), [])
        beachdb.restore_backup(repository, self.root / "old", backup_id=first.id)
        self.assertEqual(beachdb.prune_backups(repository, keep=1), [first.id])
        beachdb.restore_backup(repository, self.root / "new")
        self.assertEqual(self.open(self.root / "old"), {b"k": b"1"})
        self.assertEqual(self.open(self.root / "new"), {b"k": b"2"})
        self.assertRaises(beachdb.InvalidArgumentError, beachdb.restore_backup, repository, self.path)

    def test_a_checkpoint_is_independent(self):
        self.db[b"k"] = b"1"
        self.db.checkpoint(self.root / "copy")
        self.db[b"k"] = b"2"
        self.assertEqual(self.open(self.root / "copy"), {b"k": b"1"})

    def test_reports_are_dictionaries_that_print_as_text(self):
        self.fill(10)
        snapshot = self.db.snapshot()
        self.db.delete(b"000003")
        self.assertEqual(self.db.explain(b"000003")["answer"], "deletion")
        self.assertEqual(snapshot.explain(b"000003")["answer"], "value")
        self.assertIn("memtable", str(self.db.explain(b"\xff")))
        self.assertEqual(self.db.explain_scan(stop=b"000005")["records"], 4)
        self.assertEqual(snapshot.explain_scan(reverse=True, limit=2)["records"], 2)
        self.assertEqual(self.db.stats()["puts"], 11)

    def test_statistics_include_the_value_tables(self):
        self.db[b"photo"] = os.urandom(4 << 20)
        self.db.flush()
        stats = self.db.stats()
        self.assertGreaterEqual(stats["values"]["live_bytes"], 4 << 20)
        self.assertIn("value tables: 1 of", str(stats))

    def test_estimates_follow_the_bounds(self):
        self.fill(20_000)
        self.db.compact()
        for bounds in {}, {"start": b"005"}, {"prefix": b"01"}, {"prefix": b"01", "stop": b"015"}, {"prefix": b"\xff"}:
            with self.subTest(bounds):
                self.assertAlmostEqual(self.db.estimate(**bounds).keys, self.db.count(**bounds), delta=1000)
        self.assertGreater(self.db.estimate().bytes, self.db.estimate(b"01").bytes)
        self.assertEqual(self.db.estimate(stop=b""), (0, 0))
        self.assertEqual(self.db.estimate(b"b", b"a"), (0, 0))
