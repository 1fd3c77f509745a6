"""Defines the functions that open a database."""

import os
from typing import Literal, TypeAlias

from . import _native
from ._arguments import PathLike, encode_path
from ._database import Database
from ._errors import InvalidArgumentError

Compression: TypeAlias = Literal["none", "lz4", "zstd"]


def open(
    path: PathLike,
    *,
    sync: bool = True,
    read_only: bool = False,
    create_if_missing: bool = True,
    error_if_exists: bool = False,
    memory_budget: int | None = None,
    write_buffer: int | None = None,
    compaction_threads: int | None = None,
    block_size: int | None = None,
    table_size: int | None = None,
    filter_bits_per_key: int | None = None,
    compression: Compression | None = None,
    bottom_compression: Compression | None = None,
    direct_writes: bool | None = None,
    direct_reads: bool | None = None,
) -> Database:
    """Opens the database in the directory `path`, and recovers it if it was not closed.

    `sync` selects whether writes wait for the disk by default (see Database).

    Only one Database at a time can write to a directory, and a second open raises BusyError. With `read_only`, any
    process can open a view of the current state, which shows later writes only after Database.refresh.

    The other options are those of the C++ header options.h, and None selects the engine's default. Sizes are in
    bytes. `memory_budget`, which is 256 MiB by default, limits the memtables and the cache together.
    """
    options = _options(
        create_if_missing=create_if_missing,
        error_if_exists=error_if_exists,
        memory_budget=memory_budget,
        write_buffer=write_buffer,
        compaction_threads=compaction_threads,
        block_size=block_size,
        table_size=table_size,
        filter_bits_per_key=filter_bits_per_key,
        compression=_compression(compression),
        bottom_compression=_compression(bottom_compression),
        direct_writes=direct_writes,
        direct_reads=direct_reads,
    )
    connection = _native.open(encode_path(path), options, bool(read_only))
    return Database(connection, repr(os.fsdecode(path)), bool(sync), bool(read_only))


def open_in_memory(*, memory_budget: int | None = None, write_buffer: int | None = None) -> Database:
    """Creates an empty database that keeps its files in memory, for use in tests. Closing it frees the data.

    The options work as in `open`. `memory_budget` does not limit the size of the data.
    """
    options = _options(memory_budget=memory_budget, write_buffer=write_buffer)
    return Database(_native.open_in_memory(options), "in memory", sync=False)


def _compression(name: Compression | None) -> _native.Compression | None:
    if name is None:
        return None
    if name not in _native.Compression.__members__:
        raise InvalidArgumentError(f"the compression {name!r} is unknown: use 'none', 'lz4' or 'zstd'")
    return _native.Compression[name]


def _options(**values: object) -> _native.Options:
    """Returns the engine's default options, changed by the values that are not None."""
    options = _native.Options()
    for name, value in values.items():
        if value is None:
            continue
        try:
            setattr(options, name, value)
        except TypeError:
            wanted = type(getattr(options, name))
            if type(value) is wanted:
                raise InvalidArgumentError(f"{name} is {value!r}, which is negative or too large") from None
            raise TypeError(f"{name} must be of type {wanted.__name__}, not {type(value).__name__}") from None
    return options
