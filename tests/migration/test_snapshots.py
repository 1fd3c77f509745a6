"""Tests `beach load` and `beach export` with RDB files, and `beach compare`."""

import gzip
import subprocess

from servers import BIN, MigrationTest
from workload import contents, fill


class SnapshotTest(MigrationTest):
    def test_all_data_survives_a_load_and_an_export(self) -> None:
        source = self.redis()
        fill(source, self.random)
        source("SAVE")
        expected = contents(source)
        (self.work / "backup").write_bytes(gzip.compress((self.work / "redis.rdb").read_bytes()))
        self.assertIn(f"loaded {len(expected)} records", self.beach("--db", "offline", "load", "backup"))
        self.beach("--db", "offline", "export", "from-directory.rdb")
        online = self.beachd("online")
        online("RPUSH", "big-list", "replaced", database=1)
        self.beach("--connect", online.socket, "load", "redis.rdb")
        self.assertEqual(contents(online), expected)
        self.assertIn("no differences", self.beach("--connect", online.socket, "compare", source.socket))
        # The full pipe pauses the export, and its snapshot must keep the keys that expire meanwhile.
        command = [BIN / "beach", "--connect", online.socket, "export", "-", "--format", "rdb"]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as export:
            start = export.stdout.read(1)
            for database, key in expected:
                online("PEXPIRE", key, 1, database=database)
            (self.work / "from-server.rdb").write_bytes(start + export.stdout.read())
        self.assertEqual(export.returncode, 0)
        for server in (self.beachd("offline"), self.redis("from-directory"), self.redis("from-server")):
            self.assertEqual(contents(server), expected, server.socket)
        self.assertIn("already exists", self.beach("--db", "offline", "export", "from-server.rdb", code=2))
        self.assertEqual(list(self.work.glob("*.partial-*")), [])

    def test_an_export_names_a_stream_that_older_servers_cannot_read(self) -> None:
        server = self.beachd()
        server("XADD", "harmless", "1-0", "a", "x" * 16_377)
        server("XADD", "ambiguous", "1-0", "a", "x" * 16_378, database=3)
        online = self.beach("--connect", server.socket, "export", "online.rdb")
        server.kill()
        for said in (online, self.beach("--db", "beachd", "export", "offline.rdb")):
            self.assertRegex(said, "(?s)exported 2 records.*'ambiguous' in database 3")
            self.assertNotIn("harmless", said)

    def test_a_damaged_file_stores_nothing(self) -> None:
        source = self.redis()
        source("SET", "conch", "spiral")
        source("SAVE")
        good = (self.work / "redis.rdb").read_bytes()
        for data, message in (
            (good[:-12], "in the key 'conch' of database 0: the RDB data is truncated"),
            (good.replace(b"spiral", b"spinal"), "checksum"),
            (good + b"*1\r\n$4\r\nPING\r\n", "append-only file"),
            (b"conch\tspiral\n", "expected an RDB header"),
        ):
            (self.work / "bad.rdb").write_bytes(data)
            self.assertRegex(self.beach("--db", "db", "load", "bad.rdb", code=2), f"{message}.*nothing was stored")
            self.assertFalse((self.work / "db").exists())
        # This is the output of `redis-cli --rdb -` after a diskless transfer.
        self.assertIn(
            "loaded 1 record", self.beach("--db", "db", "load", "-", "--format", "rdb", stdin=good + b"a" * 40)
        )

    def test_unsupported_keys_are_refused_or_listed(self) -> None:
        source = self.redis("redis", "--databases", "20")
        source("MSET", "kept", 1, b"\xff\xffreserved", 2)
        source("SET", "far", 3, database=16)
        source("SAVE")
        self.assertIn("--skip-unsupported", self.beach("--db", "db", "load", "redis.rdb", code=2))
        said = self.beach("--db", "db", "load", "redis.rdb", "--skip-unsupported")
        self.assertEqual([said.count(text) for text in ("'far' in database 16", "reserved' in database 0")], [1, 1])
        self.assertEqual(self.beach("--db", "db", "scan", "--format", "tsv"), "kept\t1\n")

    def test_compare_names_each_difference(self) -> None:
        source, target = self.redis(), self.beachd()
        fill(source, self.random)
        source("MSET", "missing", 1, "type", 1, "ttl", 1)
        for key in ("entries", "groups", "counters"):
            source("XADD", key, "1-0", "a", 1)
        source("SAVE")
        self.beach("--connect", target.socket, "load", "redis.rdb")
        changes = {
            (0, "missing", "missing in BeachDB"): ["DEL missing"],
            (0, "type", "the type is string in Redis and set"): ["DEL type", "SADD type 1"],
            (0, "ttl", "the expiry time is unset"): ["EXPIRE ttl 1000"],
            (0, "entries", "the entries differ at 1-0"): ["DEL entries", "XADD entries 1-0 a 2"],
            (0, "groups", "the number of groups"): ["XGROUP CREATE groups g 0"],
            (0, "counters", "last-generated-id"): ["XSETID counters 2-0"],
            (7, "extra", "only in BeachDB"): ["SET extra 1"],
            (1, "big-string", "at byte 7000"): ["SETRANGE big-string 70000 changed"],
            (1, "big-list", "at index 290"): ["LSET big-list 290 changed"],
            (1, "big-set", "'element-9' is missing"): ["SREM big-set element-9", "SADD big-set other"],
            (1, "big-hash", "'element-9' has another value"): ["HSET big-hash element-9 changed"],
            (1, "big-zset", "at index 300"): ["ZINCRBY big-zset 0.001 element-299"],
            (1, "big-stream", "pending entries differ at 190-0"): ["XCLAIM big-stream group other 0 190-0"],
        }
        for (database, _, _), commands in changes.items():
            for command in commands:
                target(*command.split(), database=database)
        said = self.beach("--connect", target.socket, "compare", source.socket, code=1)
        for database, key, difference in changes:
            self.assertRegex(said, f"database {database}, key '{key}': .*{difference}")
        self.assertIn(f": {len(changes)} differences", said)
