"""Creates keys of all types, spoils some of them, and reads them with ordinary commands."""

import hashlib
import random
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from harness.resp import Client, encode

TYPES = ["string", "hash", "list", "set", "zset", "stream"]
KEYS_PER_PIPELINE = 100
TTL_SECONDS = 86_400
LARGE_ELEMENTS = 1000  # The server stores such a collection in many records.


@dataclass(frozen=True)
class Key:
    name: str
    type: str
    elements: int
    has_ttl: bool
    is_replaced: bool  # If the accident overwrites the key, it stores a string instead of changing an element.


def _add(key: Key, values: Sequence[bytes]) -> list[bytes]:
    """Returns the commands that store elements. In a string or a hash, they replace the first ones."""
    numbered = [word for number, value in enumerate(values) for word in (str(number / 7).encode(), value)]
    match key.type:
        case "string":
            return [encode("SETRANGE", key.name, 0, b"".join(values))]
        case "hash" | "zset":
            return [encode("HSET" if key.type == "hash" else "ZADD", key.name, *numbered)]
        case "list" | "set":
            return [encode("RPUSH" if key.type == "list" else "SADD", key.name, *values)]
        case _:
            return [encode("XADD", key.name, "*", "value", value) for value in values]


def _create(key: Key) -> list[bytes]:
    commands = _add(key, [hashlib.sha256(f"{key.name} {number}".encode()).digest() for number in range(key.elements)])
    if key.type == "stream":
        commands.append(encode("XGROUP", "CREATE", key.name, "workers", 0))
        commands.append(encode("XREADGROUP", "GROUP", "workers", "first", "COUNT", 2, "STREAMS", key.name, ">"))
    if key.has_ttl:
        commands.append(encode("EXPIRE", key.name, TTL_SECONDS))
    if key.has_ttl and key.type == "hash":
        commands.append(encode("HEXPIRE", key.name, TTL_SECONDS // 2, "FIELDS", 1, "0.0"))
    return commands


def _reads(name: str, kind: bytes) -> list[bytes]:
    by_type: dict[bytes, list[str]] = {
        b"none": [],
        b"string": [f"GET {name}"],
        b"hash": [f"HGETALL {name}", f"HPEXPIRETIME {name} FIELDS 1 0.0"],
        b"list": [f"LRANGE {name} 0 -1"],
        b"set": [f"SMEMBERS {name}"],
        b"zset": [f"ZRANGE {name} 0 -1 WITHSCORES"],
        b"stream": [f"XINFO STREAM {name} FULL COUNT 0"],
    }
    return [encode(*line.split()) for line in [*by_type[kind], f"PEXPIRETIME {name}"]]


def _pipelines(keys: Sequence[Key]) -> Iterator[Sequence[Key]]:
    for first in range(0, len(keys), KEYS_PER_PIPELINE):
        yield keys[first : first + KEYS_PER_PIPELINE]


def _send(port: int, keys: Sequence[Key], commands_of: Callable[[Key], list[bytes]]) -> None:
    with Client(port) as client:
        for some in _pipelines(keys):
            client.pipeline([command for key in some for command in commands_of(key)])


def read_states(port: int, keys: Sequence[Key]) -> dict[Key, Any]:
    """Returns the type, the whole contents and the expiry times of each key."""
    states = {}
    with Client(port) as client:
        for some in _pipelines(keys):
            kinds = client.pipeline([encode("TYPE", key.name) for key in some])
            reads = [_reads(key.name, kind) for key, kind in zip(some, kinds, strict=True)]
            replies = iter(client.pipeline([command for commands in reads for command in commands]))
            for key, kind, commands in zip(some, kinds, reads, strict=True):
                contents, *times = [next(replies) for _ in commands]
                if kind == b"hash":
                    contents = zip(contents[::2], contents[1::2], strict=True)
                states[key] = (kind, sorted(contents) if kind in (b"hash", b"set") else contents, times)
    return states


class Accident:
    """Holds three groups of `spoiled` keys: deleted, overwritten and spared. All lie scattered among the strings."""

    def __init__(self, strings: int, spoiled: int, conflicts: int, seed: int) -> None:
        dice = random.Random(seed)
        self.keys = [
            Key(
                f"key:{dice.randrange(strings):09d}.{number}",
                TYPES[number % len(TYPES)],
                elements=LARGE_ELEMENTS if number % spoiled % 1000 < len(TYPES) else dice.randint(1, 8),
                has_ttl=dice.random() < 0.2,
                is_replaced=dice.random() < 0.5,
            )
            for number in range(3 * spoiled)
        ]
        self.deleted, self.overwritten = self.keys[:spoiled], self.keys[spoiled : 2 * spoiled]
        self.conflicts = dice.sample(self.deleted + self.overwritten, conflicts)

    def create_keys(self, port: int) -> None:
        _send(port, self.keys, _create)

    def run_faulty_script(self, port: int) -> None:
        """Deletes half of its keys before it overwrites the others, and the rest afterwards."""
        _send(port, self.deleted[::2], lambda key: [encode("DEL", key.name)])
        _send(port, self.overwritten, lambda key: self._write(key, b"oops"))
        _send(port, self.deleted[1::2], lambda key: [encode("UNLINK", key.name)])

    def run_application(self, port: int) -> None:
        _send(port, self.conflicts, lambda key: self._write(key, b"newer"))

    @staticmethod
    def _write(key: Key, value: bytes) -> list[bytes]:
        return [encode("SET", key.name, value)] if key.is_replaced else _add(key, [value])
