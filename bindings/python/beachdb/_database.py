"""Defines the class Database, which adds the change feed and maintenance to Keyspace."""

import contextlib
import json
import math
from typing import Self

from . import _native
from ._arguments import BytesLike, Duration, PathLike, encode_path, seconds, unsigned
from ._backups import Backup, parse_backup
from ._changes import ChangeFeed
from ._errors import ConflictError, InvalidArgumentError
from ._keyspace import Keyspace
from ._reports import Report

_AFTER_USUAL_KEYS = b"\xff" * 32


class Database(Keyspace):
    """An open database, which is a mutable mapping from bytes to bytes. Create one with `open`.

    A database is thread-safe, and is a context manager. Keys have 1 byte to 64 KiB, and values have up to 1 GiB.
    It is the keyspace with the empty prefix, so it contains the keys of all other keyspaces.

    A write with `sync=True` survives a power failure. A write with `sync=False` survives a crash of the process,
    and is much faster. If `sync` is None or the method has no such parameter, the setting of `open` applies.
    """

    def __init__(self, connection: _native.Connection, name: str, sync: bool, read_only: bool = False) -> None:
        super().__init__(connection, connection.reader(), b"", sync)
        self._name = name
        self._read_only = read_only

    # These methods were released as members of this class, which is where the compatibility check looks for them.
    batch = Keyspace.batch
    compare_and_set = Keyspace.compare_and_set
    delete = Keyspace.delete
    delete_range = Keyspace.delete_range
    estimate = Keyspace.estimate
    pop = Keyspace.pop
    popitem = Keyspace.popitem
    put = Keyspace.put
    setdefault = Keyspace.setdefault
    snapshot = Keyspace.snapshot
    update = Keyspace.update

    def __repr__(self) -> str:
        return f"<beachdb.Database {self._name}{', closed' if self.closed else ''}>"

    def clear(self) -> None:
        """Deletes all keys in one atomic write."""
        # A range without an end takes 128 KiB. A short end has the same effect if no key follows it at the commit.
        with contextlib.suppress(ConflictError), self.transaction() as transaction:
            if next(transaction.scan_keys(_AFTER_USUAL_KEYS), None) is None:
                transaction.delete_range(stop=_AFTER_USUAL_KEYS)
                return
        self.delete_range()

    def refresh(self) -> None:
        """Moves a read-only database to the current state of the writer, which may be another process.

        The cost is proportional to what has changed, so a server can call it before each request. Existing
        iterators, snapshots and transactions keep their state. On a writable database, the call does nothing.
        """
        self._connection.refresh()

    # ---- changes ----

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
