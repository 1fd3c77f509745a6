"""Defines one exception for each way in which a caller should react. native/errors.cc raises them by name."""

import errno
import os


class Error(Exception):
    """The base class of the errors of the database. The message gives the details and the remedy."""


class InvalidArgumentError(Error, ValueError):
    """The call or one of its arguments is invalid, such as an empty key. Fix the calling code."""


class CorruptionError(Error):
    """Stored data is damaged. Restore a backup, or run `beach salvage`."""


class StorageError(Error, OSError):
    """A system call failed. Read the message, then reopen the database.

    `errno` is the error number of that call. If the engine found the fault itself, such as a short read, it is EIO.
    """

    _default_errno = errno.EIO

    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)
        if self.errno is None:
            self.errno = _errno_named_in(str(self)) or self._default_errno


class NoSpaceError(StorageError):
    """The disk is full. Free some space and retry. There is no need to reopen the database."""

    _default_errno = errno.ENOSPC


class BusyError(Error):
    """A resource, such as the lock on the directory, is in use. Retry later."""


class ConflictError(Error):
    """A transaction's reads or a batch's preconditions are out of date, so nothing was written. Try again."""


class NotSupportedError(Error):
    """The data has a newer format than this version can read. Upgrade the package."""


class NotRetainedError(Error):
    """The change feed cannot continue from this position. Start again from a snapshot."""


class ShutDownError(Error):
    """The database is closed, or became read-only after a failed sync. Reopen it."""


class ClosedError(ShutDownError, ValueError):
    """The database, snapshot, transaction or iterator is closed, or was inherited through a fork."""


def _errno_named_in(message: str) -> int | None:
    """Returns the error number whose description is in `message`, or None.

    The engine's errors carry no number, but state its description after a colon. The last description counts,
    because a path can precede it. If one description begins with another, the longer one counts.
    """
    descriptions = {number: f": {os.strerror(number)}" for number in errno.errorcode}
    position, _, number = max((message.rfind(text), len(text), number) for number, text in descriptions.items())
    return number if position >= 0 else None


def _use_public_names(error: type[Error]) -> None:
    """Makes tracebacks show `error` and its subclasses under the names that programs import."""
    error.__module__ = "beachdb"
    for subclass in error.__subclasses__():
        _use_public_names(subclass)


_use_public_names(Error)
