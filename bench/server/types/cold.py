"""Measures the memory and the write latency with collections that are ten times as large as the memory budget."""

import hashlib
import random
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from statistics import median

import servers
from harness.processes import Node, await_idle
from harness.report import Table, progress
from harness.resp import Client, encode, expect
from settings import Settings

ELEMENT_BYTES = 500
ELEMENTS_PER_COMMAND = 200
CLIENT_MEMORY_MIB = 32
PROCESS_MIB = 64  # docs/reference/limits.md allows this much for the program itself.
WRITERS = 4
CACHED_ELEMENTS = 100


def _element(number: int) -> bytes:
    """Returns incompressible bytes that depend only on `number`."""
    return hashlib.shake_128(b"%d" % number).digest(ELEMENT_BYTES)


def _load(node: Node, size: int) -> None:
    with Client(node.port) as client:
        for first in range(0, size, ELEMENTS_PER_COMMAND):
            numbers = range(first, min(first + ELEMENTS_PER_COMMAND, size))
            pairs = [word for number in numbers for word in (b"%d" % number, _element(number))]
            commands = [encode("HSET", "hash", *pairs), encode("ZADD", "zset", *pairs)]
            replies = client.pipeline([*commands, encode("RPUSH", "list", *pairs[1::2])])
            expect("the result of loading", replies, [len(numbers), len(numbers), numbers.stop])
    await_idle([node], 60)


def _write_elements(port: int, size: int, seconds: float) -> int:
    """Changes random elements among the first `size` of each collection. Returns the number of commands."""
    generator = random.Random()
    count = 0
    with Client(port) as client:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            number = generator.randrange(size)
            value = generator.randbytes(ELEMENT_BYTES)
            expect("the reply to HSET", client.call("HSET", "hash", number, value), 0)
            expect("the reply to ZADD", client.call("ZADD", "zset", generator.randrange(size), _element(number)), 0)
            expect("the reply to LSET", client.call("LSET", "list", number, value), b"OK")
            count += 3
    return count


def _measure(node: Node, pool: ProcessPoolExecutor, size: int, seconds: float) -> list[float]:
    """Writes a hot key beside writers of `size` elements, or alone if that is 0. Returns the figures of one row."""
    latencies = []
    with Client(node.port) as client:
        for number in range(CACHED_ELEMENTS):  # The previous load may have evicted these elements.
            reads = [encode("HGET", "hash", number), encode("ZSCORE", "zset", _element(number))]
            client.pipeline([*reads, encode("LINDEX", "list", number)])
        deferred = int(client.info("writes_deferred"))
        writers = [pool.submit(_write_elements, node.port, size, seconds) for _ in range(WRITERS if size else 0)]
        deadline = time.monotonic() + seconds
        while (start := time.monotonic()) < deadline:
            client.call("HINCRBY", "hot", "count", 1)
            latencies.append((time.monotonic() - start) * 1e6)
        others = sum(writer.result() for writer in writers)
        deferred = int(client.info("writes_deferred")) - deferred
    latencies.sort()
    percentiles = [median(latencies), latencies[len(latencies) * 99 // 100], latencies[-1]]
    return [len(latencies) / seconds, *percentiles, others / seconds, deferred / seconds]


def cold(settings: Settings, directory: Path) -> list[Table]:
    size = 10 * settings.memory * 2**20 // (3 * ELEMENT_BYTES)
    loads = {"alone": 0, "beside writers of cached elements": CACHED_ELEMENTS, "beside writers of cold elements": size}
    results: dict[str, list[list[float]]] = {name: [] for name in loads}
    options = ["--direct-reads", "--memory", f"{settings.memory}mb", "--client-memory", f"{CLIENT_MEMORY_MIB}mb"]
    # The other writers are processes, so that the hot writer's latency includes no wait for Python's global lock.
    with servers.beachdb(settings, directory / "BeachDB", *options) as node, ProcessPoolExecutor(WRITERS) as pool:
        progress(f"loading a hash, a list and a sorted set of {size:,} elements each")
        _load(node, size)
        for _ in range(settings.rounds):
            for name, elements in loads.items():
                results[name].append(_measure(node, pool, elements, settings.cold_ms / 1000))
        peak = node.memory_bytes("VmHWM") / 2**20
    bound = settings.memory + CLIENT_MEMORY_MIB + PROCESS_MIB
    memory = Table(["memory budget, MiB", "elements, MiB", "peak resident size, MiB", "bound, MiB", "within the bound"])
    verdict = "yes" if peak <= bound else "**no**"
    memory.rows.append([str(settings.memory), str(10 * settings.memory), f"{peak:.0f}", str(bound), verdict])
    columns = ["per second", "p50, us", "p99, us", "highest, us", "other writes per second", "deferred per second"]
    latency = Table(["writer of a hot key", *columns])
    for name, rounds in results.items():
        latency.rows.append([name, *(f"{median(column):,.0f}" for column in zip(*rounds, strict=True))])
    return [memory, latency]
