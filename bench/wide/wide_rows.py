"""Lists the data and the requests of each section. wide_requests.py describes the templates.

A `small` collection is one of 10,000 with 10 elements, a `page` is one of 1,000 with 100, a `medium` one is one of 100
with 1,000, and a `large` one has 100,000.
"""

from dataclasses import dataclass

from wide_systems import Deployment


@dataclass(frozen=True)
class Row:
    name: str
    template: str
    depth: int = 16  # the number of requests in a pipeline
    connections: int = 50
    most: int = 40_000  # It limits the number of requests, for rows that use their data up.


@dataclass(frozen=True)
class Section:
    description: str
    data: list[tuple[int, str]]  # numbers of requests, and their templates
    rows: list[Row]
    deployment: Deployment = Deployment.PLAIN


def alone(name: str, template: str) -> Row:
    return Row(f"{name}, no pipeline", template, depth=1, most=8000)


def heavy(name: str, template: str) -> Row:
    return Row(name, template, depth=1, connections=4, most=2000)


def collections(add: str, element: str) -> list[tuple[int, str]]:
    """Fills the keys small:N, page:N, medium:N and large. `element` has # in place of the element's number."""
    sizes = {"small:{div:10}": 10, "page:{div:100}": 100, "medium:{div:1000}": 1000, "large": 100_000}
    return [(100_000, f"{add} {key} {element.replace('#', f'{{mod:{size}}}')}") for key, size in sizes.items()]


ANY_KEY, SMALL, PAGE, MEDIUM = "k:{any:100000}", "small:{any:10000}", "page:{any:1000}", "medium:{any:100}"
MEMBER = "m{any:100000}"
PLACE = "13.{any:100000} 52.{any:100000}"
STRINGS = (100_000, "SET k:{i} {text:100}")
GET, SET = f"GET {ANY_KEY}", f"SET {ANY_KEY} {{text:100}}"
GETS_AND_SETS = [Row("GET", GET), alone("GET", GET), Row("SET", SET), alone("SET", SET)]
MIX = Row("nine GETs and a SET", " ; ".join([GET] * 4 + [SET] + [GET] * 5), depth=2)
RANKS = (20_000, "ZADD z:0 {any:20000} m{i}")

