"""Writes many keys whose values follow from their names, and checks that a cluster has each of them once."""

import hashlib
from collections.abc import Iterator

from harness.resp import Client, encode, expect

KEYS_PER_COMMAND = 1000


def _batches(count: int) -> Iterator[list[bytes]]:
    for first in range(0, count, KEYS_PER_COMMAND):
        yield [b"key:%09d" % number for number in range(first, min(first + KEYS_PER_COMMAND, count))]


def _value_of(key: bytes) -> bytes:
    return hashlib.shake_128(key).digest(100)


def write_keys(port: int, count: int) -> None:
    with Client(port) as client:
        client.load(encode("MSET", *(w for key in keys for w in (key, _value_of(key)))) for keys in _batches(count))


def check_values(port: int, count: int) -> None:
    with Client(port) as client:
        for keys in _batches(count):
            wrong = [key for key, value in zip(keys, client.call("MGET", *keys), strict=True) if value != _value_of(key)]
            expect("the list of keys without their values", wrong, [])


def check_keys(port: int, count: int) -> None:
    """Raises an error unless each key has its value, and a scan returns each key exactly once."""
    check_values(port, count)
    with Client(port) as client:
        cursor, scanned = b"0", []
        while True:
            cursor, keys = client.call("SCAN", cursor, "MATCH", "key:*", "COUNT", 10_000)
            scanned += keys
            if cursor == b"0":
                break
    expect("the number of scanned keys", len(scanned), count)
    expect("the number of different scanned keys", len(set(scanned)), count)
