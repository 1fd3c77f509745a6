"""Measures the size, the resources and the speed of a cache that gets new keys as fast as it takes them."""

import itertools
import random
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from statistics import median

from eviction_setup import KEY_OVERHEAD_BYTES, VALUE_BYTES, EvictionSetup, info_number, verdict
from harness.load import LoadGenerator
from harness.processes import BenchError, Node
from harness.report import Table, kilo, progress
from harness.resp import Client, encode

WRITERS = 4
PIPELINE_VALUES = 128
NAME_DIGITS = 16
NAMES: int = 10**NAME_DIGITS
# Each function maps the numbers of the writes to distinct keys.
ORDERS: dict[str, Callable[[int], int]] = {
    "ascending": lambda number: number,
    "descending": lambda number: NAMES - 1 - number,
    "random": lambda number: number * 6180339887498949 % NAMES,
}


class Flood:
    """Writes new keys, which are strings, or hashes if `fields` is above 1."""

    def __init__(self, node: Node, order: str, fields: int = 1) -> None:
        self.key_bytes = NAME_DIGITS + fields * VALUE_BYTES + KEY_OVERHEAD_BYTES
        self._node = node
        self._order = ORDERS[order]
        self._fields = fields
        self._numbers = itertools.count()
        self._values = itertools.cycle([random.randbytes(VALUE_BYTES) for _ in range(9973)])

    def write(self, size: int) -> Iterator[None]:
        """Writes `size` bytes, and yields every 20 ms meanwhile, so that the caller can take a sample."""
        with ThreadPoolExecutor(WRITERS) as pool:
            writers = [pool.submit(self._write_keys, size // self.key_bytes // WRITERS) for _ in range(WRITERS)]
            while wait(writers, timeout=0.02).not_done:
                yield
            for writer in writers:
                writer.result()
        yield

    def _write_keys(self, count: int) -> None:
        depth = PIPELINE_VALUES // self._fields
        with Client(self._node.port) as client:
            for left in range(count, 0, -depth):
                client.pipeline([self._next_command() for _ in range(min(left, depth))])

    def _next_command(self) -> bytes:
        key = str(self._order(next(self._numbers))).zfill(NAME_DIGITS)
        if self._fields == 1:
            return encode("SET", key, next(self._values))
        return encode("HSET", key, *(word for i in range(self._fields) for word in (b"%d" % i, next(self._values))))


def measure_peak(setup: EvictionSetup) -> Table:
    table = Table(["keys", "samples", "largest size / limit", "last size / limit", "below 1.4"])
    for order, fields in [*((order, 1) for order in ORDERS), ("random", 32)]:
        name = f"{order} strings" if fields == 1 else f"{order} hashes of {fields} fields"
        progress(f"peak: {name}")
        with setup.serve(setup.beachd_command("allkeys-lru", setup.limit)) as node, Client(node.port) as client:
            flood = Flood(node, order, fields)
            sizes = [client.call("DBSIZE") * flood.key_bytes / setup.limit for _ in flood.write(8 * setup.limit)]
        peak = max(sizes)
        table.rows.append([name, str(len(sizes)), f"{peak:.2f}", f"{sizes[-1]:.2f}", verdict(meets=peak < 1.4)])
    return table


def measure_growth(setup: EvictionSetup) -> Table:
    table = Table(["written / limit", "most disk, MiB", "most anonymous memory, MiB", "disk below 2.3 x + 1.2 GiB"])
    with setup.serve(setup.beachd_command("allkeys-lru", setup.limit)) as node:
        flood = Flood(node, "random")
        for written in range(0, 50, 10):
            stage = f"{written} to {written + 10}"
            progress(f"growth: {stage} times the limit")
            samples = [(node.stored_bytes(), node.memory_bytes("RssAnon")) for _ in flood.write(10 * setup.limit)]
            disk, memory = (max(column) for column in zip(*samples, strict=True))
            fits = disk < 2.3 * setup.limit + 1.2 * 2**30
            table.rows.append([stage, f"{disk / 2**20:.0f}", f"{memory / 2**20:.0f}", verdict(meets=fits)])
    return table


def rate_of_sets(setup: EvictionSetup, policy: str) -> int:
    """Writes twice the limit to a new server, and returns the rate of further SETs, almost all of new keys."""
    with setup.serve(setup.beachd_command(policy, setup.limit)) as node:
        for _ in Flood(node, "random").write(2 * setup.limit):
            node.check()
        before = info_number(node, "evicted_keys")
        result = LoadGenerator(setup.bench_load).run(
            node, set=1, connections=50, value_bytes=VALUE_BYTES, keys=10**9, ms=setup.ms, seed=setup.seed
        )
        if policy != "noeviction" and info_number(node, "evicted_keys") - before < result.requests / 2:
            raise BenchError("fewer than half of the writes have caused an eviction; raise --ms or lower --mb")
        return result.per_second


def measure_rate(setup: EvictionSetup) -> Table:
    rates: dict[str, list[int]] = {"noeviction": [], "allkeys-lru": []}
    for number in range(setup.rounds):
        progress(f"rate: round {number + 1} of {setup.rounds}")
        for policy in sorted(rates, reverse=number % 2 == 0):
            rates[policy].append(rate_of_sets(setup, policy))
    ratio = median(rates["allkeys-lru"]) / median(rates["noeviction"])
    cells = [f"{kilo(median(rounds))} ({kilo(min(rounds))} to {kilo(max(rounds))})" for rounds in rates.values()]
    row = ["SET of 1 KiB, 50 clients", *cells, f"{ratio:.2f}", verdict(meets=ratio >= 0.7)]
    return Table(["per second", *rates, "ratio", "at least 0.7"], [row])
