"""Makes random writes to Redis, and reads the contents of a server."""

import random

import redis
from servers import Server

DATABASES = (0, 1, 15)

# The first letter of a key gives its type. The script's writes reach a replica as a transaction.
COMMANDS = (
    """
SET s{k} {v}|SET s{k} {v} EX 9{n}00|SET s{k} {v} NX PX 9{n}00000|SETEX s{k} 9{n}00 {v}|APPEND s{k} {v}
SETRANGE s{k} {n} {v}|SETBIT s{k} {n} 1|GETDEL s{k}|MSET s{k} {v} s{j} {n}|RENAME s{k} s{j}|GETSET s{k} {v}
INCR n{k}|INCRBY n{k} {n}|INCRBYFLOAT f{k} 0.25|PFADD p{k} {v}|EXPIRE h{k} 9{n}00|PEXPIRE l{k} 9{n}00000
PERSIST h{k}|PERSIST s{k}|EXPIRE x{k} 9{n}00|DEL z{k}|UNLINK e{k}|MOVE l{k} 1|PUBLISH channel {v}
HSET h{k} {n} {v}|HDEL h{k} {n}|HINCRBY h{k} count 1|HINCRBYFLOAT h{k} sum 0.5
RPUSH l{k} {v} {n}|LPUSH l{k} {v}|LPOP l{k}|RPOPLPUSH l{k} l{j}|LREM l{k} 1 {n}|LTRIM l{k} 1 -1
SADD e{k} {n} {v}|SPOP e{k}|SMOVE e{k} e{j} {n}|SUNIONSTORE e{k} e{j} e{k}|SORT e{k} ALPHA STORE l{j}
ZADD z{k} {n}.5 {v}|ZINCRBY z{k} 0.1 {n}|ZPOPMIN z{k}|ZUNIONSTORE z{k} 1 z{j}|GEOADD z{k} 13.4 52.{n} {v}
GEOADD g{k} 13.{n} 52.{j} {v}|GEOSEARCHSTORE g{j} g{k} FROMLONLAT 13.2 52.1 BYBOX 3{n} 50 km COUNT 9 ANY
GEORADIUS g{k} 13.{n} 52 4{n} km STOREDIST z{j}
XADD x{k} * a {v}|XADD x{k} MAXLEN ~ 9{n} * a {v} b {n}|XADD x{k} MAXLEN ~ 5 LIMIT 500 * a {n}|XTRIM x{k} MAXLEN 9{n}
XGROUP CREATE x{k} g{j} 0 MKSTREAM|XREADGROUP GROUP g{j} c{j} COUNT 2 STREAMS x{k} >|XGROUP DELCONSUMER x{k} g{j} c0
EVAL redis.call('rpush',KEYS[1],redis.call('incr',KEYS[2])) 2 l{k} n{k}
""".replace("\n", "|")
    .strip("|")
    .split("|")
)


def write_randomly(server: Server, rng: random.Random, count: int, commands: list[str] = COMMANDS) -> None:
    """Sends `count` writes. Those that do not fit the state of their key fail, and have no effect."""
    pipeline = server.client(rng.choice(DATABASES)).pipeline(transaction=rng.random() < 0.2)
    for _ in range(count):
        values = {"k": rng.randrange(4), "j": rng.randrange(4), "n": rng.randrange(50), "v": rng.randbytes(6).hex()}
        pipeline.execute_command(*rng.choice(commands).format(**values).split())
    pipeline.execute(raise_on_error=False)


def fill(server: Server, rng: random.Random) -> None:
    """Stores small keys of all types, and one of each type that takes several chunks."""
    for _ in range(12):
        write_randomly(server, rng, 50)
    names = [f"element-{i}" for i in range(300)]
    pipeline = server.client(1).pipeline(transaction=False)
    pipeline.execute_command("SET", "big-string", rng.randbytes(100_000))
    pipeline.execute_command("RPUSH", "big-list", *names)
    pipeline.execute_command("SADD", "big-set", *names)
    pipeline.execute_command("HSET", "big-hash", *(word for name in names for word in (name, name)))
    pipeline.execute_command("ZADD", "big-zset", "-inf", "", *(w for i, n in enumerate(names) for w in (i / 7, n)))
    for i, name in enumerate(names):
        pipeline.execute_command("XADD", "big-stream", f"{i + 1}-0", "name", name)
    pipeline.execute_command("XGROUP", "CREATE", "big-stream", "group", 0)
    pipeline.execute_command("XREADGROUP", "GROUP", "group", "worker", "COUNT", 200, "STREAMS", "big-stream", ">")
    pipeline.execute_command("XDEL", "big-stream", "7-0")
    pipeline.execute_command("EXPIRE", "big-list", 100_000)
    pipeline.execute()
    server("MSET", "", "the empty key", b"\x00\xff\r\n", "")


def _pairs(words: list) -> dict:
    return dict(zip(words[::2], words[1::2], strict=True))


def _value(client: redis.Redis, key: bytes) -> object:
    ask = client.execute_command
    kind = ask("TYPE", key)
    if kind == b"string":
        return ask("PFCOUNT" if key.startswith(b"p") else "GET", key)
    if kind == b"hash":
        return _pairs(ask("HGETALL", key))
    if kind == b"list":
        return ask("LRANGE", key, 0, -1)
    if kind == b"set":
        return set(ask("SMEMBERS", key))
    if kind == b"zset":
        return [(member, float(score)) for member, score in _pairs(ask("ZRANGE", key, 0, -1, "WITHSCORES")).items()]
    groups = {}
    for group in map(_pairs, ask("XINFO", "GROUPS", key)):
        pending = ask("XPENDING", key, group[b"name"], "-", "+", 1_000_000)
        groups[group[b"name"]] = group[b"last-delivered-id"], [(entry[0], entry[1], entry[3]) for entry in pending]
    return ask("XRANGE", key, "-", "+"), _pairs(ask("XINFO", "STREAM", key))[b"last-generated-id"], groups


def contents(server: Server) -> dict:
    """Returns the value of each key, and whether it has a TTL of at most a year."""
    return {
        (database, key): (_value(server.client(database), key), 0 < server("TTL", key, database=database) < 32_000_000)
        for database in DATABASES
        for key in server("KEYS", "*", database=database)
    }
