"""Defines optimistic transactions."""

from collections.abc import MutableMapping
from typing import NoReturn, Self

from . import _native
from ._arguments import BytesLike, Duration, Time, expiry_ms, signed, to_bytes
from ._blocks import Blocks
from ._errors import InvalidArgumentError
from ._ranges import KeyspaceLike, keyspace_prefix, range_deletion
from ._reader import Reader
from ._retries import Retries


class Transaction(Reader, MutableMapping[bytes, bytes]):
    """A mutable mapping whose writes are committed atomically. Create one with Database.transaction.

    A transaction reads the state at its beginning together with its own writes, also in scans. It is serializable
    and takes no locks: the commit raises ConflictError and writes nothing if a key or a range that the transaction
    has read has changed. Database.transact and Database.attempts retry in that case. A scan reads ahead by at most
    as many records as it has returned, and those records count as read too, unless `limit` excludes them.

    As a context manager, the transaction commits at the end of its outermost block, or rolls back if that block
    raises an exception. After its end, its methods raise ClosedError, but its existing iterators keep working.
    Threads may share a transaction, and their single reads and writes then run one after another. The writes may
    total 1,088 MiB. In a coroutine, use `async with` or `commit_async`, which do not block the event loop.
    """

    _reader: _native.Transaction

    def __init__(
        self,
        connection: _native.Connection,
        transaction: _native.Transaction,
        prefix: bytes,
        sync: bool,
        owner_blocks: Blocks | None = None,
        retries: Retries | None = None,
    ) -> None:
        super().__init__(connection, transaction, prefix)
        self._retries = retries  # None unless the transaction belongs to an Attempt
        self._sync = sync
        self._is_owner = owner_blocks is None
        self._blocks = owner_blocks or Blocks()

    def keyspace(self, keyspace: str | KeyspaceLike) -> "Transaction":
        """Returns the same transaction, but with the keys of `keyspace`. A name works as in Keyspace.keyspace.

        A `with` block on the result has no effect, and is allowed only inside a block on the transaction itself.
        """
        prefix = keyspace_prefix(self._connection, self._prefix, keyspace)
        return Transaction(self._connection, self._reader, prefix, self._sync, self._blocks, self._retries)

    def __setitem__(self, key: BytesLike, value: BytesLike) -> None:
        self._reader.put(self._prefix, key, value, 0)

    def put(
        self, key: BytesLike, value: BytesLike, *, ttl: Duration | None = None, expires_at: Time | None = None
    ) -> None:
        """Sets `key` to `value`. A `ttl` counts from this call, not from the commit."""
        self._reader.put(self._prefix, key, value, expiry_ms(ttl, expires_at))

    def setdefault(self, key: BytesLike, default: BytesLike = b"", /) -> bytes:
        """Sets `key` to `default` if it does not exist, and returns the value of the key."""
        return super().setdefault(to_bytes("key", key), to_bytes("default", default))

    def add(self, key: BytesLike, delta: int = 1) -> int:
        """Works like Keyspace.add, but reads the key, so it can make the commit conflict."""
        return self._reader.add(self._prefix, key, signed("delta", delta))

    def append(self, key: BytesLike, suffix: BytesLike) -> int:
        """Works like Keyspace.append, but reads the key, so it can make the commit conflict."""
        return self._reader.append(self._prefix, key, suffix)

    def __delitem__(self, key: BytesLike) -> None:
        self.expires_at(key)  # raises KeyError for a missing key, and does not read a large value
        self.delete(key)

    def delete(self, key: BytesLike) -> None:
        """Deletes `key` if it exists. Unlike `del`, this does not read the key, so it cannot cause a conflict."""
        self._reader.delete(self._prefix, key)

    def delete_range(
        self, start: BytesLike | None = None, stop: BytesLike | None = None, *, prefix: BytesLike | None = None
    ) -> None:
        """Works like Keyspace.delete_range. It does not read the range, so it cannot cause a conflict."""
        self._reader.write(range_deletion(self._prefix, start, stop, prefix))

    def clear(self) -> None:
        """Deletes all keys of the keyspace or the database that this object shows."""
        self.delete_range()

    def _tracer(self) -> NoReturn:
        raise InvalidArgumentError("a transaction has no traces and no change position: ask the database instead")

    @property
    def active(self) -> bool:
        """Whether the transaction can still be used."""
        return not self._reader.ended() and not self._connection.closed()

    def commit(self) -> None:
        """Commits the writes or raises ConflictError, and ends the transaction in either case."""
        if self._retries is not None:
            self._retries.wait(self._reader)
        self._reader.commit(self._sync)

    async def commit_async(self) -> None:
        """Works like `commit`, but waits for the disk in the default executor of the event loop.

        A commit cannot be stopped once it has been passed to the executor. A cancellation is then raised only after
        the commit has finished, so a cancelled task never writes later.
        """
        import asyncio  # This import would slow down the start of every program that has no event loop.

        if self._retries is not None:
            await self._retries.wait_async(self._reader)
        commit = asyncio.get_running_loop().run_in_executor(None, self._reader.commit, self._sync)
        cancellation = None
        while not commit.done():
            try:
                await asyncio.wait([commit])
            except asyncio.CancelledError as error:
                cancellation = error
        if cancellation is not None:
            raise cancellation from commit.exception()
        commit.result()

    def rollback(self) -> None:
        """Discards the writes and ends the transaction. Does nothing if it has already ended."""
        self._reader.rollback()

    def __enter__(self) -> Self:
        if self._is_owner:
            self._blocks.enter()
        else:
            self._blocks.require_open("transaction")
        return self

    def __exit__(self, exception_type: type[BaseException] | None, *details: object) -> None:
        if self._leave_block(exception_type):
            self.commit()

    async def __aenter__(self) -> Self:
        return self.__enter__()

    async def __aexit__(self, exception_type: type[BaseException] | None, *details: object) -> None:
        if self._leave_block(exception_type):
            await self.commit_async()

    def _leave_block(self, exception_type: type[BaseException] | None) -> bool:
        """Records the end of a block, and returns whether it must commit. Rolls back if the outermost block raised."""
        if not (self._is_owner and self._blocks.leave()):
            return False
        if exception_type is not None:
            self.rollback()
        return not self._reader.ended()
