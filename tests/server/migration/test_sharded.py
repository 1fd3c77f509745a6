"""Fills a sharded cluster from Redis and from files, and exports it again."""

import contextlib

import redis
from proxy import Proxy
from servers import MigrationTest, wait_until
from workload import DATABASES, contents, fill

LIBRARY = "#!lua name=shells\nredis.register_function('conch', function() return 7 end)"


class ShardedTest(MigrationTest):
    def test_redis_is_copied_and_exported_in_all_formats(self) -> None:
        source, target = self.redis(), self.sharded_cluster()
        connect = ("--connect", target.socket)
        fill(source, self.random)
        source("FUNCTION", "LOAD", LIBRARY)
        expected = contents(source)
        self.assertIn("beach copy", self.beach(*connect, "follow", source.socket, code=2))
        self.assertIn("safe to switch", self.beach(*connect, "copy", source.socket))
        self.assertEqual(contents(target), expected)
        self.assertIn("no differences", self.beach(*connect, "compare", source.socket))
        self.assertIn("--replace", self.beach(*connect, "copy", source.socket, code=2))

        self.assertIn(f"exported {len(expected)} records", self.beach(*connect, "export", "back.rdb"))
        back = self.redis("back")
        self.assertEqual(contents(back), expected)
        self.assertEqual(back("FCALL", "conch", 0), 7)
        target("FLUSHALL")
        self.beach(*connect, "load", "back.rdb")
        self.assertEqual(contents(target), expected)
        for kind in ("batches", "jsonl"):
            for database in DATABASES:
                self.beach(*connect, "--select", database, "export", f"{database}.{kind}")
            target("FLUSHALL")
            for database in DATABASES:
                self.beach(*connect, "--select", database, "load", f"{database}.{kind}")
            self.assertEqual(contents(target), expected, kind)

        target("HSET", "fields", "a", 1)
        target("HEXPIRE", "fields", 100_000, "FIELDS", 1, "a")
        self.assertIn("needs Redis 7.4", self.beach(*connect, "export", "fields.rdb"))
        self.beach(*connect, "export", "valkey.rdb", "--for", "valkey")
        self.assertGreater(self.redis("valkey", program="VALKEY")("HTTL", "fields", "FIELDS", 1, "a")[0], 0)
        target("DEL", "fields")
        self.beach(*connect, "load", "fields.rdb")
        self.assertGreater(target("HTTL", "fields", "FIELDS", 1, "a")[0], 0)

    def test_a_redis_cluster_replaces_the_keys_and_a_late_write_is_reported(self) -> None:
        nodes, target = self.redis_cluster(), self.sharded_cluster()
        connect = ("--connect", target.socket)
        for i in range(60):
            for node in nodes:
                with contextlib.suppress(redis.ResponseError):  # Only one node has the slot.
                    node("RPUSH", f"key{i}", i)
        target("SET", "own", 1, database=15)
        target("FUNCTION", "LOAD", LIBRARY)
        said = self.beach(*connect, "copy", nodes[1].socket, "--replace")
        self.assertRegex(said, "(?s)60 keys.*safe to switch")
        self.assertIn("compared 60 keys of Redis: no differences", self.beach(*connect, "compare", nodes[2].socket))

        source = self.redis()
        source("SET", "early", 1)
        proxy = self.enterContext(Proxy(source.socket))
        proxy.before(b"DUMP", lambda: source("INCR", "late"))
        self.assertIn("do not switch", self.beach(*connect, "copy", proxy.socket, "--replace", code=1))

    def test_a_collection_that_expires_during_an_rdb_export_is_omitted(self) -> None:
        target = self.sharded_cluster()
        target("SET", "kept", 1)
        target("RPUSH", "list", *range(1000))
        target("PEXPIRE", "list", 3000)
        proxy = self.enterContext(Proxy(target.socket))
        # Each of the two passes reads the metadata, and the third request reads the elements.
        proxy.before(b"BEACH.STORED", lambda: wait_until("it expires", lambda: not target("EXISTS", "list")), skip=2)
        self.beach("--connect", proxy.socket, "export", "back.rdb")
        self.assertEqual(self.redis("back")("GET", "kept"), b"1")
