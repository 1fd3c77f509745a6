"""Wraps each compared package in the same interface.

Each method runs a whole workload with the package's fastest ordinary calls, so that the wrapper adds no cost per
operation. With `sync`, every commit waits for the disk. Without it, a commit survives a crash of the process. Every
package that has a cache gets the same size, and the LSM trees get Bloom filters and their default compression.
"""

import sqlite3
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from importlib import import_module  # The peers are not installed where mypy runs.
from itertools import islice
from pathlib import Path

import beachdb

CACHE_BYTES = 256 << 20
Records = Sequence[tuple[bytes, bytes]]
Keys = Sequence[bytes]


class Store(ABC):
    """An open database. The methods that read return the number of records that they found."""

    lookup: Callable[[bytes], bytes | None]

    @abstractmethod
    def __init__(self, path: Path, sync: bool) -> None: ...

    @abstractmethod
    def put_each(self, records: Records) -> None:
        """Commits each record separately."""

    @abstractmethod
    def put_batch(self, records: Records) -> None:
        """Commits all records atomically."""

    @abstractmethod
    def prepare_reads(self) -> None:
        """Moves the written data to its final place."""

    @abstractmethod
    def scan(self, start: bytes, limit: int) -> Iterable[object]:
        """Returns up to `limit` (key, value) pairs from `start` on."""

    @abstractmethod
    def close(self) -> None: ...

    def get_each(self, keys: Keys) -> int:
        lookup, found = self.lookup, 0
        for key in keys:
            found += lookup(key) is not None
        return found

    def get_many(self, keys: Keys) -> int:
        return self.get_each(keys)


class BeachDb(Store):
    def __init__(self, path: Path, sync: bool) -> None:
        self.db = beachdb.open(path, sync=sync, memory_budget=CACHE_BYTES)
        self.lookup = self.db.get

    def put_each(self, records: Records) -> None:
        db = self.db
        for key, value in records:
            db[key] = value

    def put_batch(self, records: Records) -> None:
        self.db.update(records)

    def prepare_reads(self) -> None:
        self.db.compact()

    def get_many(self, keys: Keys) -> int:
        return len(keys) - self.db.get_many(keys).count(None)

    def scan(self, start: bytes, limit: int) -> Iterable[object]:
        return self.db.scan(start, limit=limit)

    def close(self) -> None:
        self.db.close()


class RocksDict(Store):
    def __init__(self, path: Path, sync: bool) -> None:
        self.module = import_module("rocksdict")
        tables = self.module.BlockBasedOptions()
        tables.set_block_cache(self.module.Cache(CACHE_BYTES))
        tables.set_bloom_filter(10, False)
        options = self.module.Options(raw_mode=True)
        options.set_block_based_table_factory(tables)
        self.db = self.module.Rdict(str(path), options)
        self.write_options = self.module.WriteOptions()
        self.write_options.sync = sync
        self.db.set_write_options(self.write_options)
        self.lookup = self.db.get

    def put_each(self, records: Records) -> None:
        db = self.db
        for key, value in records:
            db[key] = value

    def put_batch(self, records: Records) -> None:
        batch = self.module.WriteBatch(raw_mode=True)
        put = batch.put
        for key, value in records:
            put(key, value)
        self.db.write(batch, self.write_options)

    def prepare_reads(self) -> None:
        self.db.compact_range(None, None)

    def get_many(self, keys: Keys) -> int:
        values: list[bytes | None] = self.db.get(keys)
        return len(keys) - values.count(None)

    def scan(self, start: bytes, limit: int) -> Iterable[object]:
        return islice(self.db.items(from_key=start), limit)

    def close(self) -> None:
        self.db.close()


class Plyvel(Store):
    def __init__(self, path: Path, sync: bool) -> None:
        self.db = import_module("plyvel").DB(
            str(path),
            create_if_missing=True,
            lru_cache_size=CACHE_BYTES,
            bloom_filter_bits=10,
            write_buffer_size=16 << 20,
        )
        self.sync = sync
        self.lookup = self.db.get

    def put_each(self, records: Records) -> None:
        put, sync = self.db.put, self.sync
        for key, value in records:
            put(key, value, sync=sync)

    def put_batch(self, records: Records) -> None:
        with self.db.write_batch(sync=self.sync) as batch:
            put = batch.put
            for key, value in records:
                put(key, value)

    def prepare_reads(self) -> None:
        self.db.compact_range(start=b"\x00", stop=b"\xff")

    def scan(self, start: bytes, limit: int) -> Iterable[object]:
        return islice(self.db.iterator(start=start), limit)

    def close(self) -> None:
        self.db.close()


class Lmdb(Store):
    def __init__(self, path: Path, sync: bool) -> None:
        self.db = import_module("lmdb").open(str(path), map_size=64 << 30, sync=sync, metasync=sync)

    def put_each(self, records: Records) -> None:
        begin = self.db.begin
        for key, value in records:
            with begin(write=True) as transaction:
                transaction.put(key, value)

    def put_batch(self, records: Records) -> None:
        with self.db.begin(write=True) as transaction:
            transaction.cursor().putmulti(records)

    def prepare_reads(self) -> None:
        self.reading = self.db.begin()  # All reads share one transaction, which is LMDB's best case.
        self.lookup = self.reading.get

    def scan(self, start: bytes, limit: int) -> Iterable[object]:
        cursor = self.reading.cursor()
        return islice(cursor, limit) if cursor.set_range(start) else ()

    def close(self) -> None:
        self.db.close()


class Sqlite(Store):
    PUT = "INSERT OR REPLACE INTO records VALUES (?, ?)"

    def __init__(self, path: Path, sync: bool) -> None:
        path.mkdir()
        self.db = sqlite3.connect(path / "db", isolation_level=None)
        self.db.executescript(f"""
            PRAGMA locking_mode = EXCLUSIVE;
            PRAGMA journal_mode = WAL;
            PRAGMA synchronous = {"FULL" if sync else "OFF"};
            PRAGMA cache_size = -{CACHE_BYTES >> 10};
            CREATE TABLE records (key BLOB PRIMARY KEY, value BLOB) WITHOUT ROWID;
        """)

    def put_each(self, records: Records) -> None:
        self.db.executemany(self.PUT, records)  # Outside a transaction, each row is a commit.

    def put_batch(self, records: Records) -> None:
        self.db.execute("BEGIN")
        self.db.executemany(self.PUT, records)
        self.db.execute("COMMIT")

    def prepare_reads(self) -> None:
        self.db.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()
        self.db.execute("BEGIN")

    def get_each(self, keys: Keys) -> int:
        execute, found = self.db.cursor().execute, 0
        for key in keys:
            found += execute("SELECT value FROM records WHERE key = ?", (key,)).fetchone() is not None
        return found

    def scan(self, start: bytes, limit: int) -> Iterable[object]:
        return self.db.execute("SELECT key, value FROM records WHERE key >= ? ORDER BY key LIMIT ?", (start, limit))

    def close(self) -> None:
        self.db.close()


STORES: dict[str, Callable[[Path, bool], Store]] = {
    "beachdb": BeachDb,
    "rocksdict": RocksDict,
    "plyvel": Plyvel,
    "lmdb": Lmdb,
    "sqlite3": Sqlite,
}
