"""Checks that the modules of the package import each other in one direction only."""

import ast
import graphlib
import unittest
from pathlib import Path

import beachdb


def imported_modules(path):
    """Yields the package's modules that a file imports, also inside functions and for type checkers only."""
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.ImportFrom) and node.level == 1:
            yield from [node.module] if node.module else [alias.name for alias in node.names]


class ImportsTest(unittest.TestCase):
    def test_the_imports_have_no_cycle(self):
        imports = {path.stem: set(imported_modules(path)) for path in Path(beachdb.__file__).parent.glob("*.py*")}
        self.assertIn("_keyspace", imports["_database"])
        graphlib.TopologicalSorter(imports).prepare()  # raises CycleError, which names the modules
