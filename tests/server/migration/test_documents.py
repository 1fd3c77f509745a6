"""Moves JSON documents, Bloom filters and search indexes. The files of Redis are written by hand."""

import json
import struct

import redis
from redis_bytes import commands, expiry, rdb, string
from scripted_redis import ScriptedRedis
from servers import MigrationTest, Server, wait_until

ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
SCHEMA = ["ON", "JSON", "PREFIX", "1", "doc:", "SCHEMA", "$.kind", "AS", "kind", "TAG"]
DATABASES = (0, 15)
FUTURE_MS = 9_999_999_999_000


def module(name: str, version: int) -> bytes:
    number = 0
    for letter in name:
        number = number << 6 | ALPHABET.index(letter)
    return b"\x81" + struct.pack(">Q", number << 10 | version)


def module_key(key: bytes, text: bytes, name: str = "ReJSON-RL", version: int = 3) -> bytes:
    return b"\x07" + string(key) + module(name, version) + b"\x05" + string(text) + b"\x00"


INDEXES_OF_REDIS = b"\xf7" + module("ft_index0", 25) + b"\x02\x01\x02\x01\x05" + string(b"private") + b"\x00"


def found(server: Server, index: str = "docs", database: int = 0) -> int:
    """Returns the number of documents in an index after its backfill."""

    def info(name: bytes) -> int:
        reply = server("FT.INFO", index, database=database)
        return int(reply[reply.index(name) + 1])

    wait_until("the backfill is complete", lambda: info(b"indexing") == 0)
    return info(b"num_docs")


