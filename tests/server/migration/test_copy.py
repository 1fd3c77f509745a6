"""Tests `beach copy`, and `beach compare` with a Redis Cluster."""

import contextlib

import redis
from proxy import Proxy
from servers import MigrationTest
from workload import contents, fill


class CopyTest(MigrationTest):
    def test_a_server_that_allows_no_replicas_is_copied_with_its_ttls(self) -> None:
        # Without PEXPIRETIME, the copy computes the expiry times from PTTL.
        for i, hidden in enumerate((["PSYNC"], ["PSYNC", "PEXPIRETIME"])):
            source = self.redis(f"redis{i}", *(word for name in hidden for word in ("--rename-command", name, "")))
            target = self.beachd(f"beachd{i}")
            fill(source, self.random)
            self.assertIn("beach copy", self.beach("--connect", target.socket, "follow", source.socket, code=2))
            self.assertIn("safe to switch", self.beach("--connect", target.socket, "copy", source.socket))
            self.assertEqual(contents(target), contents(source))
            self.assertIn("no differences", self.beach("--connect", target.socket, "compare", source.socket))
            self.assertEqual(target("SET", "own", 1), b"OK")
            self.assertIn("--replace", self.beach("--connect", target.socket, "copy", source.socket, code=2))

    def test_a_string_that_fits_into_no_request_is_sent_in_pieces(self) -> None:
        source = self.redis()
        source("SET", "filter", self.random.randbytes(5 << 20), "EX", 100_000, database=3)
        source("SAVE")
        for option, size in (("client-memory", "16mb"), ("max-request-size", "2mb")):
            for words in (("copy", source.socket, "--replace"), ("load", "redis.rdb")):
                target = self.beachd(option + words[0], f"--{option}", size, "--max-value-size", "4mb")
                connect = ("--connect", target.socket)
                self.assertRegex(self.beach(*connect, *words, code=2), "'filter' in database 3.*max-value-size")
                self.assertEqual(target("EXISTS", "filter", database=3), 0)
                target("CONFIG", "SET", "max-value-size", "5mb")
                self.beach(*connect, *words)
                self.assertIn("no differences", self.beach(*connect, "compare", source.socket))
        said = self.beach(*connect, "--select", 3, "export", "all.batches", code=2)
        self.assertRegex(said, "'filter'.*raise max-request-size")

    def test_a_string_that_is_removed_between_its_pieces_leaves_no_part(self) -> None:
        source, target = self.redis(), self.beachd("beachd", "--max-request-size", "2mb")
        source("SET", "filter", bytes(3 << 20))
        source("SAVE")
        proxy = self.enterContext(Proxy(target.socket))
        proxy.before(b"APPEND", lambda: target("DEL", "filter"))
        self.assertIn("changed or evicted", self.beach("--connect", proxy.socket, "load", "redis.rdb", code=2))
        self.assertEqual(target("EXISTS", "filter"), 0)

    def test_a_write_during_the_copy_is_reported(self) -> None:
        source, target = self.redis(), self.beachd()
        source("SET", "early", 1)
        proxy = self.enterContext(Proxy(source.socket))
        copy = ("--connect", target.socket, "copy", proxy.socket, "--replace")
        for commands in (["INCR late"], ["SAVE"], ["INCR late", "SAVE"]):
            proxy.before(b"DUMP", lambda commands=commands: [source(*text.split()) for text in commands])
            is_written = commands != ["SAVE"]
            said = self.beach(*copy, code=int(is_written))
            self.assertIn("do not switch" if is_written else "safe to switch", said)
            self.assertEqual(target("BEACH.FOLLOW", "POSITION") is not None, is_written)
        self.assertIn("safe to switch", self.beach(*copy))
        self.assertEqual(target("GET", "late"), b"2")

    def test_the_verdict_says_that_functions_could_not_be_read(self) -> None:
        source, target = self.redis("redis", "--rename-command", "FUNCTION", ""), self.beachd()
        said = self.beach("--connect", target.socket, "copy", source.socket)
        self.assertIn("no function libraries were copied", said)
        self.assertNotIn("safe to switch", said)

    def test_a_server_is_not_copied_to_itself(self) -> None:
        server = self.beachd()
        server("SET", "kept", 1)
        for options in ((), ("--live",), ("--back",)):
            said = self.beach("--connect", server.socket, "copy", server.socket, "--replace", *options, code=2)
            self.assertIn("is the same BeachDB", said)
        self.assertEqual(server("KEYS", "*"), [b"kept"])

    def test_all_primaries_of_a_cluster_are_copied_and_compared(self) -> None:
        nodes, target = self.redis_cluster(), self.beachd()
        for i in range(60):
            for node in nodes:
                with contextlib.suppress(redis.ResponseError):  # Only one node has the slot.
                    node("RPUSH", f"key{i}", i)
                    node("EXPIRE", f"key{i}", 100_000)
        self.assertTrue(all(node("DBSIZE") for node in nodes))
        for i, node in enumerate(nodes):
            node("FUNCTION", "LOAD", f"#!lua name=shard{i}\nredis.register_function('f{i}', function() return {i} end)")
        self.assertIn("beach copy", self.beach("--connect", target.socket, "follow", nodes[0].socket, code=2))
        self.assertRegex(self.beach("--connect", target.socket, "copy", nodes[1].socket), "(?s)60 keys.*safe to switch")
        compare = ("--connect", target.socket, "compare", nodes[2].socket)
        self.assertIn("compared 60 keys of Redis: no differences", self.beach(*compare))
        target("DEL", *(node("RANDOMKEY") for node in nodes))
        target("MSET", *(word for i in range(10) for word in (f"extra{i}", i)))
        target("SET", "extra", 1, database=3)
        self.assertIn(": 14 differences", self.beach(*compare, code=1))
        nodes[0]("CLUSTER", "SETSLOT", 0, "MIGRATING", nodes[1]("CLUSTER", "MYID"))
        self.assertIn("is moving a slot", self.beach(*compare, code=2))
