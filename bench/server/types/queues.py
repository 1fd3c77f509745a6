"""Uses a list, a sorted set and a stream as queues at the same time, and reports their rates and costs over time."""

import os
import threading
import time
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from contextlib import suppress
from pathlib import Path

import servers
from harness.report import Table, kilo, progress
from harness.resp import Client, encode, expect
from settings import Settings

BACKLOG = 10_000  # The queues stay far above the inline limit.
BATCH = 50
KINDS = ["list", "sorted set", "stream"]


def _element(number: int) -> bytes:
    return b"%020d" % number + os.urandom(80)


def _push(kind: str, number: int) -> bytes:
    if kind == "list":
        return encode("RPUSH", kind, _element(number))
    if kind == "sorted set":
        return encode("ZADD", kind, number, _element(number))
    return encode("XADD", kind, "*", "job", _element(number))


def _push_and_pop(client: Client, kind: str, oldest: int) -> list[bytes]:
    """Adds a batch of elements, and returns the batch that it has removed from the other end."""
    pushes = [_push(kind, oldest + BACKLOG + i) for i in range(BATCH)]
    if kind == "list":
        return client.pipeline(pushes + [encode("LPOP", kind)] * BATCH)[BATCH:]
    if kind == "sorted set":
        return [reply[0] for reply in client.pipeline(pushes + [encode("ZPOPMIN", kind)] * BATCH)[BATCH:]]
    read = encode("XREADGROUP", "GROUP", "group", "worker", "COUNT", BATCH, "STREAMS", kind, ">")
    entries = client.pipeline([*pushes, read])[BATCH][0][1]
    ids = [entry[0] for entry in entries]
    replies = client.pipeline([encode("XACK", kind, "group", *ids), encode("XTRIM", kind, "MINID", ids[-1])])
    expect("the reply to XACK", replies[0], BATCH)
    return [entry[1][1] for entry in entries]


def _run_queue(port: int, kind: str, rate: int | None, popped: dict[str, int], stop: threading.Event) -> None:
    with Client(port) as client:
        while not stop.is_set():
            start, oldest = time.monotonic(), popped[kind]
            numbers = [int(element[:20]) for element in _push_and_pop(client, kind, oldest)]
            expect(f"the batch from the {kind}", numbers, list(range(oldest, oldest + BATCH)))
            popped[kind] += BATCH
            if rate:
                stop.wait(start + BATCH / rate - time.monotonic())


def _disk_bytes(directory: Path) -> int:
    total = 0
    for path in directory.rglob("*"):
        with suppress(FileNotFoundError):  # A compaction may have deleted the file.
            total += path.stat().st_blocks * 512
    return total


def queues(settings: Settings, directory: Path) -> list[Table]:
    rate_columns = [f"{kind}, per second" for kind in KINDS]
    table = Table(["seconds", *rate_columns, "CPU per element, us", "resident, MiB", "directory, MiB"])
    popped = dict.fromkeys(KINDS, 0)
    stop = threading.Event()
    with servers.beachdb(settings, directory / "BeachDB") as node, ThreadPoolExecutor(len(KINDS)) as pool:
        with Client(node.port) as client:
            client.call("XGROUP", "CREATE", "stream", "group", 0, "MKSTREAM")
            for first in range(0, BACKLOG, 500):
                client.pipeline([_push(kind, first + i) for kind in KINDS for i in range(500)])
        futures = [pool.submit(_run_queue, node.port, kind, settings.rate, popped, stop) for kind in KINDS]
        try:
            start = time.monotonic()
            for end in [*range(settings.interval, settings.seconds, settings.interval), settings.seconds]:
                before, cpu_before, time_before = dict(popped), node.cpu_seconds(), time.monotonic()
                for failed in wait(futures, start + end - time_before, FIRST_EXCEPTION).done:
                    failed.result()
                counts = [popped[kind] - before[kind] for kind in KINDS]
                row = [str(end), *(kilo(count / (time.monotonic() - time_before)) for count in counts)]
                row.append(f"{(node.cpu_seconds() - cpu_before) / max(1, sum(counts)) * 1e6:.1f}")
                row += [f"{size / 2**20:.0f}" for size in (node.memory_bytes("VmRSS"), _disk_bytes(node.directory))]
                table.rows.append(row)
                progress("; ".join(f"{name}: {cell}" for name, cell in zip(table.header, row, strict=True)))
        finally:
            stop.set()
        for future in futures:
            future.result()
    return [table]
