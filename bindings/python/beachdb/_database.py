"""Defines the class Database, which adds writes and maintenance to Reader."""

import json
import math
from collections.abc import Iterable, Mapping, MutableMapping
from typing import Self, TypeVar, overload

from . import _native
from ._arguments import (
    BytesLike,
    Duration,
    PathLike,
    Time,
    encode_path,
    expiry_ms,
    prefix_stop,
    seconds,
    to_bytes,
    unsigned,
)
from ._backups import Backup, parse_backup
from ._batch import Batch
from ._changes import ChangeFeed
from ._errors import ConflictError, InvalidArgumentError
from ._reader import Reader, Snapshot
from ._reports import Estimate, Report

_Default = TypeVar("_Default")
_NO_DEFAULT = object()


class Database(Reader, MutableMapping[bytes, bytes]):
    """An open database, which is a mutable mapping from bytes to bytes. Create one with `open`.

    A database is thread-safe, and is a context manager. Keys have 1 byte to 64 KiB, and values have up to 1 GiB.

    A write with `sync=True` survives a power failure. A write with `sync=False` survives a crash of the process,
    and is much faster. If `sync` is None or the method has no such parameter, the setting of `open` applies.
    """

    def __init__(self, connection: _native.Connection, name: str, sync: bool, read_only: bool = False) -> None:
        super().__init__(connection.reader())
        self._connection = connection
        self._name = name
        self._sync = sync
        self._read_only = read_only

    def __repr__(self) -> str:
        return f"<beachdb.Database {self._name}{', closed' if self.closed else ''}>"

    # ---- writes ----

    def __setitem__(self, key: BytesLike, value: BytesLike) -> None:
        self._connection.put(key, value, 0, self._sync)

    def put(
        self,
        key: BytesLike,
        value: BytesLike,
        *,
        ttl: Duration | None = None,
        expires_at: Time | None = None,
        sync: bool | None = None,
    ) -> None:
        """Sets `key` to `value`. The key expires after `ttl` or at `expires_at`, if one of them is given."""
        expiry = 0 if ttl is None and expires_at is None else expiry_ms(ttl, expires_at)
        self._connection.put(key, value, expiry, self._sync if sync is None else bool(sync))

    def __delitem__(self, key: BytesLike) -> None:
        self.expires_at(key)  # raises KeyError for a missing key, and does not read a large value
        self.delete(key)

    def delete(self, key: BytesLike, *, sync: bool | None = None) -> None:
        """Deletes `key` if it exists. This is faster than `del`, which must first look for the key."""
        self._connection.delete(key, self._sync if sync is None else bool(sync))

    def delete_range(self, start: BytesLike, stop: BytesLike, *, sync: bool | None = None) -> None:
        """Deletes the keys from `start` (inclusive) to `stop` (exclusive) with one record, however many there are."""
        with self.batch(sync=sync) as batch:
            batch.delete_range(start, stop)

    def batch(self, *, sync: bool | None = None) -> Batch:
        """Returns an empty batch of atomic writes to this database."""
        return Batch(self._connection, self._sync if sync is None else bool(sync))

    def compare_and_set(
        self,
        key: BytesLike,
        expected: BytesLike | None,
        value: BytesLike | None,
        *,
        ttl: Duration | None = None,
        expires_at: Time | None = None,
        sync: bool | None = None,
    ) -> bool:
        """Atomically sets `key` to `value` if its value is `expected`, and returns whether it did.

        None stands for a missing key, so `expected=None` creates the key and `value=None` deletes it.
        """
        try:
            with self.batch(sync=sync) as batch:
                batch.require(key, expected)
                if value is None:
                    batch.delete(key)
                else:
                    batch.put(key, value, ttl=ttl, expires_at=expires_at)
        except ConflictError:
            return False
        return True

    # ---- the methods of MutableMapping, made atomic ----

    def update(  # type: ignore[override]  # keyword arguments cannot be bytes
        self, items: Mapping[bytes, BytesLike] | Iterable[tuple[BytesLike, BytesLike]] = (), /
    ) -> None:
        """Writes a mapping or a sequence of (key, value) pairs as one atomic batch."""
        batch = _native.Batch()
        put = batch.put
        for key, value in items.items() if isinstance(items, Mapping) else items:
            put(key, value, 0)
        batch.commit(self._connection, self._sync)

    def setdefault(self, key: BytesLike, default: BytesLike = b"", /) -> bytes:
        """Atomically sets `key` to `default` if it does not exist, and returns the value of the key."""
        new = to_bytes("default", default)
        while (value := self.get(key)) is None:
            if self.compare_and_set(key, None, new):
                return new
        return value

    @overload
    def pop(self, key: BytesLike) -> bytes: ...
    @overload
    def pop(self, key: BytesLike, default: bytes | _Default) -> bytes | _Default: ...
    def pop(self, key: BytesLike, default: object = _NO_DEFAULT) -> object:
        """Atomically deletes `key` and returns its value. For a missing key, returns `default` or raises KeyError."""
        while (value := self.get(key)) is not None:
            if self.compare_and_set(key, value, None):
                return value
        if default is _NO_DEFAULT:
            raise KeyError(key)
        return default

    def popitem(self) -> tuple[bytes, bytes]:
        """Deletes the smallest key, and returns it with its value. Concurrent calls never return the same record."""
        while item := next(self.scan(limit=1), None):
            if self.compare_and_set(item[0], item[1], None):
                return item
        raise KeyError("the database is empty")

    def clear(self) -> None:
        """Deletes all existing keys in one atomic write."""
        with self.snapshot() as snapshot, self.batch() as batch:
            first = next(iter(snapshot), None)
            last = next(reversed(snapshot), None)
            if first is not None and last is not None:
                if first < last:
                    batch.delete_range(first, last)
                batch.delete(last)

    # ---- snapshots, estimates and changes ----

    def snapshot(self) -> Snapshot:
        """Returns a read-only mapping of the current state, which later writes do not change."""
        return Snapshot(self._reader.snapshot())

    def estimate(
        self, start: BytesLike | None = None, stop: BytesLike | None = None, *, prefix: BytesLike | None = None
    ) -> Estimate:
        """Returns the approximate size and number of keys of a range, without scanning it.

        Overwritten, deleted and expired values may count until a compaction removes them.
        """
        lower = b"" if start is None else to_bytes("start", start)
        upper = None if stop is None else to_bytes("stop", stop)
        if prefix is not None:
            prefix = to_bytes("prefix", prefix)
            lower = max(lower, prefix)
            upper = min((bound for bound in (upper, prefix_stop(prefix)) if bound is not None), default=None)
        if upper is not None and upper <= lower:
            return Estimate(0, 0)
        return Estimate(*self._connection.estimate(lower, upper))

    def set_change_retention(self, size: int) -> None:
        """Turns the change feed on, and keeps up to `size` bytes of flushed log files for it.

        The setting is stored in the database. Choose several times `write_buffer`. A size of 0 turns the feed off.
        """
        _native.set_change_retention(self._connection, unsigned("size", size))

    def oldest_change_position(self) -> str:
        """Returns the oldest position from which `changes` can start."""
        return _native.oldest_change_position(self._connection)

    def changes(self, after: str | None = None, *, timeout: Duration | None = None) -> ChangeFeed:
        """Returns an iterator over the batches that are committed after the position `after`, or from now on.

        The iterator waits for new batches, and stops if none arrives within `timeout`. It never skips a change, and
        raises NotRetainedError if the database no longer has the next one. Positions stay valid after a restart.
        """
        wait = math.inf if timeout is None else seconds("timeout", timeout)
        if not wait >= 0:
            raise InvalidArgumentError(f"timeout is {timeout!r}: it must be at least 0, or None to wait forever")
        if after is None:
            after = self.change_position()
        elif not isinstance(after, str):
            raise TypeError(f"after must be a position, which is a str, not {type(after).__name__}")
        return ChangeFeed(_native.new_feed(self._connection, after.encode()), wait)

    def change_feed_stats(self) -> Report:
        """Returns the retention limit of the change feed, and the amount of data that it retains."""
        return Report._parse(_native.change_feed_stats(self._connection))

    # ---- maintenance ----

    def stats(self) -> Report:
        """Returns the statistics of the levels, the cache, and the work done since the database was opened.

        Large values are stored in value tables, which are not part of the levels. The field "values" describes them.
        """
        report = Report._parse(self._connection.stats())
        report._include("values", Report._parse(self._connection.value_stats()))
        return report

    def sync(self) -> None:
        """Makes all earlier writes survive a power failure. A read-only database has no writes, so it does nothing."""
        if not self._read_only or self.closed:
            self._connection.sync()

    def flush(self) -> None:
        """Writes the memtables to table files."""
        self._connection.flush()

    def compact(self, first: BytesLike | None = None, last: BytesLike | None = None) -> None:
        """Compacts the keys from `first` to `last` (both inclusive), which frees the space of deleted values."""
        self._connection.compact(first, last)

    def verify(self) -> list[str]:
        """Reads and checks every file, and returns one message for each problem that it finds."""
        return self._connection.verify()

    def checkpoint(self, path: PathLike) -> None:
        """Creates an independent copy in the directory `path`, using hard links on the same file system."""
        self._connection.checkpoint(encode_path(path))

    def backup(self, repository: PathLike) -> Backup:
        """Adds an incremental backup to the directory `repository`. Reads and writes may continue meanwhile."""
        return parse_backup(json.loads(_native.create_backup(self._connection, encode_path(repository))))

    @property
    def closed(self) -> bool:
        """Whether the database is closed, or was inherited through a fork."""
        return self._connection.closed()

    def close(self) -> None:
        """Waits for the running calls of other threads, and closes the database and its iterators and snapshots.

        Later calls raise ClosedError, except that closing again does nothing.
        """
        self._connection.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
