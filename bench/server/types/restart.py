"""Measures the memory of a server with much data, and the time until it serves again after kill -9."""

import time
from functools import partial
from pathlib import Path
from statistics import median

import servers
from harness.load import LoadGenerator
from harness.processes import Node, NotReadyError, await_idle, await_result
from harness.report import Table, progress
from harness.resp import Client, expect
from settings import Settings

VALUE_BYTES = 1000
WAIT_SECONDS = 600


def _rewrite_append_only_file(node: Node) -> None:
    """Replaces the logged commands with a snapshot, as Redis by default does when the file has grown."""

    def check_finished() -> None:
        if client.info("aof_rewrite_in_progress") != "0":
            raise NotReadyError("Redis is still rewriting its append-only file")

    with Client(node.port) as client:
        client.call("BGREWRITEAOF")
        await_result(check_finished, [node], WAIT_SECONDS)
        expect("the result of the rewrite", client.info("aof_last_bgrewrite_status"), "ok")


def _restart_seconds(node: Node, marker: bytes) -> float:
    """Writes `marker`, and kills the server. Returns the time from the kill until a new process returns the marker."""

    def read_marker() -> None:
        with Client(node.port) as reader:
            expect("the last write before the kill", reader.call("GET", "marker"), marker)

    with Client(node.port) as client:
        client.call("SET", "marker", marker)
    start = time.monotonic()
    node.kill()
    node.start()
    await_result(read_marker, [node], WAIT_SECONDS, pause=0.002)
    return time.monotonic() - start


def restart(settings: Settings, directory: Path) -> list[Table]:
    run = partial(LoadGenerator(settings.bench_load).run, value_bytes=VALUE_BYTES, pipeline=16)
    with servers.compared(settings, directory / "servers", ["Redis"]) as nodes:
        for name, node in nodes.items():
            progress(f"loading {settings.keys:,} keys into {name}")
            run(node, set=1, keys=settings.keys, order="once")
            if name in servers.PEERS:
                _rewrite_append_only_file(node)
            await_idle([node], WAIT_SECONDS)
        memory: dict[str, list[int]] = {name: [] for name in nodes}
        seconds: dict[str, list[float]] = {name: [] for name in nodes}
        for number in range(settings.rounds):
            for name, node in nodes.items():
                run(node, get=1, keys=settings.keys, ms=4 * settings.ms)  # This fills the cache.
                run(node, set=1, keys=settings.keys // 50 + 1, order="once")
                memory[name].append(node.memory_bytes("RssAnon") + node.memory_bytes("RssShmem"))
                seconds[name].append(_restart_seconds(node, b"%d" % number))
                run(node, get=1, keys=settings.keys, ms=settings.ms)  # This fails if it misses a key.
                await_idle([node], WAIT_SECONDS)
    table = Table(["system", "values, MB", "memory besides the page cache, MiB", "serves again after, s"])
    for name, times in seconds.items():
        spread = f"{median(times):.2f} ({min(times):.2f}-{max(times):.2f})"
        table.rows.append([name, f"{settings.keys * VALUE_BYTES / 1e6:.0f}", str(max(memory[name]) >> 20), spread])
    return [table]
