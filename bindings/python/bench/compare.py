"""Compares the package beachdb with rocksdict, plyvel, lmdb and sqlite3, on one thread.

Each round runs all packages in a new order, on new databases. Keys have 16 bytes and arrive in random order. Values
have 100 bytes, of which half are compressible. Reads run after a compaction, with a warm cache. The table shows the
median number of records per second, and in parentheses the ratio of beachdb's median to it.
"""

import argparse
import os
import random
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

from stores import STORES, Records, Store

Clock = Callable[[], float]


def measure(name: str, directory: Path, records: Records, clock: Clock) -> Iterator[tuple[str, float]]:
    """Runs all workloads on one package, and yields the name and the records per second of each."""

    def rate(count: int, work: Callable[[], int | None]) -> float:
        start = clock()
        found = work()
        elapsed = clock() - start
        if found is not None and found != count:
            sys.exit(f"compare.py: {name} returned {found} results instead of {count}")
        return count / elapsed

    def put_batches(store: Store, batches: list[Records]) -> None:
        for batch in batches:
            store.put_batch(batch)

    def scan(store: Store, starts: list[bytes], limit: int) -> int:
        found = 0
        for start in starts:
            for _ in store.scan(start, limit):
                found += 1
        return found

    batches = [records[i : i + 1000] for i in range(0, len(records), 1000)]
    with closing(STORES[name](directory / "synced", True)) as store:
        store.put_each(records[-10:])  # The first commits create the log files.
        few = records[: len(records) // 200]
        yield "put, synced", rate(len(few), lambda: store.put_each(few))
        yield "batches of 1,000, synced", rate(len(records), lambda: put_batches(store, batches))
    with closing(STORES[name](directory / "single", False)) as store:
        some = records[: len(records) // 5]
        yield "put", rate(len(some), lambda: store.put_each(some))
    with closing(STORES[name](directory / "loaded", False)) as store:
        yield "batches of 1,000", rate(len(records), lambda: put_batches(store, batches))
        store.prepare_reads()
        keys = [key for key, _ in random.Random(2).sample(records, len(records) // 2)]
        missing = [key[:-1] + b"x" for key in keys]
        groups = [keys[i : i + 100] for i in range(0, len(keys), 100)]
        starts = [key for key in keys[: len(keys) // 10] if key < b"f"]  # Ten records follow each of these keys.
        store.get_each(keys)
        scan(store, [b"0"], len(records))
        yield "get", rate(len(keys), lambda: store.get_each(keys))
        yield "get of a missing key", rate(len(missing), lambda: len(missing) - store.get_each(missing))
        yield "gets of 100 keys", rate(len(keys), lambda: sum(map(store.get_many, groups)))
        yield "scans of 10 records", rate(10 * len(starts), lambda: scan(store, starts, 10))
        yield "scan of all records", rate(len(records), lambda: scan(store, [b"0"], len(records)))


def print_table(rates: dict[str, dict[str, list[float]]]) -> None:
    print("| records per second | " + " | ".join(STORES) + " |")
    print("|---|" + "---:|" * len(STORES))
    for workload, by_store in rates.items():
        ours, *peers = (statistics.median(by_store[name]) for name in STORES)
        cells = [f"{ours:,.0f}"] + [f"{peer:,.0f} ({ours / peer:.2f})" for peer in peers]
        print(f"| {workload} | " + " | ".join(cells) + " |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--records", type=int, default=100_000, help="at least 10,000 (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=5, help="default: %(default)s")
    parser.add_argument("--dir", type=Path, default=Path(), help="where to create the temporary databases")
    parser.add_argument("--cpu", action="store_true", help="measure the process's CPU time instead of elapsed time")
    options = parser.parse_args()
    if options.records < 10_000 or options.rounds < 1:
        parser.error("use at least 10,000 records and one round")

    generator = random.Random(1)
    records = [(generator.randbytes(8).hex().encode(), generator.randbytes(50) * 2) for _ in range(options.records)]
    rates: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for number in range(options.rounds):
        print(f"round {number + 1} of {options.rounds}", file=sys.stderr)
        for name in generator.sample(list(STORES), len(STORES)):
            with tempfile.TemporaryDirectory(dir=options.dir) as directory:
                # Commit the removal of the previous databases, so that the next sync does not include it.
                descriptor = os.open(directory, os.O_RDONLY)
                os.fsync(descriptor)
                os.close(descriptor)
                clock = time.process_time if options.cpu else time.perf_counter
                for workload, value in measure(name, Path(directory), records, clock):
                    rates[workload][name].append(value)
    print_table(rates)


if __name__ == "__main__":
    main()
