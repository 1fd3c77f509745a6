"""Defines the change feed, which returns the committed batches of a database in order."""

import math
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Self, TypeAlias

from . import _native

# A feed waits in steps of this length. Ctrl-C and the close methods take effect between two steps.
_POLL_SECONDS = 0.05


@dataclass(frozen=True, slots=True)
class Put:
    """A key was set. `expires_at` is in seconds since 1970, or None if the value has no TTL."""

    key: bytes
    value: bytes
    expires_at: float | None = None


@dataclass(frozen=True, slots=True)
class Delete:
    """A key was deleted. The expiry of a value is not a change."""

    key: bytes


@dataclass(frozen=True, slots=True)
class DeleteRange:
    """The keys from `start` (inclusive) to `stop` (exclusive) were deleted."""

    start: bytes
    stop: bytes


Change: TypeAlias = Put | Delete | DeleteRange


@dataclass(frozen=True, slots=True)
class ChangeBatch:
    """The changes of one atomic write. Pass `position` to Database.changes to continue after them."""

    position: str
    changes: list[Change]


class ChangeFeed(Iterator[ChangeBatch]):
    """An iterator over committed batches. Create one with Database.changes. It is a context manager.

    Only one thread at a time may iterate, but any thread may call close. After an exception such as
    KeyboardInterrupt, start a new feed from the position of the last batch that you have processed.
    """

    def __init__(self, feed: _native.Feed, timeout: float) -> None:
        self._feed = feed
        self._timeout = timeout

    def __next__(self) -> ChangeBatch:
        deadline = time.monotonic() + self._timeout
        remaining = self._timeout
        while (batch := self._feed.poll(math.ceil(1000 * min(remaining, _POLL_SECONDS)))) is None:
            remaining = deadline - time.monotonic()
            if remaining <= 0 or self._feed.closed():
                raise StopIteration
        position, changes = batch
        return ChangeBatch(position, [_change(*change) for change in changes])

    def close(self) -> None:
        """Frees the feed, and ends the iteration even if another thread is waiting in it."""
        self._feed.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


def _change(kind: int, key: bytes, value: bytes, expires_at_ms: int) -> Change:
    """Returns the change that the fields of the C++ struct Change describe. `kind` is a ChangeKind."""
    if kind == 0:
        return Put(key, value, expires_at_ms / 1000 if expires_at_ms else None)
    return Delete(key) if kind == 1 else DeleteRange(key, value)
