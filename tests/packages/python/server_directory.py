"""Checks that the package never returns a server's metadata as a value: server_directory.py DIRECTORY.

DIRECTORY is `db` from tests/packages/released/data/collections.tar.gz.
"""

import sys
import unittest

import beachdb

STRING, SET = b"a/replaced", b"a/set/inline"  # These keys are neighbours.
check = unittest.TestCase()


def refused():
    return check.assertRaisesRegex(beachdb.InvalidArgumentError, "'a/set/inline': its value is marked.*server")


with beachdb.open(sys.argv[1]) as db, db.snapshot() as snapshot, db.transaction() as transaction:
    for source in (db, snapshot, transaction):
        with refused():
            source.get(SET)
        with refused():
            source.get_many([STRING, SET])
        scan = source.scan(STRING)
        check.assertEqual(next(scan), (STRING, b"a string now"))
        with refused():
            next(scan)
        with refused():
            next(source.scan(STRING, SET + b"\0", reverse=True))
        check.assertEqual(source[STRING], b"a string now")
        check.assertIn(SET, source)
        check.assertEqual(list(source.scan_keys(STRING, SET + b"\0")), [STRING, SET])
print("ok: reads refuse a server's metadata")
