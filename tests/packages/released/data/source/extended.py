#!/usr/bin/env python3
"""Makes the folder PART and PART.expected here, with the formats that release 0.4.0 has added. As in typed.py, the
expected contents come from an account of what was sent.

  extended.py PROGRAMS extensions|archive|shards
"""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys

from typed import FAR, PEER_PORTS, Account, beach, large, remove_leftovers, section  # also extends the module path

# isort: split
import nodes
from beachd import Resp, Server

LIBRARY = "#!lua name=shore\nredis.register_function('echo', function(keys, args) return args[1] end)"
FIELD_TTLS = [f"HPEXPIRETIME ttl/{name} FIELDS 2 1 2 -> [ :{FAR + 5} :-1 ]" for name in ("small", "large")]
ASKED = [*FIELD_TTLS, 'FCALL echo 0 conch -> "conch"']


def fill(account):
    """Writes field TTLs, long names, a string in chunks and a library of functions."""
    account.select(0)
    for key, count in ((b"ttl/small", 3), (b"ttl/large", 150)):
        account.hset(key, {b"%d" % i: b"value" for i in range(count)})
        account.send("HPEXPIREAT", key, FAR + 5, "FIELDS", 1, 1)
    name = large(1, 66_000)
    account.hset(b"long/hash", {name: b"long", b"short": b"short"})
    account.sadd(b"long/set", [name, b"short"])
    account.zadd(b"long/zset", {name: 1.5, b"short": 1.5})
    account.set(b"chunks", large(2, 10_000))
    account.send("SETRANGE", "chunks", 50_000, "after a hole")
    account.records[b"chunks"][1] += bytes(40_000) + b"after a hole"
    account.expire(b"chunks", FAR + 6)
    account.send("FUNCTION", "LOAD", LIBRARY)


def strings(account, prefix):
    for number in (5, 0):
        account.select(number)
        for i in range(12):
            account.set(b"%s/%d" % (prefix, i), b"%d" % i)


def await_base(programs, archive):
    """Waits until the archive has a base."""
    def stored():
        ran = subprocess.run([f"{programs}/beach", "--json", "backup", "list", archive], capture_output=True,
                             check=False)
        return ran.returncode == 0 and any(log["bases"] for log in json.loads(ran.stdout).get("logs", []))

    nodes.soon("the first base", stored)


def latest_time(programs, repository):
    """Returns the time in milliseconds of the latest state that can be restored."""
    said = subprocess.check_output([f"{programs}/beach", "--json", "backup", "restore", repository, "trial"])
    shutil.rmtree("trial")
    return json.loads(said)["time_ms"]


def extensions(programs):
    exports = ["all.rdb", "all.jsonl", "all.batches"]
    with Server(programs, "db") as server, Resp(server.port) as connection:
        account = Account(connection)
        fill(account)
        for name in exports:
            beach(programs, "--db", "db", "export", name)
        account.send("SELECT", 7)
        for first in range(1, 66_001, 1000):
            account.send("EVAL", "for i = ARGV[1], ARGV[1] + 999 do redis.call('XADD', KEYS[1], i, 'a', '') end",
                         1, "indexed", first)
        account.send("XTRIM", "indexed", "MAXLEN", 17_000)  # The index stays down to 16,384 entries.
        account.send("XGROUP", "CREATE", "indexed", "sorters", 0)
        for consumer, count in (("ada", 1), ("bo", 4200), ("ada", 1)):
            account.send("XREADGROUP", "GROUP", "sorters", consumer, "COUNT", count, "STREAMS", "indexed", ">")
        account.send("ZADD", "deferred", *[word for i in range(9000) for word in (i, i)])
        account.send("BEACH.COMPACT")
        assert server.stop() == 0
    with Server(programs, "db") as server, Resp(server.port) as account.connection:
        account.send("SELECT", 7)
        for words in ("MULTI", "ZREMRANGEBYRANK deferred 100 4299", "XGROUP DELCONSUMER indexed sorters bo", "EXEC"):
            account.send(*words.split())
    names = ",".join(["db", *exports])
    return """# Written by 0.4.0. `db` and its exports have field TTLs, long names, a string in chunks and a function.
# Database 7 of `db` also has a stream with an index. The server was killed after it had deferred the removal of a
# consumer and of members of a sorted set.
""" + account.sections(names) + section(f"asked {names}", ASKED) + section("asked db", [
        "SELECT 7 -> +OK", "ZCARD deferred -> :4800", 'ZMSCORE deferred 99 100 4299 4300 -> [ "99" nil nil "4300" ]',
        'ZRANGE deferred 99 100 -> [ "99" "4300" ]', "ZADD deferred 1 200 -> :1",
        'XPENDING indexed sorters - + 9 -> [ [ "49001-0" "ada" :? :1 ] [ "53202-0" "ada" :? :1 ] ]',
        "XTRIM indexed MAXLEN 1000 -> :16000", 'XRANGE indexed - + COUNT 1 -> [ [ "65001-0" [ "a" "" ] ] ]',
        "SELECT 0 -> +OK"])


