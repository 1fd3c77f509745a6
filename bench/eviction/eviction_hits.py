"""Replays one Zipf trace against beachd and Redis, as a client that stores each key that it misses."""

import random
from collections import OrderedDict
from statistics import mean

from eviction_setup import KEY_OVERHEAD_BYTES, VALUE_BYTES, EvictionSetup, info_number, verdict
from harness.processes import BenchError, Node
from harness.report import Table, progress
from harness.resp import Client, encode

STAGES = 100  # The keys are counted after each stage. The first half of the stages is the warm-up.
BATCH = 50
REQUESTS_PER_KEY = 10
Trace = list[list[bytes]]


def draw_trace(setup: EvictionSetup) -> Trace:
    generator = random.Random(setup.seed)
    names = [b"%016d" % number for number in range(setup.keys)]
    generator.shuffle(names)
    weights = [rank**-0.99 for rank in range(1, setup.keys + 1)]
    return [generator.choices(names, weights, k=setup.keys * REQUESTS_PER_KEY // STAGES + 1) for _ in range(STAGES)]


def replay(node: Node, trace: Trace, wanted_keys: float | None = None) -> tuple[float, float]:
    """Returns the hit rate in percent, and the mean number of keys. With `wanted_keys`, it steers Redis's limit."""
    value = random.randbytes(VALUE_BYTES)
    rates, counts = [], []
    with Client(node.port) as client:
        for stage in trace:
            misses = 0
            for start in range(0, len(stage), BATCH):
                keys = stage[start : start + BATCH]
                # Large replies would take a varying part of Redis's limit, so the values stay on the server.
                sizes = client.pipeline([encode("STRLEN", key) for key in keys])
                missed = dict.fromkeys(key for key, size in zip(keys, sizes, strict=True) if size == 0)
                client.pipeline([encode("SET", key, value) for key in missed])
                misses += len(missed)
            rates.append(100 - 100 * misses / len(stage))
            counts.append(client.call("DBSIZE"))
            if wanted_keys is not None:
                limit = info_number(node, "maxmemory") or info_number(node, "used_memory")
                client.call("CONFIG", "SET", "maxmemory", limit + round((wanted_keys - counts[-1]) * VALUE_BYTES / 2))
    return mean(rates[STAGES // 2 :]), mean(counts[STAGES // 2 :])


def exact_lru_rate(trace: Trace, capacity: float) -> float:
    cache: OrderedDict[bytes, None] = OrderedDict()
    rates = []
    for stage in trace:
        hits = 0
        for key in stage:
            hits += key in cache
            cache[key] = None
            cache.move_to_end(key)
            if len(cache) > capacity:
                cache.popitem(last=False)
        rates.append(100 * hits / len(stage))
    return mean(rates[STAGES // 2 :])


def measure_hits(setup: EvictionSetup) -> Table:
    table = Table(["policy", "hits, %", "Redis, %", "exact LRU, %", "keys", "Redis's keys", "at most 3 points lower"])
    trace = draw_trace(setup)
    limit = setup.keys * (len(trace[0][0]) + VALUE_BYTES + KEY_OVERHEAD_BYTES) // 10
    for policy in ("allkeys-lru", "allkeys-lfu"):
        progress(f"hits: {policy}")
        with setup.serve(setup.beachd_command(policy, limit)) as node:
            rate, keys = replay(node, trace)
        with setup.serve([setup.redis, "--save", "", "--maxmemory-policy", policy]) as node:
            redis_rate, redis_keys = replay(node, trace, keys)
        if abs(redis_keys - keys) > keys / 50:
            raise BenchError(f"Redis has held {redis_keys:.0f} keys instead of {keys:.0f}; raise --keys")
        rates = [f"{number:.1f}" for number in (rate, redis_rate, exact_lru_rate(trace, keys))]
        table.rows.append([policy, *rates, f"{keys:.0f}", f"{redis_keys:.0f}", verdict(meets=rate >= redis_rate - 3)])
    return table