class DocumentsTest(MigrationTest):
    def fill(self, server: Server) -> None:
        large = {"kind": "shell", "text": "é" + self.random.randbytes(100_000).hex()}
        for database in DATABASES:
            ask = server.client(database).execute_command
            ask("JSON.SET", "doc:small", "$", '{"kind":"shell","n":1.50,"a":[null,"\\u0000"]}')
            ask("JSON.SET", "doc:large", "$", json.dumps(large))
            ask("JSON.SET", "doc:large", "$.edited", "true")
            ask("BF.MADD", "grown", *range(300))
            ask("BF.RESERVE", "empty", 0.01, 10, "NONSCALING")
            ask("BF.INSERT", "wide", "CAPACITY", 200_000, "ITEMS", *range(300))
            for key in ("doc:large", "wide"):
                ask("EXPIRE", key, 100_000)

    def values(self, server: Server) -> dict:
        """Reads the keys with the commands of their types, which share no code with an export."""

        def value(key: bytes, database: int) -> tuple:
            ask = server.client(database).execute_command
            if ask("TYPE", key) == b"ReJSON-RL":
                return ask("JSON.GET", key), ask("PEXPIRETIME", key)
            return ask("BF.INFO", key), ask("BF.MEXISTS", key, *range(400)), ask("PEXPIRETIME", key)

        return {(n, key): value(key, n) for n in DATABASES for key in server("KEYS", "*", database=n)}

    def add_indexes(self, server: Server, databases: tuple[int, ...] = DATABASES) -> None:
        for database in databases:
            server("FT.CREATE", "docs", *SCHEMA, database=database)
            server("FT.ALIASADD", "latest", "docs", database=database)

    def test_values_survive_every_export(self) -> None:
        source, target = self.beachd("source"), self.beachd("target")
        self.fill(source)
        expected = self.values(source)
        for kind in ("rdb", "batches", "jsonl"):
            for name, origin in (("live", ("--connect", source.socket)), ("closed", ("--db", "source"))):
                file = f"{name}.{kind}"
                notes = self.beach(*origin, "export", file)
                self.assertEqual("only BeachDB loads this file" in notes, kind == "rdb")
                target("FLUSHALL")
                self.beach("--connect", target.socket, "load", file)
                self.assertEqual(self.values(target), expected, file)
            self.beach("--db", kind, "load", f"closed.{kind}")
            self.beach("--db", kind, "verify")
            self.beach("diff", "source", kind)
        text = self.beach("--connect", source.socket, "get", "--raw", "doc:large")
        self.assertEqual(text.encode(), source("JSON.GET", "doc:large"))
        self.assertIn("holds only strings", self.beach("--db", "source", "export", "a.csv", code=2))

    def test_values_are_copied_restored_and_compared(self) -> None:
        source, target = self.beachd("source"), self.beachd("target")
        self.fill(source)
        connect = ("--connect", target.socket)
        self.beach(*connect, "copy", source.socket)
        self.assertEqual(self.values(target), self.values(source))
        self.assertIn("no differences", self.beach(*connect, "compare", source.socket))
        target("JSON.SET", "doc:small", "$", '{"n":15e-1,"a":[null,"\\u0000"],"kind":"shell"}')
        target("JSON.SET", "doc:large", "$.edited", "false")
        target("BF.ADD", "wide", "another")
        self.assertIn(": 2 differences", self.beach(*connect, "compare", source.socket, code=1))
        for key in source("KEYS", "*"):
            target("RESTORE", key, max(source("PEXPIRETIME", key), 0), source("DUMP", key), "REPLACE", "ABSTTL")
            self.assertEqual(target("BEACH.DIGEST", key)[0], source("BEACH.DIGEST", key)[0])
        self.assertEqual(self.values(target), self.values(source))
        with self.assertRaisesRegex(redis.ResponseError, "Bad data format"):
            self.redis()("RESTORE", "filter", 0, source("DUMP", "grown"))
        target("CONFIG", "SET", "max-value-size", "100kb")
        with self.assertRaisesRegex(redis.ResponseError, "max-value-size"):
            target("RESTORE", "again", 0, source("DUMP", "doc:large"))

    def test_a_file_of_redis_is_compacted_and_its_private_data_is_named(self) -> None:
        unsupported = {
            "in encoding 2": module_key(b"old", b"1", version=2),
            "in the bit layout of Redis": module_key(b"filter", b"bits", "MBbloom--", 4),
            "an invalid JSON document": module_key(b"cut", b'{"a":'),
        }
        good = (INDEXES_OF_REDIS, module_key(b"doc", b' { "a" : 1, "b" : "\\u00e9", "a" : 2.0 } '))
        for cause, item in unsupported.items():
            (self.work / "bad.rdb").write_bytes(rdb(item, *good))
            self.assertIn(cause, self.beach("--db", "data", "load", "bad.rdb", code=2))
            self.assertIn(cause, self.beach("--db", "skipped", "load", "bad.rdb", "--skip-unsupported"))
        (self.work / "good.rdb").write_bytes(rdb(*good))
        self.assertIn("search indexes", self.beach("--db", "data", "load", "good.rdb", code=2))
        self.assertIn("create each index again", self.beach("--db", "data", "load", "good.rdb", "--skip-unsupported"))
        self.assertEqual(self.beach("--db", "data", "get", "--raw", "doc"), '{"a":2.0,"b":"é"}')
        self.beach("diff", "data", "skipped")
        self.beach("--db", "data", "export", "back.rdb")
        self.assertIn(bytes.fromhex("8145e25238df912c03 05"), (self.work / "back.rdb").read_bytes())

    def test_malformed_lines_store_nothing(self) -> None:
        for kind, elements, cause in (
            ("ReJSON-RL", ["[1"], "line 1"),
            ("ReJSON-RL", ["1", "2"], "only one element"),
            ("MBbloom--", [["bits", "0", "x"]], "one layout"),
            ("MBbloom--", [["layout", "x"]], "parameters are truncated"),
        ):
            (self.work / "bad.jsonl").write_text(json.dumps({"key": "k", "type": kind, "elements": elements}) + "\n")
            self.assertRegex(self.beach("--db", "data", "load", "bad.jsonl", code=2), cause + ".*nothing was stored")

    def start_from(self, *lines: str) -> Server:
        (self.work / "old").mkdir()
        snapshot = rdb(INDEXES_OF_REDIS, module_key(b"doc:1", b'{"kind":"shell"}'))
        (self.work / "old/appendonly.aof").write_bytes(snapshot + commands(*lines))
        with self.assertRaisesRegex(AssertionError, "search indexes .* run `touch .*/old/beachd-load-dump.rdb.now`"):
            self.beachd("old", "--appendonly", "yes")
        (self.work / "old/beachd-load-dump.rdb.now").touch()
        return self.beachd("old", "--appendonly", "yes")

    def test_indexes_are_built_from_an_append_only_file(self) -> None:
        create = "FT._CREATEIFNX docs " + " ".join(SCHEMA)
        server = self.start_from(
            *("FT._ALTERIFNX omitted SCHEMA ADD a TAG", "FT._ALIASADDIFNX a omitted", "FT._ALIASDELIFX a"),
            *("FT._DROPINDEXIFX omitted _FORCEKEEPDOCS", create, create, 'JSON.SET doc:2 $ {"kind":"kelp","n":1}'),
            *['JSON.SET doc:2 $.kind "shell"', "FT._ALTERIFNX docs SCHEMA ADD $.n AS n NUMERIC"] * 2,
            *("FT._ALIASADDIFNX latest docs", "FT._ALIASADDIFNX latest docs", "BF.ADD seen a"),
            *("FT._CREATEIFNX gone SCHEMA a TAG", "FT._DROPINDEXIFX gone _FORCEKEEPDOCS"),
        )
        self.assertEqual(server("FT._LIST"), [b"docs"])
        self.assertEqual(found(server, "latest"), 2)
        self.assertEqual(server("FT.SEARCH", "docs", "@n:[1 1]", "NOCONTENT"), [1, b"doc:2"])
        self.assertEqual(server("BF.EXISTS", "seen", "a"), 1)
        self.assertIn("create each index again", (self.work / "old.sock.log").read_text())

    def scripted_redis(self, *items: bytes) -> ScriptedRedis:
        return self.enterContext(ScriptedRedis(self.work / "redis.sock", rdb(*items)))

    def follow_documents_and_indexes(self, target: Server) -> None:
        large = {"kind": "shell", "text": self.random.randbytes(1_000_000).hex()}
        source = self.scripted_redis(
            INDEXES_OF_REDIS,
            module_key(b"doc:1", b'{"kind":"shell","n":1,"a":[1],"s":"x","b":true}'),
            module_key(b"doc:large", json.dumps(large).encode()),
            expiry(1000) + module_key(b"doc:expired", b'{"kind":"shell"}'),
            expiry(FUTURE_MS) + module_key(b"doc:expiring", b'{"kind":"kelp"}'),
        )
        follower = self.follow(source, target, "--skip-unsupported")
        source.replicate(commands("SELECT 0", "FT._CREATEIFNX docs " + " ".join(SCHEMA), "JSON.NUMINCRBY doc:1 $.n 2"))
        follower.catch_up()
        self.assertIn("create each index again", follower.output())
        self.assertEqual(target("FT.SEARCH", "docs", "@kind:{shell}", "LIMIT", 0, 0), [3], "no TTL runs yet")
        with self.assertRaisesRegex(redis.ResponseError, "follow"):
            target("FT.DROPINDEX", "docs")
        follower.kill()
        source.replicate(
            commands(
                *("JSON.NUMMULTBY doc:1 .n 2", "JSON.ARRAPPEND doc:1 $.a 2 3 4", "JSON.ARRINSERT doc:1 $.a 0 0"),
                *("JSON.ARRPOP doc:1 $.a", "JSON.ARRTRIM doc:1 $.a 1 2", 'JSON.STRAPPEND doc:1 $.s "y"'),
                *("JSON.TOGGLE doc:1 $.b", 'JSON.MERGE doc:1 $ {"o":{"p":1},"gone":1}', "JSON.CLEAR doc:1 $.o"),
                *("JSON.DEL doc:1 $.gone", 'JSON.SET doc:large $.kind "kelp" XX', "JSON.SET doc:expired $.n 1 NX"),
                *("MULTI", 'JSON.MSET doc:2 $ {"kind":"shell"} doc:3 $ {"kind":"shell"}', "JSON.FORGET doc:3", "EXEC"),
                *('JSON.SET doc:expiring $ {"kind":"shell"}', "BF.RESERVE seen 0.01 10", "BF.MADD seen a b"),
                *("FT._ALIASADDIFNX latest docs", "SELECT 15", "JSON.SET doc:1 $ [15]"),
            )
        )
        finish = ("--connect", target.socket, "follow", source.socket, "--finish", "--skip-unsupported")
        self.assertIn("has skipped 1 item of", self.beach(*finish))
        self.assertEqual(source.snapshots_sent, 1, "a new snapshot would hide a repeated write")
        self.assertEqual(target("JSON.GET", "doc:1"), b'{"kind":"shell","n":6,"a":[1,2],"s":"xy","b":false,"o":{}}')
        self.assertEqual(json.loads(target("JSON.GET", "doc:large")), {**large, "kind": "kelp"})
        self.assertEqual(target("JSON.GET", "doc:1", database=15), b"[15]")
        self.assertEqual([target("PEXPIRETIME", key) for key in ("doc:expired", "doc:expiring")], [-2, FUTURE_MS])
        self.assertEqual(target("BF.MEXISTS", "seen", "a", "b"), [1, 1])
        shells = target("FT.SEARCH", "latest", "@kind:{shell}", "NOCONTENT")
        self.assertCountEqual(shells[1:], [b"doc:1", b"doc:2", b"doc:expiring"])
        self.beach("--connect", target.socket, "verify")

    def test_a_server_follows_documents_and_indexes(self) -> None:
        self.follow_documents_and_indexes(self.beachd())

    def test_a_cluster_follows_documents_and_indexes(self) -> None:
        self.follow_documents_and_indexes(self.beachd_cluster()[1])

    def test_follow_stops_at_an_unsupported_index_or_skips_it(self) -> None:
        source, target = self.scripted_redis(), self.beachd()
        source.replicate(commands("FT._CREATEIFNX shapes SCHEMA g GEOSHAPE", "FT.SYNUPDATE i 1 a", "JSON.SET d $ 1"))
        finish = ("--connect", target.socket, "follow", source.socket, "--finish")
        self.assertIn("'GEOSHAPE' is not supported", self.beach(*finish, code=2))
        self.assertEqual(target("EXISTS", "d"), 0)
        self.assertIn("has skipped 2 items", self.beach(*finish, "--skip-unsupported"))
        self.assertEqual(target("JSON.GET", "d"), b"1")

    def test_follow_drops_the_documents_of_an_index_that_is_still_being_built(self) -> None:
        documents = (module_key(b"doc:%d" % n, b'{"kind":"shell"}') for n in range(5000))
        source, target = self.scripted_redis(*documents, module_key(b"other", b"1")), self.beachd()
        source.replicate(commands("FT._CREATEIFNX docs " + " ".join(SCHEMA), "FT._DROPINDEXIFX docs DD"))
        self.assertIn("safe to switch", self.beach("--connect", target.socket, "follow", source.socket, "--finish"))
        self.assertEqual([target("KEYS", "*"), target("FT._LIST")], [[b"other"], []])

    def test_indexes_move_with_exports_and_copies(self) -> None:
        source, target = self.beachd("source"), self.beachd("target")
        connect = ("--connect", target.socket)
        self.add_indexes(source)
        self.assertIn("--replace", self.beach("--connect", source.socket, "copy", target.socket, code=2))
        self.assertIn("'docs' is not exported", self.beach("--db", "source", "export", "a.tsv", code=2))
        self.fill(source)
        for kind in ("rdb", "batches", "jsonl"):
            self.beach("--db", "source", "export", f"all.{kind}")
            target("FLUSHALL")
            for _ in range(2):
                self.assertNotIn("warning", self.beach(*connect, "load", f"all.{kind}"))
            self.beach("--db", kind, "load", f"all.{kind}")
            for server in (target, self.beachd(kind)):
                self.assertEqual([found(server, "latest", n) for n in DATABASES], [2, 2], kind)
        self.beach("--connect", source.socket, "--select", 15, "export", "one.jsonl")
        self.beach(*connect, "--select", 3, "load", "one.jsonl")
        self.assertEqual(found(target, "latest", 3), 2)
        target("FT.ALTER", "docs", "SCHEMA", "ADD", "$.n", "NUMERIC")
        self.assertIn("belongs to another index", self.beach(*connect, "load", "all.rdb", code=2))
        self.assertIn("the schema or the aliases differ", self.beach(*connect, "compare", source.socket, code=1))
        self.beach(*connect, "copy", source.socket, "--replace")
        self.assertIn("no differences", self.beach(*connect, "compare", source.socket))
        self.assertEqual(found(target, "latest", 15), 2)

    def test_indexes_follow_offline_writes(self) -> None:
        server = self.beachd("data")
        self.add_indexes(server)
        self.fill(server)
        line = json.dumps({"key": "doc:new", "type": "ReJSON-RL", "elements": ['{"kind":"shell"}']}).encode()
        for words, expected in (
            (("load", "-", "--format", "jsonl"), 3),
            (("put", "doc:new", "a string"), 2),
            (("delete", "doc:small"), 1),
            (("delete-range", "--prefix", "doc:"), 0),
        ):
            server.kill()
            self.beach("--db", "data", *words, stdin=line)
            server.start()
            self.assertEqual([found(server, "latest", n) for n in DATABASES], [expected, 2], words)
        self.assertNotIn("xffk", self.beach("--db", "data", "scan"))

    def test_history_describes_edits_and_recovery_undoes_them(self) -> None:
        server = self.beachd("data", "--archive", str(self.work / "archive"), "--archive-interval", "100ms")
        wait_until("the archive has a base", lambda: "has base 1" in (self.work / "data.sock.log").read_text())

        def position() -> str:
            wait_until("all writes are archived", lambda: server("BEACH.ARCHIVED", 0)[3] == 0)
            _, timeline, number, _ = server("BEACH.ARCHIVED", 0)
            return f"{timeline.decode()}:{number}"

        self.fill(server)
        server("JSON.SET", "huge", "$", json.dumps("x" * 2_000_000))
        server("BF.INSERT", "dense", "CAPACITY", 200_000, "ITEMS", *range(3000))
        self.add_indexes(server)
        expected, good = self.values(server), position()
        server("JSON.SET", "doc:small", "$", '{"kind":"shell","n":1.75,"a":[null,"\\u0000"]}')
        server("JSON.SET", "huge", "$", json.dumps("y" * 2_000_000))
        server("BF.ADD", "dense", "another")
        server("DEL", "doc:large", "grown")
        interval = ("--from", good, "--to", position())
        self.assertIn('+ "n":1.75, - "n":1.50', self.beach("backup", "history", "archive", "doc:small"))
        self.assertIn(
            "restored 5 keys", self.beach("backup", "recover", "archive", "--connect", server.socket, *interval, "--yes")
        )
        self.assertEqual(self.values(server), expected)
        self.assertEqual(found(server), 2)

    def test_indexes_and_values_move_through_shards(self) -> None:
        source, target = self.beachd("source"), self.beachd_cluster()[0]
        connect = ("--connect", target.socket)
        self.beach(*connect, "cluster", "shard", "--hash", "0", "--yes")
        self.beach(*connect, "cluster", "status", "--wait", 100, "--balanced")
        self.fill(source)
        self.add_indexes(source)
        self.assertIn("'docs' in database 0 was not created", self.beach(*connect, "copy", source.socket, code=2))
        self.assertIn("finished, but", self.beach(*connect, "copy", source.socket, "--replace", "--skip-unsupported"))
        self.beach(*connect, "export", "shards.rdb")
        self.beach("--db", "back", "load", "shards.rdb")
        for server in (target, self.beachd("back")):
            self.assertEqual(self.values(server), self.values(source))
            self.assertEqual(found(server, "latest", 15), 2)
