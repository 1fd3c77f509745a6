"""Tests that libraries of functions move between Redis and BeachDB."""

import redis
from servers import MigrationTest, Server


def library(name: str, function: str, result: int) -> str:
    """Returns a library that is long enough for Redis to compress it."""
    return f"#!lua name={name}\n{' ' * 100}redis.register_function('{function}', function() return {result} end)"


def texts(server: Server) -> list[bytes]:
    return sorted(entry[-1] for entry in server("FUNCTION", "LIST", "WITHCODE"))


class FunctionTest(MigrationTest):
    def test_libraries_survive_loads_and_exports(self) -> None:
        source = self.redis()
        source("FUNCTION", "LOAD", library("a", "f", 1))
        source("FUNCTION", "LOAD", library("b", "g", 2))
        source("SET", "k", 1)
        source("SAVE")
        for name in ("offline", "online"):
            server = self.beachd(name)
            server("FUNCTION", "LOAD", library("a", "replaced", 0))
            if name == "offline":
                server.kill()
                self.beach("--db", name, "load", "redis.rdb")
                self.beach("--db", name, "export", "from-offline.rdb")
                server.start()
            else:
                self.beach("--connect", server.socket, "load", "redis.rdb")
                self.beach("--connect", server.socket, "export", "from-online.rdb")
            self.assertEqual(server("FCALL", "g", 0), 2)
            self.assertEqual(texts(server), texts(source))
            self.assertEqual(texts(self.redis(f"from-{name}")), texts(source))
            server.kill()

        self.assertEqual(self.beach("--db", "online", "scan").split(), ["k", "1"])
        self.beach("--db", "online", "export", "all.jsonl")
        self.beach("--db", "copy", "load", "all.jsonl")
        remote = self.beachd("remote")
        self.beach("--connect", remote.socket, "load", "all.jsonl")
        for server in (self.beachd("copy"), remote):
            self.assertEqual(texts(server), texts(source))

    def test_a_sorted_load_adds_libraries_to_a_directory_that_has_some(self) -> None:
        for name, function in (("from", "f"), ("into", "g")):
            server = self.beachd(name)
            server("FUNCTION", "LOAD", library(function, function, 1))
            server.kill()
        self.beach("--db", "from", "export", "all.jsonl")
        self.beach("--db", "into", "load", "all.jsonl", "--sorted")
        server.start()
        self.assertEqual([server("FCALL", function, 0) for function in ("f", "g")], [1, 1])

    def test_each_server_restores_the_dump_of_the_other(self) -> None:
        source, target = self.redis(), self.beachd()
        source("FUNCTION", "LOAD", library("a", "f", 1))
        target("FUNCTION", "LOAD", library("b", "g", 2))
        dump = source("FUNCTION", "DUMP")
        source("FUNCTION", "RESTORE", target("FUNCTION", "DUMP"))
        target("FUNCTION", "RESTORE", dump)
        self.assertEqual(len(texts(source)), 2)
        self.assertEqual(texts(target), texts(source))

    def test_the_follower_copies_libraries_and_their_changes(self) -> None:
        source, target = self.redis(), self.beachd()
        source("FUNCTION", "LOAD", library("a", "f", 1))
        dump = source("FUNCTION", "DUMP")
        follower = self.follow(source, target)
        for change in (
            ["STATS"],
            ["LOAD", library("b", "g", 2)],
            ["LOAD", "REPLACE", library("a", "h", 3)],
            ["RESTORE", dump, "REPLACE"],
            ["DELETE", "b"],
            ["FLUSH"],
        ):
            source("FUNCTION", *change)
            follower.catch_up()
            self.assertEqual(texts(target), texts(source), change)

    def test_libraries_are_replaced_only_with_permission(self) -> None:
        source, target = self.redis(), self.beachd()
        source("FUNCTION", "LOAD", library("a", "f", 1))
        target("FUNCTION", "LOAD", library("own", "g", 2))
        for command in (["follow", "--finish"], ["copy"]):
            self.assertIn("--replace", self.beach("--connect", target.socket, *command, source.socket, code=2))
            self.assertEqual(target("FCALL", "g", 0), 2)
            self.assertIsNone(target("BEACH.FOLLOW", "POSITION"))
        self.assertIn("safe to switch", self.beach("--connect", target.socket, "copy", source.socket, "--replace"))
        self.assertEqual(texts(target), texts(source))

    def test_other_clients_cannot_change_libraries_during_a_migration(self) -> None:
        source, target = self.redis(), self.beachd()
        source("FUNCTION", "LOAD", library("a", "f", 1))
        dump = source("FUNCTION", "DUMP")
        self.follow(source, target).catch_up()
        for change in (["LOAD", library("b", "g", 2)], ["DELETE", "a"], ["FLUSH"], ["RESTORE", dump, "REPLACE"]):
            self.assertRaises(redis.ReadOnlyError, target, "FUNCTION", *change)
        self.assertEqual(target("FCALL", "f", 0), 1)

    def test_compare_names_the_libraries_that_differ(self) -> None:
        source, target = self.redis(), self.beachd()
        compare = ("--connect", target.socket, "compare")
        for server in (source, target):
            server("FUNCTION", "LOAD", library("equal", "e", 1))
        self.assertIn("no differences\n", self.beach(*compare, source.socket))
        source("FUNCTION", "LOAD", library("changed", "c", 1))
        target("FUNCTION", "LOAD", library("changed", "c", 2))
        target("FUNCTION", "LOAD", library("extra", "x", 1))
        source("FUNCTION", "LOAD", library("missing", "m", 1))
        self.assertRegex(
            self.beach(*compare, source.socket, code=1),
            "(?s)'changed': the code differs.*'extra': it exists only.*'missing': it is missing.*: 3 differences",
        )
        hiding = self.redis("hiding", "--rename-command", "FUNCTION", "")
        self.assertIn("the function libraries were not compared", self.beach(*compare, hiding.socket))

    def test_a_redis_that_restarts_empty_does_not_delete_the_copied_libraries(self) -> None:
        source, target = self.redis("redis", "--repl-diskless-sync", "yes"), self.beachd()
        source("FUNCTION", "LOAD", library("a", "f", 1))
        follower = self.follow(source, target)
        follower.catch_up()
        follower.kill()
        source.kill()
        source.start()
        said = self.beach("--connect", target.socket, "follow", source.socket, "--finish", code=2)
        self.assertIn("no longer has the history", said)
        self.assertEqual(target("FCALL", "f", 0), 1)
