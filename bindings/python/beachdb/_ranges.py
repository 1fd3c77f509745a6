"""Turns the names of keyspaces and the arguments of a range into the keys that the engine stores."""

from typing import Protocol

from . import _native
from ._arguments import BytesLike, to_bytes
from ._errors import InvalidArgumentError

_FIRST_KEY = b"\0"
_LAST_KEY = b"\xff" * _native.max_key_size
_NAME_SHOWN = 60  # the number of characters of a keyspace's name that an error message shows


class KeyspaceLike(Protocol):
    """A Keyspace or a Database. The modules that Keyspace imports use this type, because they cannot import it."""

    _prefix: bytes

    @property
    def prefix(self) -> bytes: ...


def keyspace_prefix(connection: _native.Connection, outer: bytes, keyspace: str | KeyspaceLike) -> bytes:
    """Returns the prefix of `keyspace`. A name selects a keyspace inside the one with the prefix `outer`."""
    if isinstance(keyspace, str):
        try:
            return outer + connection.keyspace_prefix(keyspace.encode(errors="surrogatepass"))
        except InvalidArgumentError as error:
            shown = repr(keyspace[:_NAME_SHOWN]) + ("..." if len(keyspace) > _NAME_SHOWN else "")
            raise InvalidArgumentError(f"keyspace {shown}: {error}") from None
    owner = getattr(keyspace, "_connection", None)
    if owner is None:
        raise TypeError(f"keyspace must be a name, which is a str, or a Keyspace, not {type(keyspace).__name__}")
    if owner is not connection:
        raise InvalidArgumentError("the keyspace belongs to another database: pass its name instead")
    return keyspace._prefix


def stored_range(
    space: bytes, start: BytesLike | None, stop: BytesLike | None, prefix: BytesLike | None
) -> tuple[bytes, bytes | None] | None:
    """Returns the stored bounds of a range in the keyspace with the prefix `space`, or None if the range is empty.

    The lower bound is inclusive. The upper bound is exclusive, or None if the range has no end.
    """
    stem = space if prefix is None else space + to_bytes("prefix", prefix)
    lower = max(_FIRST_KEY, stem, space if start is None else space + to_bytes("start", start))
    ends = (_prefix_stop(stem), None if stop is None else space + to_bytes("stop", stop))
    upper = min((end for end in ends if end is not None), default=None)
    return (lower, upper) if upper is None or lower < upper else None


def range_deletion(
    space: bytes, start: BytesLike | None, stop: BytesLike | None, prefix: BytesLike | None
) -> _native.Batch:
    """Returns a batch that deletes a range in the keyspace with the prefix `space`."""
    if start is not None and stop is not None and to_bytes("start", start) >= to_bytes("stop", stop):
        raise InvalidArgumentError("the range is empty or reversed: start must be less than stop")
    batch = _native.Batch()
    if bounds := stored_range(space, start, stop, prefix):
        lower, upper = bounds
        if upper is not None:
            batch.delete_range(lower, upper)
        else:
            # The engine needs a valid key as the exclusive bound, and no such key follows the last one.
            if lower != _LAST_KEY:
                batch.delete_range(lower, _LAST_KEY)
            batch.delete(b"", _LAST_KEY)
    return batch


def _prefix_stop(prefix: bytes) -> bytes | None:
    """Returns the smallest key after all keys that start with `prefix`, or None if there is no such key."""
    stem = prefix.rstrip(b"\xff")
    return stem[:-1] + bytes([stem[-1] + 1]) if stem else None
