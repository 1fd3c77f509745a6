"""Interleaves transactions, batches and direct calls in several keyspaces, and compares them with a dict.

A transaction that commits must have got the results that it would get if it ran at the time of its commit.
BEACHDB_SEED repeats a run, and BEACHDB_PYTHON_STEPS sets its length.
"""

import functools
import os
import random
import re
from dataclasses import dataclass, field

import beachdb
from support import DatabaseTest

PATHS = [(), ("a",), ("a", "b"), ("a#",)]  # the database, two nested keyspaces and their neighbour
FUTURE = 7_000_000_000


class ModelKeyspace:
    """Implements a keyspace on `records`, which maps each stored key to its value and its expiry time."""

    def __init__(self, records, path):
        self.records = records
        self.space = "".join(f"!{name}!" for name in path).encode()

    def scan(self, start=None, stop=None, prefix=None, reverse=False, limit=None):
        keys = [key.removeprefix(self.space) for key in self.records if key.startswith(self.space + (prefix or b""))]
        keys = sorted((key for key in keys if key >= (start or b"") and (stop is None or key < stop)), reverse=reverse)
        return [(key, self.get(key)) for key in keys[:limit]]

    def count(self, **bounds):
        return len(self.scan(**bounds))

    def get(self, key):
        return self.records.get(self.space + key, (None,))[0]

    def get_many(self, keys):
        return [self.get(key) for key in keys]

    def __contains__(self, key):
        return self.space + key in self.records

    def expires_at(self, key):
        return self.records[self.space + key][1]

    def put(self, key, value, expires_at=None):
        self.records[self.space + key] = value, expires_at

    def delete(self, key):
        self.records.pop(self.space + key, None)

    def __delitem__(self, key):
        del self.records[self.space + key]

    def pop(self, key):
        return self.records.pop(self.space + key)[0]

    def delete_range(self, start=None, stop=None, prefix=None):
        if None not in (start, stop) and start >= stop:
            raise ValueError
        for key, _ in self.scan(start, stop, prefix):
            self.delete(key)

    def add(self, key, delta):
        value, expires_at = self.records.get(self.space + key, (b"0", None))
        if not re.fullmatch(rb"0|-?[1-9]\d*", value) or max(abs(int(value)), abs(int(value) + delta)) >= 2**63:
            raise ValueError
        self.put(key, b"%d" % (int(value) + delta), expires_at)
        return int(value) + delta

    def append(self, key, suffix):
        value, expires_at = self.records.get(self.space + key, (b"", None))
        self.put(key, value + suffix, expires_at)
        return len(value + suffix)


@dataclass
class Call:
    path: tuple
    method: str
    arguments: dict

    def run(self, keyspace):
        """Returns the result of the call, or the class of its exception."""
        try:
            result = getattr(keyspace, self.method)(**self.arguments)
        except (KeyError, ValueError) as error:
            return KeyError if isinstance(error, KeyError) else ValueError
        return list(result) if self.method == "scan" else result

    def on(self, handle):
        return self.run(functools.reduce(lambda outer, name: outer.keyspace(name), self.path, handle))

    def on_model(self, records):
        return self.run(ModelKeyspace(records, self.path))


@dataclass
class Running:
    transaction: beachdb.Transaction
    view: dict
    writes_before: int  # the value of TransactionModelTest.writes at its beginning
    history: list = field(default_factory=list)  # each call with its result


class TransactionModelTest(DatabaseTest):
    def test_committed_transactions_are_serializable(self):
        seed = int(os.environ.get("BEACHDB_SEED", random.randrange(2**32)))
        print(f"to repeat the model test of transactions, set BEACHDB_SEED={seed}", flush=True)
        self.random = random.Random(seed)
        self.records, self.running, self.writes = {}, [], 0
        weights = {
            self.call_database: 100,
            self.write_batch: 20,
            self.begin: 100,
            self.call_transaction: 400,
            self.commit: 90,
            self.roll_back: 10,
            self.db.flush: 2,
        }
        steps = int(os.getenv("BEACHDB_PYTHON_STEPS", "5000"))
        for step in self.random.choices(list(weights), weights.values(), k=steps):
            step()
        self.assertEqual(list(self.db.items()), ModelKeyspace(self.records, ()).scan())

    def call(self, methods=None):
        choice, path = self.random.choice, self.random.choice(PATHS)

        def key():
            return bytes(self.random.choices(b"\x00k\xff", k=self.random.randint(0 if path else 1, 2)))

        bounds = {name: choice([None, key(), key()[:1]]) for name in ("start", "stop", "prefix")}
        put = {"key": key(), "value": choice([b"", b"7", b"v" * 3000]), "expires_at": choice([None, FUTURE])}
        of_one_key = "get", "__contains__", "expires_at", "__delitem__", "delete", "pop"
        calls = [
            *[(method, {"key": key()}) for method in of_one_key],
            *[("put", put)] * 6,
            ("get_many", {"keys": [key(), key()]}),
            ("scan", {**bounds, "reverse": choice([False, True]), "limit": choice([None, 0, 2])}),
            ("count", bounds),
            ("delete_range", bounds),
            ("add", {"key": key(), "delta": self.random.randint(-9, 9)}),
            ("append", {"key": key(), "suffix": choice([b"", b"1", b"x"])}),
        ]
        return Call(path, *choice([call for call in calls if methods is None or call[0] in methods]))

    def call_database(self):
        call = self.call()
        self.assertEqual(call.on(self.db), call.on_model(self.records), call)
        self.writes += 1

    def write_batch(self):
        with self.db.batch() as batch:
            for _ in range(4):
                call = self.call({"put", "delete", "delete_range"})
                self.assertEqual(call.on(batch), call.on_model(self.records), call)
        self.writes += 1

    def begin(self):
        if len(self.running) < 3:
            self.running.append(Running(self.db.transaction(), dict(self.records), self.writes))

    def call_transaction(self):
        if self.running:
            running, call = self.random.choice(self.running), self.call()
            result = call.on(running.transaction)
            self.assertEqual(result, call.on_model(running.view), call)
            running.history.append((call, result))

    def commit(self):
        if not self.running:
            return
        running = self.running.pop(self.random.randrange(len(self.running)))
        running.transaction[b"written"] = b""  # A transaction without writes is serialized at its beginning instead.
        try:
            running.transaction.commit()
        except beachdb.ConflictError:
            self.assertGreater(self.writes, running.writes_before, "a conflict without another write")
        else:
            for call, result in running.history:
                self.assertEqual(call.on_model(self.records), result, call)
            self.records[b"written"] = b"", None
            self.writes += 1
        self.assertEqual(dict(self.db.items()), {key: value for key, (value, _) in self.records.items()})

    def roll_back(self):
        if self.running:
            self.running.pop().transaction.rollback()
