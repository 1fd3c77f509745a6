"""Measures the pause of the writers at the end of `beach copy --live`. See bench/README.md."""

import os
import random
import resource
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.command_line import CommandLine, built_program, data_folder, prepare_run
from harness.machine import describe_commit, describe_machine, first_line
from harness.processes import BenchError, Node, NotReadyError, Process, await_result, run_program
from harness.report import Table, progress
from harness.resp import Client, encode, expect
from harness.systems import BeachDb, running_server

SECTIONS = {"back": "from a cluster of three nodes to Redis", "in": "from Redis to a cluster of three nodes"}
ENVIRONMENT = """environment:
  BEACHDB_BIN_DIR  the folder of beachd and beach (bin)
  REDIS            redis-server (the one that `make bench WHAT=copy` installs into build)
  DIR              the folder for the data (build)"""
REDIS = os.environ.get("REDIS") or "build/conda/redis-server/bin/redis-server"
WRITES_PER_PIPELINE = 100
TIMEOUT_SECONDS = 3600


def write_of(number: int, rng: random.Random) -> bytes:
    """Returns a write to the key with this number, which also decides the key's type."""
    key, value = f"key:{number}", rng.randbytes(50).hex()
    parts = [value[i : i + 20] for i in range(0, len(value), 20)]
    match number % 20:
        case 0:
            return encode("RPUSH", key, *parts)
        case 1:
            return encode("ZADD", key, *(word for i, part in enumerate(parts) for word in (str(i), part)))
        case 2 | 3:
            return encode("HSET", key, *(word for i, part in enumerate(parts) for word in (f"field{i}", part)))
        case 4 | 5 | 6 | 7:
            return encode("SET", key, value, "EX", "86400")
    return encode("SET", key, value)


def write_until(stops: threading.Event, source: Node, keys: int, rate: int) -> int:
    """Changes random keys, and returns the number of writes, which the key `writes` also holds."""
    rng, began, writes = random.Random(2), time.monotonic(), 0
    with Client(source.port) as client:
        while not stops.wait(began + writes / rate - time.monotonic()):
            batch = [write_of(rng.randrange(keys), rng) for _ in range(WRITES_PER_PIPELINE - 1)]
            writes = client.pipeline([*batch, encode("INCRBY", "writes", str(WRITES_PER_PIPELINE))])[-1]
    return writes


def cpu_seconds(nodes: Sequence[Node]) -> float:
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    return ended.ru_utime + ended.ru_stime + sum(node.cpu_seconds() for node in nodes)


def measure(section: str, cluster: BeachDb, redis: Node, keys: int, rate: int) -> Iterator[str]:
    """Follows the steps of the manual, and yields the cells of a row."""
    source, target = (cluster.leader(), redis) if section == "back" else (redis, cluster.leader())
    nodes, rng, stops = [*cluster.nodes, redis], random.Random(1), threading.Event()
    command = [built_program("beach"), "--connect", ",".join(node.address for node in cluster.nodes)]
    command += ["copy", redis.address, "--live", *(["--back"] if section == "back" else [])]
    progress(f"{section}: loading {keys} keys")
    with Client(source.port) as client:
        for first in range(0, keys, 2000):
            client.pipeline([write_of(number, rng) for number in range(first, min(first + 2000, keys))])
    live = Process(command, redis.directory.with_name("beach.log"))

    def has_caught_up() -> None:
        if live.has_exited:
            raise BenchError(live.log_tail())
        if "caught up" not in live.log_tail():
            raise NotReadyError("the copy has not caught up")

    progress(f"{section}: copying")
    with ThreadPoolExecutor() as pool:
        began, writer = time.monotonic(), pool.submit(write_until, stops, source, keys, rate)
        try:
            live.start()
            await_result(has_caught_up, nodes, TIMEOUT_SECONDS, pause=0.1)
        finally:
            stops.set()
    stopped, cpu_before = time.monotonic(), cpu_seconds(nodes)
    finish = run_program([*command, "--finish"], TIMEOUT_SECONDS)
    pause, cpu = time.monotonic() - stopped, cpu_seconds(nodes) - cpu_before
    live.kill()
    if "safe to switch" not in finish.stdout:
        raise BenchError(finish.stdout + finish.stderr)
    with Client(target.port) as client:
        expect("the keys of the target", client.call("DBSIZE"), keys + 1)
        expect("the writes in the target", int(client.call("GET", "writes")), writer.result())
    yield from (SECTIONS[section], f"{writer.result() / (stopped - began):.0f}")
    yield from (f"{seconds:.1f}" for seconds in (stopped - began, pause, cpu))


def main() -> int:
    parser = CommandLine(
        "scripts/bench/bench-copy",
        "Measures how long the writers stop for `beach copy --finish`. Prints Markdown to stdout.",
        ENVIRONMENT,
        SECTIONS,
    )
    parser.add_numbers(("keys", 1_000_000, "number of keys"), ("rate", 2000, "writes per second during the copy"))
    setup, beachd = parser.parse(), built_program("beachd")
    prepare_run("bench-copy", "bench WHAT=copy", [beachd, built_program("beach"), REDIS], [data_folder()])
    print(
        f"- Versions: {'; '.join(first_line(server, '--version') for server in (beachd, REDIS))}. {describe_commit()}\n"
        f"- Machine: {describe_machine(data_folder())}\n"
        f"- Settings: {setup.keys} keys. Further options of beachd: {' '.join(setup.beachd_options) or 'none'}.\n"
    )
    table = Table(["direction", "writes per second", "until caught up, s", "writers stopped, s", "CPU meanwhile, s"])
    for section in setup.sections:
        with (
            tempfile.TemporaryDirectory(dir=data_folder()) as folder,
            BeachDb(beachd, Path(folder), setup.beachd_options) as cluster,
            running_server([REDIS, "--save", ""], Path(folder) / "redis") as redis,
        ):
            table.rows.append(list(measure(section, cluster, redis, setup.keys, setup.rate)))
    print(table.markdown())
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except BenchError as error:
        sys.exit(f"bench-copy: {error}")
