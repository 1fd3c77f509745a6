"""Defines the class Keyspace, which adds writes and transactions to Reader."""

import functools
from collections.abc import (
    AsyncGenerator,
    AsyncIterator,
    Awaitable,
    Callable,
    Coroutine,
    Generator,
    Iterable,
    Iterator,
    Mapping,
    MutableMapping,
)
from typing import TypeVar, overload

from . import _native
from ._arguments import BytesLike, Duration, Time, expiry_ms, signed, to_bytes, unsigned
from ._attempts import AsyncAttempts, Attempt, attempts
from ._batch import Batch
from ._errors import ConflictError
from ._ranges import keyspace_prefix, range_deletion, stored_range
from ._reader import Reader, Snapshot
from ._reports import Estimate
from ._retries import Retries
from ._transaction import Transaction

_Default = TypeVar("_Default")
_Result = TypeVar("_Result")
_NO_DEFAULT = object()


def _require_finished(result: object, coroutine_message: str) -> None:
    """Raises TypeError if a transaction's function has returned code that would run only after the commit."""
    if isinstance(result, Coroutine):
        result.close()
        raise TypeError(coroutine_message)
    if isinstance(result, Generator | AsyncGenerator):
        raise TypeError(
            "the function returned a generator, which would run only after the commit: pass a function without "
            "`yield`, and return a list instead"
        )


