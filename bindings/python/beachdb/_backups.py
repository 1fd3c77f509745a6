"""Defines the functions for a backup repository, which is the directory that Database.backup writes to."""

import json
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

from . import _native
from ._arguments import PathLike, encode_path, unsigned


@dataclass(frozen=True, slots=True)
class Backup:
    """Describes one backup."""

    id: int  # starts at 1 and increases with each backup
    created: datetime
    database: str  # the UUID of the database
    files: int
    bytes: int  # the total size of the files, which a restore has to write
    new_files: int  # the files that this backup added to the repository
    new_bytes: int


class BackupList(NamedTuple):
    """The result of list_backups."""

    backups: list[Backup]  # oldest first
    problems: list[str]  # one message for each backup whose description cannot be read


def parse_backup(fields: dict[str, Any]) -> Backup:
    """Returns the backup that the fields of the C++ struct BackupInfo describe."""
    return Backup(
        id=fields["id"],
        created=datetime.fromtimestamp(0, UTC) + timedelta(microseconds=fields["created_micros"]),
        database=fields["database"],
        files=fields["files"],
        bytes=fields["bytes"],
        new_files=fields["new_files"],
        new_bytes=fields["new_bytes"],
    )


def list_backups(repository: PathLike) -> BackupList:
    """Returns the backups in `repository`, without checking their files."""
    report = json.loads(_native.list_backups(encode_path(repository)))
    return BackupList([parse_backup(fields) for fields in report["backups"]], report["problems"])


def restore_backup(repository: PathLike, path: PathLike, *, backup_id: int | None = None) -> None:
    """Restores a backup, by default the newest, into the directory `path`, which must be empty or missing."""
    _native.restore_backup(encode_path(repository), _native_id(backup_id), encode_path(path))


def verify_backups(repository: PathLike, *, backup_id: int | None = None) -> list[str]:
    """Reads every file of one backup, or by default of all. Returns one message for each problem that it finds."""
    problems: list[str] = json.loads(_native.verify_backups(encode_path(repository), _native_id(backup_id)))["problems"]
    return problems


def prune_backups(repository: PathLike, *, keep: int) -> list[int]:
    """Removes all backups except the newest `keep`, and returns the ids of the removed ones."""
    removed: list[int] = json.loads(_native.prune_backups(encode_path(repository), unsigned("keep", keep)))["removed"]
    return removed


def _native_id(backup_id: int | None) -> int:
    return 0 if backup_id is None else unsigned("backup_id", backup_id, minimum=1)