def archive(programs):
    with Server(programs, "db") as server, Resp(server.port) as connection:
        account = Account(connection)
        strings(account, b"base")
    with Server(programs, "db", "--archive", "archive") as server, Resp(server.port) as account.connection:
        await_base(programs, "archive")
        fill(account)
        beach(programs, "--connect", server.address, "backup", "create", "downloaded", "--download")
        expected = account.sections("downloaded")
        account.select(5)
        account.send("FLUSHDB")
        account.records.clear()
        account.set(b"after", b"the flush")
        assert server.stop() == 0
    return """# Written by 0.4.0. The server of `db` kept `archive`, which has a base and later writes, among them a FLUSHDB of
# database 5. `downloaded` is a backup with --download from just before that flush.
""" + expected + account.sections("db,archive") + section("asked db,archive,downloaded", ASKED)


def shards(programs):
    with nodes.Cluster(["one", "two", "three"], "--election-timeout", "1s", "--archive", "archive",
                       peer_ports=PEER_PORTS) as cluster:
        cluster.found(programs)
        with Resp(cluster.leader().port) as connection:
            account = Account(connection)
            await_base(programs, "archive")
            strings(account, b"unsharded")
            cluster.shard(0)
            fill(account)
            strings(account, b"sharded")
            account.set(b"last", b"acknowledged")
            account.send("BEACH.BACKUP", os.path.abspath("backups"))
            account.set(b"last", b"acknowledged")  # The archive's time advances only with a write.
        backed_up = latest_time(programs, "backups")
        nodes.soon("the upload of all writes", lambda: latest_time(programs, "archive") >= backed_up)
        assert cluster.nodes[2].stop() == 0
        for node in cluster.running():
            node.stop(signal.SIGKILL)
    return f"""# Written by 0.4.0: the three nodes of a cluster with four shards, in which database 0 is hashed. `three` was stopped,
# and the others were killed. `backups` and `archive` hold the same keys. The archive began before the sharding.

ports {' '.join(map(str, PEER_PORTS))}
""" + account.sections("members") + section("asked members", ASKED)


def main(programs, part):
    os.mkdir(part)
    os.chdir(part)
    expected = {"extensions": extensions, "archive": archive, "shards": shards}[part](programs)
    remove_leftovers()
    for file in filter(pathlib.Path.is_file, pathlib.Path().rglob("*")):
        if file.name in ("LOCK", "NODE.lock"):  # A killed server leaves its host name there.
            file.write_bytes(b"")
        subprocess.run(["fallocate", "--dig-holes", file], check=True)  # Preallocated logs then unpack quickly.
    pathlib.Path(f"../{part}.expected").write_text(expected)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) == 3 else __doc__)
