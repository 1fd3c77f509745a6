"""Compares the time of commands on a large collection with their time on a small one."""

import random
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from statistics import median

import servers
from harness.processes import BenchError, Node, await_idle
from harness.report import Rounds, Table, Target, progress, target_row, target_table
from harness.resp import Client, encode, expect
from settings import Settings

KEY = "collection"
PIPELINE = 16
MOST_REQUESTS = 8000
ELEMENTS_PER_COMMAND = 2000
# The name and the score of element i are both FIRST + i. All names have ten digits, which makes encoding them cheap.
FIRST = 1_000_000_000
TYPES = [
    ("sorted set", "ZADD", "ZCARD", ["ZRANK", "ZCOUNT", "ZPOPMIN"]),
    ("list", "RPUSH", "LLEN", ["LINDEX"]),
    ("set", "SADD", "SCARD", ["SRANDMEMBER"]),
]

Request = tuple[bytes, Callable[[object], bool]]  # a command, and a check of its reply


def _load_commands(add: str, size: int) -> Iterator[bytes]:
    copies = 2 if add == "ZADD" else 1
    prefix = encode(add, KEY).partition(b"\r\n")[2]
    for start in range(FIRST, FIRST + size, ELEMENTS_PER_COMMAND):
        numbers = range(start, min(start + ELEMENTS_PER_COMMAND, FIRST + size))
        elements = b"".join([b"$10\r\n%d\r\n" % number * copies for number in numbers])
        yield b"*%d\r\n%b%b" % (2 + copies * len(numbers), prefix, elements)


def _load(node: Node, add: str, count: str, size: int) -> None:
    start = time.monotonic()
    with Client(node.port) as client:
        client.load(_load_commands(add, size))
        expect(count, client.call(count, KEY), size)
    progress(f"{add} loaded {size:,} elements in {time.monotonic() - start:.1f} s")
    await_idle([node], 60)


def _request(command: str, size: int, number: int, generator: random.Random) -> Request:
    """Returns the request with the given number, which counts from 0 over all rounds."""
    index = generator.randrange(size)
    if command == "ZRANK":
        return encode(command, KEY, FIRST + index), lambda reply: reply == index
    if command == "ZCOUNT":
        low, high = sorted([index, generator.randrange(size)])
        return encode(command, KEY, FIRST + low, FIRST + high), lambda reply: reply == high - low + 1
    if command == "ZPOPMIN":
        return encode(command, KEY), lambda reply: isinstance(reply, list) and int(reply[0]) == FIRST + number
    if command == "LINDEX":
        return encode(command, KEY, index), lambda reply: reply == b"%d" % (FIRST + index)
    return encode(command, KEY), lambda reply: isinstance(reply, bytes) and 0 <= int(reply) - FIRST < size


def _run(node: Node, requests: list[Request], rounds: Rounds) -> None:
    commands = [command for command, _ in requests]
    replies = []
    with Client(node.port) as client:
        cpu_before, start = node.cpu_seconds(), time.perf_counter()
        for i in range(0, len(commands), PIPELINE):
            replies += client.pipeline(commands[i : i + PIPELINE])
        rounds.add(len(commands), time.perf_counter() - start, node.cpu_seconds() - cpu_before)
    for (command, is_correct), reply in zip(requests, replies, strict=True):
        if not is_correct(reply):
            raise BenchError(f"{command!r} got the wrong reply {reply!r}")


def _delete(node: Node) -> Rounds:
    rounds = Rounds()
    with Client(node.port) as client:
        client.call("SET", "warm-up", 1)  # The first sync after a pause is slower than the following ones.
    _run(node, [(encode("DEL", KEY), lambda reply: reply == 1)], rounds)
    await_idle([node], 60)
    return rounds


def scale(settings: Settings, directory: Path) -> list[Table]:
    sizes = [settings.small, settings.large]
    count = min(MOST_REQUESTS, min(sizes) // (4 * settings.rounds))
    generator = random.Random(1)
    targets = target_table()
    costs = Table(["command", *(cell for size in sizes for cell in (f"{size:,} elements, us", "CPU, us"))])

    def add_rows(name: str, results: list[Rounds]) -> None:
        ratio = results[0].rate() / results[1].rate()
        targets.rows.append(target_row(f"{name}, times the small collection's time", ratio, Target(3, 1.5)))
        cells = [name]
        for rounds in results:
            # The kernel's CPU times are too coarse for a single request.
            cells += [f"{1e6 / rounds.rate():.1f}", "" if name.startswith("DEL") else f"{median(rounds.cpu_us):.1f}"]
        costs.rows.append(cells)
        progress(" ".join(cells))

    with servers.beachdb(settings, directory / "small") as small, servers.beachdb(settings, directory / "large") as big:
        nodes = [small, big]
        for type_name, add, count_command, commands in TYPES:
            for node, size in zip(nodes, sizes, strict=True):
                _load(node, add, count_command, size)
            for command in commands:
                results = [Rounds(), Rounds()]
                for first in range(0, settings.rounds * count, count):
                    for node, size, rounds in zip(nodes, sizes, results, strict=True):
                        _run(node, [_request(command, size, first + i, generator) for i in range(count)], rounds)
                add_rows(command, results)
            add_rows(f"DEL of a {type_name}", [_delete(node) for node in nodes])
    return [targets, costs]
