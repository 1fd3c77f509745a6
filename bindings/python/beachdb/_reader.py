"""Defines the methods that read a database, a keyspace, a snapshot or a transaction."""

from collections.abc import ItemsView, Iterable, KeysView, Mapping, ValuesView
from typing import Self, TypeVar, cast, overload

from . import _native
from ._arguments import UNSIGNED_MAX, BytesLike, unsigned
from ._blocks import Blocks
from ._native import Scan
from ._ranges import KeyspaceLike, keyspace_prefix
from ._reports import Report

_Default = TypeVar("_Default")


class Reader(Mapping[bytes, bytes]):
    """A thread-safe, read-only mapping in key order. It is the base of Database, Keyspace, Snapshot and Transaction.

    A range contains the keys from `start` (inclusive) to `stop` (exclusive) that begin with `prefix`. Each of the
    three may be None. An iterator sees the state at the time of its creation, so you can write while you iterate.

    len() scans all keys. Use bool() to test whether there are any, and Database.estimate for an approximate number.
    """

    def __init__(self, connection: _native.Connection, reader: "_native._Source", prefix: bytes) -> None:
        self._connection = connection
        self._reader = reader
        self._prefix = prefix  # of the keyspace, or empty for the whole database

    def __getitem__(self, key: BytesLike) -> bytes:
        value = self._reader.get(self._prefix, key)
        if value is None:
            raise KeyError(key)
        return value

    @overload
    def get(self, key: BytesLike, default: None = None) -> bytes | None: ...
    @overload
    def get(self, key: BytesLike, default: bytes | _Default) -> bytes | _Default: ...
    def get(self, key: BytesLike, default: object = None) -> object:
        """Returns the value of `key`, or `default` if the key does not exist."""
        value = self._reader.get(self._prefix, key)
        return default if value is None else value

    def get_many(self, keys: Iterable[BytesLike]) -> list[bytes | None]:
        """Returns the values of `keys` from one consistent state, with None for each missing key.

        This is faster than separate reads, because the cache misses and the disk reads of the keys overlap.
        """
        return self._reader.get_many(self._prefix, tuple(keys))

    def __contains__(self, key: object) -> bool:
        return self._reader.contains(self._prefix, key)

    def expires_at(self, key: BytesLike) -> float | None:
        """Returns the time at which `key` expires, in seconds since 1970, or None if it has no TTL.

        Raises KeyError if the key does not exist.
        """
        milliseconds = self._reader.expires_at_ms(self._prefix, key)
        if milliseconds is None:
            raise KeyError(key)
        return milliseconds / 1000 if milliseconds else None

    def scan(
        self,
        start: BytesLike | None = None,
        stop: BytesLike | None = None,
        *,
        prefix: BytesLike | None = None,
        reverse: bool = False,
        limit: int | None = None,
    ) -> Scan[tuple[bytes, bytes]]:
        """Returns an iterator over at most `limit` (key, value) pairs of a range.

        With `reverse`, it returns the same range, starting with the largest key.
        """
        return self._reader.items(self._prefix, start, stop, prefix, bool(reverse), _limit(limit))

    def scan_keys(
        self,
        start: BytesLike | None = None,
        stop: BytesLike | None = None,
        *,
        prefix: BytesLike | None = None,
        reverse: bool = False,
        limit: int | None = None,
    ) -> Scan[bytes]:
        """Works like scan, but returns only the keys, and does not read large values."""
        return self._reader.keys(self._prefix, start, stop, prefix, bool(reverse), _limit(limit))

    def count(
        self, start: BytesLike | None = None, stop: BytesLike | None = None, *, prefix: BytesLike | None = None
    ) -> int:
        """Scans a range, and returns the exact number of its keys."""
        return self._reader.count(self._prefix, start, stop, prefix)

    def __iter__(self) -> Scan[bytes]:
        return self.scan_keys()

    def __reversed__(self) -> Scan[bytes]:
        return self.scan_keys(reverse=True)

    def __len__(self) -> int:
        return self.count()

    def __bool__(self) -> bool:
        return next(self.scan_keys(limit=1), None) is not None

    def keys(self) -> "Keys":
        """Returns a view of all keys."""
        return Keys(self)

    def values(self) -> "Values":
        """Returns a view of all values, in the order of their keys."""
        return Values(self)

    def items(self) -> "Items":
        """Returns a view of all (key, value) pairs. Use scan for a range."""
        return Items(self)

    def _tracer(self) -> _native.Reader:
        """Returns the native reader for traces and change positions. Transaction overrides this method."""
        return cast(_native.Reader, self._reader)

    def explain(self, key: BytesLike) -> Report:
        """Reads `key`, and returns a trace of the memtables, filters and blocks that the read visited."""
        return Report._parse(self._tracer().explain(self._prefix, key))

    def explain_scan(
        self,
        start: BytesLike | None = None,
        stop: BytesLike | None = None,
        *,
        prefix: BytesLike | None = None,
        reverse: bool = False,
        limit: int | None = None,
    ) -> Report:
        """Scans a range, and returns a trace of the files that it read and the entries that it skipped."""
        records = 0 if limit is None else unsigned("limit", limit, minimum=1)
        return Report._parse(self._tracer().explain_scan(self._prefix, start, stop, prefix, bool(reverse), records))

    def change_position(self) -> str:
        """Returns the position in the change feed after the last write that this reader sees."""
        return _native.change_position(self._tracer())


