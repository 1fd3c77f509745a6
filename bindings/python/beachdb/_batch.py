"""Defines atomic and conditional writes."""

from typing import Self

from . import _native
from ._arguments import BytesLike, Duration, Time, expiry_ms
from ._errors import InvalidArgumentError
from ._reader import Snapshot


class Batch:
    """A list of writes that are committed atomically and in order. Create one with Database.batch.

    As a context manager, the batch commits at the end of the block, unless the block raises an exception. The
    methods whose names start with `require` add preconditions on the state before the batch. If one does not hold,
    the commit raises ConflictError and writes nothing. A batch holds at most 1,088 MiB.
    """

    def __init__(self, connection: _native.Connection, sync: bool) -> None:
        self._connection = connection
        self._sync = sync
        self._batch = _native.Batch()

    def put(
        self, key: BytesLike, value: BytesLike, *, ttl: Duration | None = None, expires_at: Time | None = None
    ) -> None:
        """Sets `key` to `value`. A `ttl` counts from this call, not from the commit."""
        self._batch.put(key, value, 0 if ttl is None and expires_at is None else expiry_ms(ttl, expires_at))

    def __setitem__(self, key: BytesLike, value: BytesLike) -> None:
        self._batch.put(key, value, 0)

    def delete(self, key: BytesLike) -> None:
        """Deletes `key` if it exists."""
        self._batch.delete(key)

    def __delitem__(self, key: BytesLike) -> None:
        self._batch.delete(key)

    def delete_range(self, start: BytesLike, stop: BytesLike) -> None:
        """Deletes the keys from `start` (inclusive) to `stop` (exclusive), which must be greater than `start`."""
        self._batch.delete_range(start, stop)

    def require(self, key: BytesLike, expected: BytesLike | None) -> None:
        """Requires that `key` has the value `expected`, or that it does not exist if `expected` is None."""
        self._batch.require(key, expected)

    def require_unchanged(self, key: BytesLike, snapshot: Snapshot) -> None:
        """Requires that `key` has not been written since `snapshot`, or is still absent if it was absent then.

        For an optimistic transaction, read from a snapshot and call this method for every key that you read.
        """
        if not isinstance(snapshot, Snapshot):
            raise TypeError(f"snapshot must be the result of Database.snapshot, not {type(snapshot).__name__}")
        if not snapshot._reader.belongs_to(self._connection):
            raise InvalidArgumentError("the snapshot belongs to another database: take one of the batch's database")
        self._batch.require_unchanged(key, snapshot._reader)

    def commit(self) -> None:
        """Writes the batch. The batch is empty afterwards, even if the write failed, and can be used again."""
        self._batch.commit(self._connection, self._sync)

    def clear(self) -> None:
        """Discards all writes and preconditions."""
        self._batch.clear()

    def __len__(self) -> int:
        """Returns the number of writes and preconditions."""
        return self._batch.count()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, exception_type: type[BaseException] | None, *details: object) -> None:
        if exception_type is None:
            self.commit()
        else:
            self.clear()
