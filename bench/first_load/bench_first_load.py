"""Measures the CPU time in which Redis and beachd load the same files of Redis. See bench/README.md."""

import argparse
import os
import random
import shutil
import statistics
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from harness.command_line import CommandLine, built_program, data_folder, prepare_run
from harness.machine import describe_commit, describe_machine, first_line
from harness.processes import HOST, BenchError, Node, await_idle, await_result, free_port
from harness.report import Table
from harness.resp import Client, Word, encode, expect

Commands = Iterator[list[Word]]


def text(rng: random.Random, size: int) -> str:
    return rng.randbytes(size // 2).hex()


def strings(rng: random.Random, elements: int) -> Commands:
    for i in range(elements):
        ttl: list[Word] = ["EX", 1_000_000] if i % 4 == 0 else []
        yield ["SET", f"session:{i}", text(rng, 100), *ttl]


def add_element(rng: random.Random, key: int, element: int) -> list[Word]:
    value = text(rng, 20)
    commands: list[list[Word]] = [
        ["HSET", f"user:{key}", f"field{element}", value],
        ["RPUSH", f"queue:{key}", value],
        ["SADD", f"tags:{key}", value],
        ["ZADD", f"rank:{key}", rng.randrange(1_000_000), value],
    ]
    return commands[key % 4]


def small_collections(rng: random.Random, elements: int) -> Commands:
    return (add_element(rng, i // 10, i % 10) for i in range(elements))


def large_collections(rng: random.Random, elements: int) -> Commands:
    return (add_element(rng, i % 20, i) for i in range(elements))


def mixed_writes(rng: random.Random, elements: int) -> Commands:
    for i, command in enumerate(strings(rng, elements // 2)):
        yield command
        yield add_element(rng, rng.randrange(max(elements // 20, 1)), i % 10)


@dataclass
class Section:
    description: str
    commands: Callable[[random.Random, int], Commands]
    appendonly: str = "no"


SECTIONS = {
    "strings": Section("a snapshot of strings of 100 bytes, a quarter of which have a TTL", strings),
    "small": Section("a snapshot of hashes, lists, sets and sorted sets of ten elements", small_collections),
    "large": Section("a snapshot of twenty such collections", large_collections),
    "log": Section("an append-only file in which half of the commands set strings", mixed_writes, "yes"),
}


@contextmanager
def loaded_server(program: list[str], folder: Path, section: Section) -> Iterator[tuple[Node, Client]]:
    port = free_port()
    options = ["--bind", HOST, "--port", str(port), "--dir", str(folder), "--save", ""]
    options += ["--appendonly", section.appendonly, "--auto-aof-rewrite-percentage", "0"]
    node = Node(folder, port, [*program, *options])
    node.start()
    try:
        with await_result(lambda: Client(port), [node]) as client:
            await_result(lambda: bytes(client.call("PING")), [node], seconds=3600, pause=0.05)
            yield node, client
    finally:
        node.kill()


def write_files(redis: str, folder: Path, section: Section, elements: int) -> int:
    """Returns the number of keys."""
    with loaded_server([redis], folder, section) as (_, client):
        batch = []
        for words in section.commands(random.Random(1), elements):
            batch.append(encode(*words))
            if len(batch) == 1000:
                client.pipeline(batch)
                batch.clear()
        client.pipeline(batch)
        client.call(*(["SAVE"] if section.appendonly == "no" else ["WAITAOF", "1", "0", "0"]))
        return int(client.call("DBSIZE"))


def measure(name: str, work: Path, arguments: argparse.Namespace) -> list[str]:
    section, files, copy = SECTIONS[name], work / name, work / "copy"
    keys = write_files(arguments.redis, files, section, arguments.elements)
    beachd = [built_program("beachd"), "redis-server", "--http-port", "off", *arguments.beachd_options]
    times: list[list[float]] = [[], []]
    for _ in range(arguments.rounds):
        for seconds, program in zip(times, ([arguments.redis], beachd), strict=True):
            shutil.copytree(files, copy)
            with loaded_server(program, copy, section) as (node, client):
                await_idle([node], 600)
                seconds.append(node.cpu_seconds())
                if len(seconds) == 1:
                    expect(f"the number of keys in {name}", client.call("DBSIZE"), keys)
            shutil.rmtree(copy)
    size = sum(path.stat().st_size for path in files.rglob("*") if path.is_file())
    of_redis, of_beachd = (statistics.median(seconds) for seconds in times)
    cells = [f"{size / 2**20:.0f} MiB", f"{of_redis:.2f} s", f"{of_beachd:.2f} s", f"{of_beachd / of_redis:.1f}"]
    return [name, str(keys), *cells]


def main() -> int:
    parser = CommandLine(
        "scripts/bench/bench-first-load",
        "Measures the CPU time in which Redis and beachd load the same files of Redis.",
        "REDIS names redis-server, BEACHDB_BIN_DIR the folder of beachd, and DIR the folder for the data.",
        {name: section.description for name, section in SECTIONS.items()},
    )
    parser.add_numbers(("elements", 2_000_000, "the strings, elements or commands"), ("rounds", 3, "the loads"))
    arguments = parser.parse()
    arguments.redis = os.environ.get("REDIS") or "build/conda/redis-server/bin/redis-server"
    programs = [built_program("beachd"), arguments.redis]
    prepare_run("bench-first-load", "bench WHAT=first-load", programs, [data_folder()])
    print(
        f"- Versions: {'; '.join(first_line(program, '--version') for program in programs)}. {describe_commit()}\n"
        f"- Machine: {describe_machine(data_folder())}\n"
    )
    table = Table(["Section", "Keys", "Files", "CPU time of Redis", "CPU time of beachd", "Ratio"])
    with tempfile.TemporaryDirectory(prefix="bench-first-load.", dir=data_folder()) as work:
        try:
            table.rows += [measure(name, Path(work).resolve(), arguments) for name in arguments.sections]
        except BenchError as error:
            print(f"**Failed:** {error}")
            return 1
    print(table.markdown())
    return 0


if __name__ == "__main__":
    sys.exit(main())
