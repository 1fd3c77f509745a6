"""Checks that data which fits into the maxmemory of Redis or Valkey also fits into that of beachd."""

import os
from collections.abc import Callable, Iterable

from servers import MigrationTest, Server, wait_until

# These options make Redis pack collections of any size, which gives the smallest sizes that it can have.
PACKED = [
    *(f"--{kind}-max-listpack-{limit} 100000" for kind in ("hash", "set", "zset") for limit in ("entries", "value")),
    "--set-max-intset-entries 100000",
    "--latency-tracking no",
]
KEY_BYTES_OF_RELEASE_5 = 64  # Release 0.5.0 counted this much more than MEMORY USAGE.

Command = list[object]
Shape = tuple[int, Callable[[str], list[Command]]]  # the number of keys, and the commands that create one


def flat(pairs: Iterable[tuple[object, object]]) -> list[object]:
    return [word for pair in pairs for word in pair]


def string(value: object) -> Shape:
    return 4000, lambda key: [["SET", key, value]]


def collection(command: str, words: list[object]) -> Shape:
    return min(2000, 20_000 // len(words)), lambda key: [[command, key, *words]]


def stream(fields: Callable[[int], list[object]]) -> Shape:
    return 4, lambda key: [["XADD", key, f"{1_700_000_000_000 + i}-0", *fields(i)] for i in range(500)]


def shapes() -> dict[str, Shape]:
    found = {
        "short strings": string("v"),
        "long strings": string("v" * 300),
        "long integers": string(2**62),
        "bitmaps": (20, lambda key: [["SETBIT", key, 80_000, 1]]),
        "streams of numbers": stream(lambda i: ["temperature", i % 100, "humidity", 40_000 + i]),
        "streams with long names": stream(lambda i: ["n" * 100, f"value {i}"]),
        "streams of two kinds": stream(lambda i: ["ab"[i % 2] * 40, i]),
        "streams with unique names": stream(lambda i: flat((f"name {i} {j}", j) for j in range(30))),
    }
    elements: dict[str, Callable[[int], object]] = {
        "small integers": lambda i: i,
        "negative integers": lambda i: -30_000 + i,
        "large integers": lambda i: 2**60 + i,
        "short words": lambda i: f"w{i}",
        "long words": lambda i: f"{i:060}",
    }
    for length in (3, 100, 1000):  # Only the last length needs a body.
        for name, element in elements.items():
            values = [element(i) for i in range(length)]
            found[f"lists of {length} {name}"] = collection("RPUSH", values)
            found[f"sets of {length} {name}"] = collection("SADD", values)
            found[f"hashes of {length} {name}"] = collection("HSET", flat(zip(values, values, strict=True)))
            found[f"sorted sets of {length} {name}"] = collection("ZADD", flat(enumerate(values)))
        for name, first in {"halves": 0.5, "times": 1_700_000_000.123}.items():
            found[f"sorted sets of {length} {name}"] = collection("ZADD", flat((first + i, i) for i in range(length)))
    return found


def run(server: Server, commands: Iterable[Command]) -> list:
    with server.client().pipeline(transaction=False) as pipeline:
        for command in commands:
            pipeline.execute_command(*command)
        return pipeline.execute()


def data_bytes(redis: Server) -> int:
    """Returns the memory of Redis without that of its clients, which it measures only now and then."""
    redis("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
    return int(redis.info("used_memory")) - int(redis("CLIENT", "INFO").split(b"tot-mem=")[1].split()[0])


def counted_bytes(beachd: Server, commands: list[Command]) -> int:
    beachd("FLUSHALL")
    wait_until("the cache is empty", lambda: beachd.info("evictable_bytes") == "0")
    beachd("CONFIG", "SET", "maxmemory", 0)
    run(beachd, commands)
    beachd("CONFIG", "SET", "maxmemory", "1gb")  # The first size that appears is that of all keys.
    wait_until("the cache is measured", lambda: beachd.info("evictable_bytes") != "0")
    return int(beachd.info("evictable_bytes"))


def size_in(redis: Server, commands: list[Command]) -> int:
    run(redis, commands)
    full = data_bytes(redis)
    redis("FLUSHALL", "SYNC")
    return full - data_bytes(redis)


class CacheSizeTest(MigrationTest):
    def test_no_shape_counts_more_than_in_redis_or_in_the_previous_release(self) -> None:
        programs = [program for program in ("REDIS", "VALKEY") if os.access(os.environ[program], os.X_OK)]
        others = [self.redis(program, *" ".join(PACKED).split(), program=program) for program in programs]
        options = "--maxmemory 1gb --maxmemory-policy allkeys-random --maxmemory-databases 0"
        beachd = self.beachd("beachd", *options.split())
        for name, (count, create) in shapes().items():
            keys = [f"key:{i:09}" for i in range(count)]
            commands = [command for key in keys for command in create(key)]
            sizes = [size_in(other, commands) for other in others]
            counted = counted_bytes(beachd, commands)
            if counted > min(sizes):  # A timer of Redis may have resized a buffer between the two readings.
                sizes = [sorted(size_in(other, commands) for _ in range(3))[1] for other in others]
            usage = sum(map(int, run(beachd, (["MEMORY", "USAGE", key] for key in keys))))
            with self.subTest(name, counted=counted, redis=sizes):
                self.assertLessEqual(counted, min(sizes))
                self.assertLessEqual(counted, usage + count * KEY_BYTES_OF_RELEASE_5)
                self.assertGreater(counted, min(sizes) / 4, "maxmemory must still be a limit")
