"""BeachDB is an embedded, ordered and durable key-value database.

    with beachdb.open("shells") as db:
        db[b"conch"] = b"spiral"
        for key, value in db.scan(prefix=b"co"):
            print(key, value)

Keys and values are bytes, and keys are sorted by their bytes. Start with `open` and `Database`.
"""

from . import _native
from ._arguments import BytesLike
from ._attempts import Attempt
from ._backups import (
    Backup,
    BackupList,
    list_backups,
    prune_backups,
    restore_backup,
    verify_backups,
)
from ._batch import Batch
from ._changes import Change, ChangeBatch, ChangeFeed, Delete, DeleteRange, Put
from ._database import Database
from ._errors import (
    BusyError,
    ClosedError,
    ConflictError,
    CorruptionError,
    Error,
    InvalidArgumentError,
    NoSpaceError,
    NotRetainedError,
    NotSupportedError,
    ShutDownError,
    StorageError,
)
from ._keyspace import Keyspace
from ._native import Scan
from ._open import open, open_in_memory
from ._reader import Reader, Snapshot
from ._reports import Estimate, Report
from ._transaction import Transaction

__version__ = _native.version

__all__ = [
    "Attempt",
    "Backup",
    "BackupList",
    "Batch",
    "BusyError",
    "BytesLike",
    "Change",
    "ChangeBatch",
    "ChangeFeed",
    "ClosedError",
    "ConflictError",
    "CorruptionError",
    "Database",
    "Delete",
    "DeleteRange",
    "Error",
    "Estimate",
    "InvalidArgumentError",
    "Keyspace",
    "NoSpaceError",
    "NotRetainedError",
    "NotSupportedError",
    "Put",
    "Reader",
    "Report",
    "Scan",
    "ShutDownError",
    "Snapshot",
    "StorageError",
    "Transaction",
    "list_backups",
    "open",
    "open_in_memory",
    "prune_backups",
    "restore_backup",
    "verify_backups",
]
