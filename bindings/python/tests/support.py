"""Provides the fixture that the tests of the package share."""

import subprocess
import sys
import tempfile
import textwrap
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import beachdb

# Only a test that hangs reaches this limit.
TIMEOUT_SECONDS = 120


def in_threads(*functions):
    """Runs the functions at the same time, and returns their results."""
    with ThreadPoolExecutor(len(functions)) as pool:
        return [future.result() for future in [pool.submit(function) for function in functions]]


class DatabaseTest(unittest.TestCase):
    """Gives each test an empty directory `self.root`, and an open database `self.db` in `self.path`."""

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.path = self.root / "db"
        self.db = self.open(self.path)

    def open(self, path, **options):
        """Opens a database that is closed at the end of the test."""
        return self.enterContext(beachdb.open(path, **{"sync": False, **options}))

    def fill(self, count, db=None):
        """Writes `count` records, and returns them in key order."""
        items = [(b"%06d" % i, b"value %d" % i) for i in range(count)]
        (self.db if db is None else db).update(items)
        return items

    def run_program(self, source):
        """Runs `source` in a new interpreter in `self.root`, checks that it exits cleanly, and returns its output."""
        command = [sys.executable, "-W", "ignore::DeprecationWarning", "-c", textwrap.dedent(source)]
        done = subprocess.run(
            command, cwd=self.root, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False
        )
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return done.stdout
