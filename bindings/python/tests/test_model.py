"""Applies random operations to a database and to a dict, and compares all results.

BEACHDB_SEED repeats a run, and BEACHDB_PYTHON_STEPS sets its length.
"""

import os
import random

import beachdb
from support import DatabaseTest

PAST, FUTURE = 1000, 7_000_000_000  # expiry times


def outcome(function, *arguments):
    """Returns the result of a call, or KeyError if it raises that exception."""
    try:
        return function(*arguments)
    except KeyError:
        return KeyError


class ModelTest(DatabaseTest):
    def test_a_database_behaves_like_a_sorted_dict(self):
        seed = int(os.environ.get("BEACHDB_SEED", random.randrange(2**32)))
        print(f"to repeat the model test, set BEACHDB_SEED={seed}", flush=True)
        self.random = random.Random(seed)
        self.model = {}
        self.snapshots = []  # each snapshot with a copy of the model
        self.scans = []  # each unfinished iterator with the records that it has yet to return
        weights = {
            self.write: 200,
            self.call_mapping_method: 150,
            self.compare_and_set: 50,
            self.write_batch: 60,
            self.read: 200,
            self.start_scan: 120,
            self.continue_scan: 200,
            self.take_snapshot: 20,
            self.clear: 2,
            self.reorganize: 4,
            self.reopen: 1,
        }
        for step in self.random.choices(
            list(weights), weights.values(), k=int(os.getenv("BEACHDB_PYTHON_STEPS", "5000"))
        ):
            step()
        self.reopen()
        self.assertEqual(list(self.db.items()), sorted(self.model.items()))

    def key(self):
        return bytes(self.random.choices(b"\x00ab\xff", k=self.random.randint(1, 4)))

    def value(self):
        return self.random.randbytes(self.random.choice([0, 1, 1, 20, 20, 3000]))

    def bound(self):
        return self.random.choice([None, None, self.key(), self.key()[:-1]])

    def as_any_buffer(self, data):
        return data if data is None else self.random.choice([bytes, bytearray, memoryview])(data)

    def reader(self):
        return self.random.choice(
            [(self.db, self.model), self.random.choice(self.snapshots or [(self.db, self.model)])]
        )

    def write_to(self, target, model):
        """Applies one write to `model` and to `target`, which is a database or a batch."""
        key, value, kind = self.key(), self.value(), self.random.random()
        if kind < 0.4:
            target[self.as_any_buffer(key)] = self.as_any_buffer(value)
            model[key] = value
        elif kind < 0.8:
            expires_at = self.random.choice([None, PAST, FUTURE])
            target.put(key, value, expires_at=expires_at)
            model[key] = value
            if expires_at == PAST:
                del model[key]
        elif kind < 0.98:
            target.delete(self.as_any_buffer(key))
            model.pop(key, None)
        elif key < (stop := self.key()):
            target.delete_range(key, self.as_any_buffer(stop))
            for deleted in [k for k in model if key <= k < stop]:
                del model[deleted]

    def write(self):
        self.write_to(self.db, self.model)

    def call_mapping_method(self):
        key, value = self.key(), self.value()
        name, *arguments = self.random.choice([
            ("pop", key), ("pop", key, None), ("__delitem__", key), ("setdefault", key, value),
            ("update", {key: value, self.key(): self.value()}), ("update", [(key, b""), (key, value)]), ("popitem",),
        ])  # fmt: skip
        if name == "popitem":
            self.model = dict(sorted(self.model.items(), reverse=True))  # a dict pops its last item
        self.assertEqual(outcome(getattr(self.db, name), *arguments), outcome(getattr(self.model, name), *arguments))

    def expected_value(self, key):
        return self.random.choice([self.model.get(key), self.model.get(key), None, b""])

    def compare_and_set(self):
        key, value = self.key(), self.random.choice([None, self.value()])
        expected = self.expected_value(key)
        matches = self.model.get(key) == expected
        self.assertEqual(self.db.compare_and_set(key, self.as_any_buffer(expected), value), matches)
        if matches and value is None:
            self.model.pop(key, None)
        elif matches:
            self.model[key] = value

    def write_batch(self):
        batch, changed, holds = self.db.batch(), dict(self.model), True
        for _ in range(self.random.randrange(8)):
            self.write_to(batch, changed)
            if self.random.random() < 0.15:
                key = self.key()
                expected = self.expected_value(key)
                batch.require(key, expected)
                holds &= self.model.get(key) == expected
        if holds:
            batch.commit()
            self.model = changed
        else:
            self.assertRaises(beachdb.ConflictError, batch.commit)
        self.assertEqual(len(batch), 0)

    def read(self):
        reader, model = self.reader()
        key, keys = self.key(), [self.key() for _ in range(self.random.randrange(5))]
        self.assertEqual(outcome(reader.__getitem__, self.as_any_buffer(key)), outcome(model.__getitem__, key))
        self.assertEqual(reader.get(key, 7), model.get(key, 7))
        self.assertEqual(key in reader, key in model)
        self.assertEqual(reader.get_many(map(self.as_any_buffer, keys)), [model.get(k) for k in keys])
        self.assertEqual(bool(reader), bool(model))

    def start_scan(self):
        reader, model = self.reader()
        start, stop, prefix = self.bound(), self.bound(), self.random.choice([None, self.key()[:1], self.bound()])
        items = sorted(
            (key, value)
            for key, value in model.items()
            if key >= (start or b"") and (stop is None or key < stop) and key.startswith(prefix or b"")
        )
        self.assertEqual(reader.count(start, stop, prefix=prefix), len(items))
        reverse, limit = self.random.random() < 0.5, self.random.choice([None, None, self.random.randrange(9)])
        items = items[:: -1 if reverse else 1][:limit]
        scan, records = self.random.choice([(reader.scan, items), (reader.scan_keys, [key for key, _ in items])])
        self.scans.append((scan(self.as_any_buffer(start), stop, prefix=prefix, reverse=reverse, limit=limit), records))

    def continue_scan(self):
        if not self.scans:
            return
        index = self.random.randrange(len(self.scans))
        scan, records = self.scans[index]
        for _ in range(self.random.randrange(30)):
            if not records:
                self.assertIsNone(next(scan, None))
                del self.scans[index]
                return
            self.assertEqual(next(scan), records.pop(0))

    def take_snapshot(self):
        self.snapshots.append((self.db.snapshot(), dict(self.model)))
        if len(self.snapshots) > 3:
            self.snapshots.pop(0)[0].close()

    def clear(self):
        self.db.clear()
        self.model.clear()

    def reorganize(self):
        self.random.choice([self.db.flush, self.db.compact])()

    def reopen(self):
        self.db.close()
        for handle, _ in self.scans + self.snapshots:
            self.assertRaises(beachdb.ClosedError, list, handle)
        self.scans, self.snapshots = [], []
        self.db = self.open(self.path, block_size=256)
