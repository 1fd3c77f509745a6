"""Holds the Python code that the tests, drills and benchmarks share. README.md lists its modules."""
