"""Defines atomic and conditional writes."""

from typing import Self

from . import _native
from ._arguments import BytesLike, Duration, Time, expiry_ms
from ._blocks import Blocks
from ._errors import InvalidArgumentError
from ._ranges import KeyspaceLike, keyspace_prefix, range_deletion
from ._reader import Snapshot


class Batch:
    """A list of writes that are committed atomically and in order. Create one with Database.batch.

    As a context manager, the batch commits at the end of its outermost block, unless that block raises an exception.
    The methods whose names start with `require` add preconditions on the state before the batch. If one does not
    hold, the commit raises ConflictError and writes nothing. A batch holds at most 1,088 MiB.
    """

    def __init__(
        self,
        connection: _native.Connection,
        batch: _native.Batch,
        prefix: bytes,
        sync: bool,
        owner_blocks: Blocks | None = None,
    ) -> None:
        self._connection = connection
        self._batch = batch
        self._prefix = prefix  # of the keyspace, or empty for the whole database
        self._sync = sync
        self._is_owner = owner_blocks is None
        self._blocks = owner_blocks or Blocks()

    def keyspace(self, keyspace: str | KeyspaceLike) -> "Batch":
        """Returns the same batch, but with the keys of `keyspace`. A name works as in Keyspace.keyspace.

        A `with` block on the result has no effect, and is allowed only inside a block on the batch itself.
        """
        prefix = keyspace_prefix(self._connection, self._prefix, keyspace)
        return Batch(self._connection, self._batch, prefix, self._sync, self._blocks)

    def put(
        self, key: BytesLike, value: BytesLike, *, ttl: Duration | None = None, expires_at: Time | None = None
    ) -> None:
        """Sets `key` to `value`. A `ttl` counts from this call, not from the commit."""
        expiry = 0 if ttl is None and expires_at is None else expiry_ms(ttl, expires_at)
        self._batch.put(self._prefix, key, value, expiry)

    def __setitem__(self, key: BytesLike, value: BytesLike) -> None:
        self._batch.put(self._prefix, key, value, 0)

    def delete(self, key: BytesLike) -> None:
        """Deletes `key` if it exists."""
        self._batch.delete(self._prefix, key)

    def __delitem__(self, key: BytesLike) -> None:
        self._batch.delete(self._prefix, key)

    def delete_range(
        self, start: BytesLike | None = None, stop: BytesLike | None = None, *, prefix: BytesLike | None = None
    ) -> None:
        """Works like Keyspace.delete_range. Without arguments, it deletes all keys of the keyspace."""
        self._batch.extend(range_deletion(self._prefix, start, stop, prefix))

    def require(self, key: BytesLike, expected: BytesLike | None) -> None:
        """Requires that `key` has the value `expected`, or that it does not exist if `expected` is None."""
        self._batch.require(self._prefix, key, expected)

    def require_unchanged(self, key: BytesLike, snapshot: Snapshot) -> None:
        """Requires that `key` has not been written since `snapshot`, or is still absent if it was absent then.

        A Transaction does this for everything that it reads.
        """
        if not isinstance(snapshot, Snapshot):
            raise TypeError(f"snapshot must be the result of Database.snapshot, not {type(snapshot).__name__}")
        if snapshot._connection is not self._connection:
            raise InvalidArgumentError("the snapshot belongs to another database: take one of the batch's database")
        self._batch.require_unchanged(self._prefix, key, snapshot._reader)

    def commit(self) -> None:
        """Writes the batch. The batch is empty afterwards, even if the write failed, and can be used again."""
        self._batch.commit(self._connection, self._sync)

    def clear(self) -> None:
        """Discards all writes and preconditions, in all keyspaces. To delete stored keys, use delete_range."""
        self._batch.clear()

    def __len__(self) -> int:
        """Returns the number of writes and preconditions."""
        return self._batch.count()

    def __enter__(self) -> Self:
        if self._is_owner:
            self._blocks.enter()
        else:
            self._blocks.require_open("batch")
        return self

    def __exit__(self, exception_type: type[BaseException] | None, *details: object) -> None:
        if not (self._is_owner and self._blocks.leave()):
            return
        if exception_type is None:
            self.commit()
        else:
            self.clear()