SECTIONS = {
    "strings": Section(
        "100,000 strings of 100 bytes, and some of 8 and 64 KiB",
        [STRINGS, (2000, "SET big:{i} {text:8192}"), (200, "SET huge:{i} {text:65536}")],
        [
            *GETS_AND_SETS,
            MIX,
            Row("MGET of 20", "MGET" + f" {ANY_KEY}" * 20, depth=4),
            Row("MSET of 10", "MSET" + f" {ANY_KEY} {{text:100}}" * 10, depth=4),
            Row("EXISTS of a missing key", f"EXISTS {ANY_KEY}x"),
            Row("GET of 8 KiB", "GET big:{any:2000}", depth=4),
            Row("GETRANGE of 8 KiB", "GETRANGE big:{any:2000} 4000 4099"),
            heavy("GET of 64 KiB", "GET huge:{any:200}"),
            Row("SET of 8 KiB", "SET big:{any:2000} {text:8192}", depth=4, most=4000),
            heavy("SET of 64 KiB", "SET huge:{any:200} {text:65536}"),
            Row("APPEND to 8 KiB", "APPEND big:{any:200} {text:40}"),
            Row("SETRANGE of 8 KiB", "SETRANGE big:{any:200} {any:8000} {text:8}"),
        ],
    ),
    "keys": Section(
        "100,000 counters with a TTL",
        [(100_000, "SET k:{i} {i} EX 9000")],
        [
            Row("PING", "PING"),
            Row("TTL", f"TTL {ANY_KEY}"),
            Row("TYPE", f"TYPE {ANY_KEY}"),
            heavy("SCAN", "SCAN 0 MATCH k:{any:100}* COUNT 100"),
            heavy("RANDOMKEY", "RANDOMKEY"),
            heavy("DBSIZE", "DBSIZE"),
            heavy("INFO", "INFO"),
            Row("INCR", f"INCR {ANY_KEY}"),
            Row("EXPIRE", f"EXPIRE {ANY_KEY} 8000"),
            Row("GETEX", f"GETEX {ANY_KEY} EX 8000"),
            alone("SET NX of a held lock", f"SET {ANY_KEY} t NX PX 30000"),
            Row("MULTI, INCR, EXPIRE, EXEC", "MULTI ; INCR k:{same:100000} ; EXPIRE k:{same:100000} 80 ; EXEC", 4),
            Row("RENAME there and back", "RENAME k:{same:100000} t:{i} ; RENAME t:{i} k:{same:100000}", depth=8),
            Row("INCRBYFLOAT", f"INCRBYFLOAT {ANY_KEY} 0.25"),
            alone("PUBLISH without subscribers", "PUBLISH news {text:100}"),
            Row("DEL", "DEL k:{i}"),
        ],
    ),
    "hashes": Section(
        "hashes of four sizes, with values of 20 bytes",
        collections("HSET", "m# {text:20}"),
        [
            Row("HGET small", f"HGET {SMALL} m{{any:10}}"),
            Row("HGETALL small", f"HGETALL {SMALL}"),
            Row("HGET large", f"HGET large {MEMBER}"),
            Row("HMGET of 10 large", "HMGET large" + f" {MEMBER}" * 10),
            Row("HRANDFIELD of 5 large", "HRANDFIELD large 5"),
            heavy("HGETALL medium", f"HGETALL {MEDIUM}"),
            Row("HSET small", f"HSET {SMALL} m{{any:10}} {{text:20}}"),
            Row("HINCRBY small", f"HINCRBY {SMALL} visits 1"),
            Row("HSET and EXPIRE of a new key", "HSET s:{i} a 1 b {text:20} c {text:60} ; EXPIRE s:{i} 900", depth=8),
            Row("COPY small", f"COPY {SMALL} copy:{{any:10000}} REPLACE"),
            Row("HSET page", f"HSET {PAGE} m{{any:100}} {{text:20}}"),
            Row("HSET large", f"HSET large {MEMBER} {{text:20}}"),
            Row("HDEL and HSET large", "HDEL large m{same:100000} ; HSET large m{same:100000} {text:20}", depth=8),
            Row("HEXPIRE large", f"HEXPIRE large 8{{any:1000}} FIELDS 1 {MEMBER}"),
        ],
    ),
    "lists": Section(
        "lists of four sizes",
        collections("RPUSH", "element-of-a-list-#"),
        [
            Row("LRANGE all small", f"LRANGE {SMALL} 0 -1"),
            Row("LRANGE of 100 large", "LRANGE large 1{same:100}00 1{same:100}99", depth=4),
            Row("LINDEX large", "LINDEX large {any:100000}"),
            Row("LPOS medium", f"LPOS {MEDIUM} element-of-a-list-{{any:1000}}", depth=4),
            heavy("SORT ALPHA medium", f"SORT_RO {MEDIUM} ALPHA LIMIT 0 10"),
            Row("LPUSH and LTRIM small", "LPUSH small:{same:10000} {text:20} ; LTRIM small:{same:10000} 0 9", 8),
            Row("LSET large", "LSET large {any:100000} {text:20}"),
            Row("LINSERT medium", f"LINSERT {MEDIUM} BEFORE element-of-a-list-{{any:1000}} new", 2, most=2000),
            Row("LREM medium", f"LREM {MEDIUM} 1 element-of-a-list-{{any:1000}}", depth=2, most=2000),
            Row("LPUSH large", "LPUSH large {text:100}"),
            heavy("RPUSH of 100 large", "RPUSH large" + " {text:20}" * 100),
            Row("RPOP large", "RPOP large"),
            Row("LMOVE large", "LMOVE large other RIGHT LEFT"),
        ],
    ),
    "sets": Section(
        "sets of four sizes",
        collections("SADD", "m#"),
        [
            Row("SISMEMBER small", f"SISMEMBER {SMALL} m{{any:20}}"),
            Row("SISMEMBER large", "SISMEMBER large m{any:200000}"),
            Row("SMISMEMBER of 20 large", "SMISMEMBER large" + " m{any:200000}" * 20, depth=4),
            Row("SRANDMEMBER large", "SRANDMEMBER large"),
            Row("SINTER small", f"SINTER {SMALL} {SMALL}"),
            heavy("SMEMBERS medium", f"SMEMBERS {MEDIUM}"),
            heavy("SDIFF medium and page", f"SDIFF {MEDIUM} {PAGE}"),
            heavy("SINTERCARD medium and large", f"SINTERCARD 2 {MEDIUM} large"),
            heavy("SUNIONSTORE medium", f"SUNIONSTORE union:{{any:10}} {MEDIUM} {MEDIUM}"),
            Row("SADD and SREM small", "SADD small:{same:10000} x ; SREM small:{same:10000} x", depth=8),
            Row("SADD large", "SADD large new{i}"),
            Row("SMOVE large", "SMOVE large moved m{i}"),
            Row("SPOP large", "SPOP large"),
        ],
    ),
    "ranks": Section(
        "sorted sets of four sizes, and 20,000 places",
        [*collections("ZADD", "{any:100000} m#"), (20_000, f"GEOADD places {PLACE} m{{i}}")],
        [
            Row("ZSCORE large", f"ZSCORE large {MEMBER}"),
            Row("ZMSCORE of 10 large", "ZMSCORE large" + f" {MEMBER}" * 10, depth=4),
            Row("ZRANK page", f"ZRANK {PAGE} m{{any:100}}"),
            Row("ZRANK large", f"ZRANK large {MEMBER}"),
            Row("ZRANGE of 10 large", "ZRANGE large 1{same:1000}0 1{same:1000}9"),
            Row("ZREVRANGE top 10 medium", f"ZREVRANGE {MEDIUM} 0 9 WITHSCORES"),
            Row("ZRANGEBYSCORE with an offset", "ZRANGEBYSCORE large {any:90000} +inf LIMIT 200 10", depth=4),
            Row("ZCOUNT large", "ZCOUNT large 1{same:10}000 1{same:10}999"),
            Row("ZRANDMEMBER large", "ZRANDMEMBER large"),
            Row("GEOSEARCH of 10", f"GEOSEARCH places FROMLONLAT {PLACE} BYRADIUS 2 km ASC COUNT 10", depth=4),
            heavy("ZINTERSTORE medium", f"ZINTERSTORE both:{{any:10}} 2 {MEDIUM} {MEDIUM}"),
            Row("ZINCRBY small", f"ZINCRBY {SMALL} 3 m{{any:10}}"),
            Row("ZINCRBY page", f"ZINCRBY {PAGE} 3 m{{any:100}}"),
            Row("ZINCRBY medium", f"ZINCRBY {MEDIUM} 500 m{{any:1000}}"),
            Row("ZADD large", f"ZADD large {{any:100000}} {MEMBER}"),
            Row("ZADD and ZREMRANGEBYRANK", "ZADD window {i} m{i} ; ZREMRANGEBYRANK window 0 -1001", depth=8),
            Row("ZREM large", "ZREM large m{i}", most=20_000),
            Row("ZPOPMIN large", "ZPOPMIN large"),
        ],
    ),
    "streams": Section(
        "a stream of 100,000 entries with two groups, and 1,000 streams of ten",
        [
            (100_000, "XADD large 1{i}-1 kind click body {text:100}"),
            (10_000, "XADD small:{mod:1000} * body {text:100}"),
            (1, "XGROUP CREATE large one 0 ; XGROUP CREATE large all 0"),
            (41, "XREADGROUP GROUP all c COUNT 1000 STREAMS large >"),
        ],
        [
            Row("XRANGE all small", "XRANGE small:{any:1000} - +", depth=4),
            heavy("XRANGE of 100 large", "XRANGE large 1{any:90000}-1 + COUNT 100"),
            Row("XLEN", "XLEN large"),
            Row("XPENDING of 10", "XPENDING large all 1{any:40000}-1 + 10", depth=4),
            Row("XREADGROUP of 1", "XREADGROUP GROUP one c{mod:50} COUNT 1 STREAMS large >"),
            Row("XCLAIM", "XCLAIM large all c{any:50} 0 1{any:40000}-1 JUSTID"),
            Row("XACK", "XACK large all 1{i}-1"),
            Row("XADD MAXLEN small", "XADD small:{any:1000} MAXLEN 10 * body {text:100}"),
            Row("XADD MAXLEN ~ large", "XADD large MAXLEN ~ 100000 * kind click body {text:100}"),
        ],
    ),
    "bits": Section(
        "small bitmaps, two of 1 MiB, and sparse and dense HyperLogLogs",
        [
            (10_000, "SETBIT small:{i} 365 1"),
            (2, "SET large:{i} {text:1048576}"),
            (100_000, "PFADD sparse:{div:10} u{i}"),
            (1000, "PFADD dense:{mod:10}" + " {text:8}" * 100),
        ],
        [
            Row("GETBIT of 1 MiB", "GETBIT large:0 {any:8388608}"),
            heavy("BITCOUNT of 1 MiB", "BITCOUNT large:0"),
            Row("BITPOS small", f"BITPOS {SMALL} 1"),
            Row("PFCOUNT dense", "PFCOUNT dense:{any:10}"),
            Row("PFCOUNT sparse", "PFCOUNT sparse:{any:10000}"),
            heavy("PFCOUNT of three dense ones", "PFCOUNT dense:{any:10} dense:{any:10} dense:{any:10}"),
            Row("SETBIT small", f"SETBIT {SMALL} {{any:365}} 1"),
            Row("BITFIELD INCRBY small", f"BITFIELD {SMALL} INCRBY u8 #{{any:40}} 1"),
            Row("SETBIT of 1 MiB", "SETBIT large:0 {any:8388608} 1"),
            heavy("BITOP AND of 1 MiB", "BITOP AND both large:0 large:1"),
            Row("PFADD sparse", "PFADD sparse:{any:10000} v{i}"),
            Row("PFADD dense", "PFADD dense:{any:10} v{i}"),
        ],
    ),
    "tls": Section("strings, through TLS", [STRINGS], GETS_AND_SETS, Deployment.TLS),
    "user": Section("strings, as a user with ACL rules", [STRINGS], GETS_AND_SETS, Deployment.USER),
    "leader": Section(
        "strings and a sorted set, through the leader of three nodes",
        [STRINGS, RANKS],
        [*GETS_AND_SETS, MIX, Row("ZRANK", "ZRANK z:0 m{any:20000}"), Row("ZADD", "ZADD z:0 {any:20000} m{any:20000}")],
        Deployment.LEADER,
    ),
    "follower": Section("strings, through a follower", [STRINGS], GETS_AND_SETS, Deployment.FOLLOWER),
    "shards": Section("strings in four shards on three nodes", [STRINGS], GETS_AND_SETS, Deployment.SHARDED),
}
