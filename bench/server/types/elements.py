"""Fills and counts the collections that redis-benchmark uses."""

import random
from collections.abc import Iterator, Sequence

from harness.processes import Node
from harness.resp import Client, Word, encode

ELEMENTS_PER_COMMAND = 1000
# These are redis-benchmark's own keys, with the commands that add and count their elements.
COLLECTIONS = {
    "mylist": ("RPUSH", "LLEN"),
    "myset": ("SADD", "SCARD"),
    "myhash": ("HSET", "HLEN"),
    "myzset": ("ZADD", "ZCARD"),
    "myplaces": ("GEOADD", "ZCARD"),
}


def add_commands(key: str, numbers: Sequence[int], score_range: int) -> Iterator[bytes]:
    """Yields commands that add one element for each number. The scores are scattered below `score_range`."""
    for first in range(0, len(numbers), ELEMENTS_PER_COMMAND):
        words: list[Word] = []
        for number in numbers[first : first + ELEMENTS_PER_COMMAND]:
            if key == "myzset":
                words.append(number * 7919 % score_range)
            if key == "myplaces":
                place = random.Random(number)
                words += [str(13 + place.random()), str(52 + place.random())]
            if key != "mylist":
                words.append(b"element:%012d" % number)
            if key in ("mylist", "myhash"):
                words.append(b"xxx")
        yield encode(COLLECTIONS[key][0], key, *words)


def count(node: Node, key: str) -> int:
    with Client(node.port) as client:
        return int(client.call(COLLECTIONS[key][1], key))