class Keyspace(Reader, MutableMapping[bytes, bytes]):
    """A named part of a database, which is a mutable mapping with its own keys. Get one with Database.keyspace.

    The keyspace "users" stores the key b"ada" as b"!users!ada", as a sublevel of abstract-level does in Node.js.
    Nothing is stored for the keyspace itself, so it need not be created or closed. A key may be empty, and may have
    64 KiB together with the prefix. A keyspace is thread-safe, and `sync` works as in Database.

    Batches, snapshots and transactions use the keys of the keyspace that created them. Their method `keyspace`
    reaches the other keyspaces.
    """

    _reader: _native.Reader

    def __init__(self, connection: _native.Connection, reader: _native.Reader, prefix: bytes, sync: bool) -> None:
        super().__init__(connection, reader, prefix)
        self._sync = sync

    def __repr__(self) -> str:
        return f"<beachdb.Keyspace {self._prefix.decode()}>"

    def keyspace(self, name: str) -> "Keyspace":
        """Returns the keyspace `name` inside this one, which also sees its keys, with the prefix b"!name!".

        A name consists of the ASCII characters from "#" to "~", which excludes spaces, "!" and double quotes.
        """
        if not isinstance(name, str):
            raise TypeError(f"name must be a str, not {type(name).__name__}")
        prefix = keyspace_prefix(self._connection, self._prefix, name)
        return Keyspace(self._connection, self._reader, prefix, self._sync)

    @property
    def prefix(self) -> bytes:
        """The bytes that precede each key of this keyspace in the database and in its change feed."""
        return self._prefix

    # ---- writes ----

    def __setitem__(self, key: BytesLike, value: BytesLike) -> None:
        self._connection.put(self._prefix, key, value, 0, self._sync)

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
        self._connection.put(self._prefix, key, value, expiry, self._sync if sync is None else bool(sync))

    def __delitem__(self, key: BytesLike) -> None:
        while True:
            try:
                if self._connection.delete_existing(self._prefix, key, self._sync):
                    return
            except ConflictError:
                continue
            raise KeyError(key)

    def delete(self, key: BytesLike, *, sync: bool | None = None) -> None:
        """Deletes `key` if it exists. This is faster than `del`, which must first look for the key."""
        self._connection.delete(self._prefix, key, self._sync if sync is None else bool(sync))

    def delete_range(
        self,
        start: BytesLike | None = None,
        stop: BytesLike | None = None,
        *,
        prefix: BytesLike | None = None,
        sync: bool | None = None,
    ) -> None:
        """Deletes the keys that `scan` would return for the same range, in constant time.

        Raises InvalidArgumentError if both `start` and `stop` are given, and `start` is not less than `stop`.
        """
        deletion = range_deletion(self._prefix, start, stop, prefix)
        deletion.commit(self._connection, self._sync if sync is None else bool(sync))

    def add(self, key: BytesLike, delta: int = 1, *, sync: bool | None = None) -> int:
        """Atomically adds `delta` to the number in `key`, and returns the sum. Concurrent calls never conflict.

        The number is stored as decimal text, such as b"-42". A missing key counts as 0, and an existing key keeps
        its TTL. Raises InvalidArgumentError if the value or the sum is not a signed 64-bit integer.
        """
        durable = self._sync if sync is None else bool(sync)
        return self._connection.add(self._prefix, key, signed("delta", delta), durable)

    def append(self, key: BytesLike, suffix: BytesLike, *, sync: bool | None = None) -> int:
        """Atomically appends `suffix` to the value of `key`, and returns its new length.

        A missing key counts as empty, and an existing key keeps its TTL. The whole value is written again.
        """
        return self._connection.append(self._prefix, key, suffix, self._sync if sync is None else bool(sync))

    def batch(self, *, sync: bool | None = None) -> Batch:
        """Returns an empty batch of atomic writes."""
        return Batch(self._connection, _native.Batch(), self._prefix, self._sync if sync is None else bool(sync))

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
        put, prefix = batch.put, self._prefix
        for key, value in items.items() if isinstance(items, Mapping) else items:
            put(prefix, key, value, 0)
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
        raise KeyError("there are no keys")

    def clear(self) -> None:
        """Deletes all keys, including those of nested keyspaces. This writes one record, so it takes constant time."""
        self.delete_range()

    # ---- transactions ----

    def transaction(self, *, sync: bool | None = None) -> Transaction:
        """Begins a transaction, whose commit raises ConflictError on a conflict. Use it in a `with` statement."""
        return self._begin(sync, None)

    def _begin(self, sync: bool | None, retries: Retries | None) -> Transaction:
        """Begins a transaction. With `retries`, it is one of several attempts."""
        durable = self._sync if sync is None else bool(sync)
        return Transaction(
            self._connection, _native.Transaction(self._connection), self._prefix, durable, None, retries
        )

    def attempts(self, *, max_attempts: int = 100, sync: bool | None = None) -> Iterator[Attempt]:
        """Returns an iterator that repeats a block in a new transaction until the commit does not conflict.

            for attempt in db.attempts():
                with attempt as txn:
                    txn[b"total"] = txn[b"total"] + b"0"
                    txn.commit()

        The block must be safe to repeat, and raises InvalidArgumentError if it ends without txn.commit() or
        txn.rollback(). A conflict skips the rest of the block, so `return` and `break` belong there, after the
        commit. The last attempt raises ConflictError if it conflicts too.
        """
        return attempts(functools.partial(self._begin, sync), unsigned("max_attempts", max_attempts, minimum=1))

    def attempts_async(self, *, max_attempts: int = 100, sync: bool | None = None) -> AsyncIterator[Attempt]:
        """Works like `attempts` in a coroutine, where neither its pauses nor its commit block the event loop.

            async for attempt in db.attempts_async():
                with attempt as txn:
                    txn[b"total"] = await convert(txn[b"total"])
                    await txn.commit_async()

        A cancellation rolls the transaction back, unless its commit has begun (see Transaction.commit_async).
        """
        return AsyncAttempts(functools.partial(self._begin, sync), unsigned("max_attempts", max_attempts, minimum=1))

    def transact(
        self, function: Callable[[Transaction], _Result], *, max_attempts: int = 100, sync: bool | None = None
    ) -> _Result:
        """Calls `function` with a new transaction, commits the transaction, and returns the function's result.

        After a conflict, it calls the function again, and it raises ConflictError after `max_attempts` conflicts.
        An exception from the function rolls the transaction back, and is not retried. A function that returns a
        coroutine or a generator raises TypeError, because that code would run only after the commit.
        """
        for attempt in self.attempts(max_attempts=max_attempts, sync=sync):
            with attempt as transaction:
                result = function(transaction)
                _require_finished(result, "transact cannot await the function: use `await transact_async(function)`")
                if not transaction._reader.ended():
                    transaction.commit()
        return result

    async def transact_async(
        self,
        function: Callable[[Transaction], Awaitable[_Result]],
        *,
        max_attempts: int = 100,
        sync: bool | None = None,
    ) -> _Result:
        """Works like `transact`, but awaits `function`, and does not block the event loop to pause or to commit.

        A cancellation rolls the transaction back, unless its commit has begun (see Transaction.commit_async).
        """
        async for attempt in self.attempts_async(max_attempts=max_attempts, sync=sync):
            with attempt as transaction:
                pending: object = function(transaction)
                if not isinstance(pending, Awaitable):
                    raise TypeError(
                        "transact_async must await the function: define it with `async def`, without `yield`"
                    )
                result: _Result = await pending
                _require_finished(result, "the function returned a coroutine: await it inside the function")
                if not transaction._reader.ended():
                    await transaction.commit_async()
        return result

    # ---- snapshots and estimates ----

    def snapshot(self) -> Snapshot:
        """Returns a read-only mapping of the current state, which later writes do not change."""
        return Snapshot(self._connection, self._reader.snapshot(), self._prefix)

    def estimate(
        self, start: BytesLike | None = None, stop: BytesLike | None = None, *, prefix: BytesLike | None = None
    ) -> Estimate:
        """Returns the approximate size and number of keys of a range, without scanning it.

        Overwritten, deleted and expired values may count until a compaction removes them.
        """
        bounds = stored_range(self._prefix, start, stop, prefix)
        return Estimate(0, 0) if bounds is None else Estimate(*self._connection.estimate(*bounds))
