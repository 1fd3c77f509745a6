#!/usr/bin/env python3
"""A minimal Python program that opens a database, writes, reads and scans, using only ctypes.

It leaves its database in ./shells. If the dynamic loader cannot find the shared library, set
BEACHDB_LIBRARY to its path.
"""
import ctypes
import os
import sys
import weakref
from ctypes import POINTER, byref, c_bool, c_char_p, c_int, c_size_t, c_void_p

SONAME = "libbeachdb.so.0.1"


class BeachError(Exception):
    """An error from the library. `code` is a beachdb_code, and the message has the details."""

    def __init__(self, code, text):
        super().__init__(text)
        self.code = code


def load():
    """Loads the library, declares the types of the functions used here, and returns it.

    Without argtypes, ctypes passes integers as C ints, which truncates 64-bit pointers.
    """
    lib = ctypes.CDLL(os.environ.get("BEACHDB_LIBRARY", SONAME))
    out, size = POINTER(c_void_p), c_size_t
    signatures = {
        "error_code": (c_int, c_void_p),
        "error_to_string": (c_char_p, c_void_p),
        "error_free": (None, c_void_p),
        "bytes_free": (None, c_void_p),
        "open": (c_void_p, c_char_p, c_void_p, out),
        "close": (c_void_p, c_void_p),
        "free": (None, c_void_p),
        "put": (c_void_p, c_void_p, c_void_p, c_char_p, size, c_char_p, size),
        "get": (c_void_p, c_void_p, c_void_p, c_char_p, size, out, POINTER(size)),
        "iterator_options_create": (c_void_p,),
        "iterator_options_set_prefix": (c_void_p, c_void_p, c_char_p, size),
        "iterator_options_free": (None, c_void_p),
        "new_iterator": (c_void_p, c_void_p, c_void_p, out),
        "iterator_seek_to_last": (None, c_void_p),
        "iterator_prev": (None, c_void_p),
        "iterator_valid": (c_bool, c_void_p),
        "iterator_key": (c_void_p, c_void_p, POINTER(size)),
        "iterator_value": (c_void_p, c_void_p, POINTER(size)),
        "iterator_status": (c_void_p, c_void_p),
        "iterator_free": (None, c_void_p),
    }
    for name, (result, *arguments) in signatures.items():
        function = getattr(lib, "beachdb_" + name)
        function.restype = result
        function.argtypes = arguments
    return lib


def require_bytes(*arguments):
    for argument in arguments:
        if not isinstance(argument, bytes):
            raise TypeError(f"keys and values must be bytes, not {type(argument).__name__}")


class Database:
    """An open database. Use it in a `with` statement, which closes it."""

    def __init__(self, directory):
        self._lib = load()
        handle = c_void_p()
        self._check(self._lib.beachdb_open(os.fsencode(directory), None, byref(handle)))
        self._handle = handle
        self._scans = weakref.WeakSet()

    @property
    def _db(self):
        if self._handle is None:
            raise ValueError("the database is closed")
        return self._handle

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self._handle is None:
            return
        for scan in list(self._scans):  # an unfinished iterator would keep the database open
            scan.close()
        try:
            self._check(self._lib.beachdb_close(self._db))
        finally:
            self._lib.beachdb_free(self._db)
            self._handle = None

    def _check(self, error):
        """If `error` is not NULL, frees it and raises a BeachError."""
        if not error:
            return
        code = self._lib.beachdb_error_code(error)
        text = self._lib.beachdb_error_to_string(error).decode(errors="replace")
        self._lib.beachdb_error_free(error)
        raise BeachError(code, text)

    def put(self, key, value):
        require_bytes(key, value)
        self._check(self._lib.beachdb_put(self._db, None, key, len(key), value, len(value)))

    def get(self, key):
        """Returns the value of `key`, or None if the key does not exist."""
        require_bytes(key)
        value, size = c_void_p(), c_size_t()
        self._check(
            self._lib.beachdb_get(self._db, None, key, len(key), byref(value), byref(size)))
        if not value:
            return None
        copy = ctypes.string_at(value, size.value)
        self._lib.beachdb_bytes_free(value)
        return copy

    def backwards(self, prefix):
        """Yields the records whose keys start with `prefix`, in reverse order."""
        require_bytes(prefix)
        scan = self._backwards(prefix)
        self._scans.add(scan)
        return self._while_open(scan)

    def _while_open(self, scan):
        """Yields from `scan`. Raises if the database was closed before the scan was complete."""
        yield from scan
        if self._handle is None:
            raise ValueError("the database is closed")

    def _backwards(self, prefix):
        lib, it, size = self._lib, c_void_p(), c_size_t()
        options = lib.beachdb_iterator_options_create()
        if not options:
            raise MemoryError("beachdb: no memory for the options of an iterator")
        try:
            self._check(lib.beachdb_iterator_options_set_prefix(options, prefix, len(prefix)))
            self._check(lib.beachdb_new_iterator(self._db, options, byref(it)))
        finally:
            lib.beachdb_iterator_options_free(options)
        try:
            lib.beachdb_iterator_seek_to_last(it)
            while lib.beachdb_iterator_valid(it):
                # The pointers are valid only until the iterator moves, so copy the bytes.
                key = lib.beachdb_iterator_key(it, byref(size))
                key = ctypes.string_at(key, size.value)
                value = lib.beachdb_iterator_value(it, byref(size))
                yield key, ctypes.string_at(value, size.value)
                lib.beachdb_iterator_prev(it)
            self._check(lib.beachdb_iterator_status(it))
        finally:
            lib.beachdb_iterator_free(it)


def main():
    with Database("shells") as db:
        db.put(b"conch", b"spiral")  # durable when the call returns
        db.put(b"cockle", b"ribbed")
        print("conch:", db.get(b"conch").decode())
        print("whelk:", db.get(b"whelk"))
        for key, value in db.backwards(b"co"):
            print(key.decode(), "=", value.decode())
        try:
            db.put(b"", b"a key has at least one byte")
        except BeachError as error:
            print("refused:", error)
        else:
            sys.exit("an empty key was taken")
        unfinished = db.backwards(b"co")
        next(unfinished)
    for late_call in (lambda: db.get(b"conch"), lambda: next(unfinished)):
        try:
            late_call()
        except ValueError:
            continue
        sys.exit("a closed database was used")


if __name__ == "__main__":
    main()