class Snapshot(Reader):
    """A read-only mapping of the state at the time of Database.snapshot. Values with a TTL still expire.

    A snapshot keeps old versions on disk until it is closed or garbage collected. As a context manager, it is
    closed at the end of its outermost block.
    """

    _reader: _native.Reader

    def __init__(
        self, connection: _native.Connection, reader: _native.Reader, prefix: bytes, owner_blocks: Blocks | None = None
    ) -> None:
        super().__init__(connection, reader, prefix)
        self._is_owner = owner_blocks is None
        self._blocks = owner_blocks or Blocks()

    def keyspace(self, keyspace: str | KeyspaceLike) -> "Snapshot":
        """Returns the same snapshot, but with the keys of `keyspace`. A name works as in Keyspace.keyspace.

        A `with` block on the result does not close the snapshot.
        """
        prefix = keyspace_prefix(self._connection, self._prefix, keyspace)
        return Snapshot(self._connection, self._reader, prefix, self._blocks)

    def close(self) -> None:
        """Releases the snapshot. Its existing iterators keep working."""
        self._reader.close()

    def __enter__(self) -> Self:
        if self._is_owner:
            self._blocks.enter()
        return self

    def __exit__(self, *exception: object) -> None:
        if self._is_owner and self._blocks.leave():
            self.close()


def _limit(limit: int | None) -> int:
    return UNSIGNED_MAX if limit is None else unsigned("limit", limit)


# The standard views read each value with a separate lookup, which is slower than a scan and fails if another thread
# deletes the key.


class Keys(KeysView[bytes]):
    """The result of Reader.keys."""

    _mapping: Reader

    def __iter__(self) -> Scan[bytes]:
        return self._mapping.scan_keys()

    def __reversed__(self) -> Scan[bytes]:
        return self._mapping.scan_keys(reverse=True)


class Values(ValuesView[bytes]):
    """The result of Reader.values."""

    _mapping: Reader

    def __iter__(self) -> Scan[bytes]:
        return self._mapping._reader.values(self._mapping._prefix, None, None, None, False, UNSIGNED_MAX)

    def __reversed__(self) -> Scan[bytes]:
        return self._mapping._reader.values(self._mapping._prefix, None, None, None, True, UNSIGNED_MAX)

    def __contains__(self, value: object) -> bool:
        return any(stored == value for stored in self)


class Items(ItemsView[bytes, bytes]):
    """The result of Reader.items."""

    _mapping: Reader

    def __iter__(self) -> Scan[tuple[bytes, bytes]]:
        return self._mapping.scan()

    def __reversed__(self) -> Scan[tuple[bytes, bytes]]:
        return self._mapping.scan(reverse=True)
