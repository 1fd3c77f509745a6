"""Compares INFO with that of Redis, on which monitoring and some applications depend."""

import contextlib
import fnmatch
import re
from pathlib import Path

import redis
from servers import MigrationTest, Server, wait_until

MANUAL = Path(__file__).parents[3] / "docs/reference/resp.md"
LIBRARY = "#!lua name=shells\nfor i = 1, 3 do redis.register_function('f' .. i, function() return i end) end"
EQUAL = (
    "os total_system_memory* pubsub_clients watching_clients number_of_* total_error_replies errorstat_*"
    " expired_subkeys rdb_saves process_supervised total_watched_keys total_blocking_keys"
)


def fields(server: Server) -> dict[str, str]:
    return dict(line.split(":", 1) for line in server("INFO", "everything").decode().splitlines() if ":" in line)


def matches(name: str, patterns: list[str]) -> bool:
    return any(fnmatch.fnmatch(name, pattern) for pattern in patterns)


class InfoTest(MigrationTest):
    def use(self, server: Server) -> dict[str, str]:
        subscriber = self.enterContext(server.client().pubsub())
        subscriber.subscribe("a", "b")
        wait_until("the client has subscribed", subscriber.get_message)
        self.enterContext(server.client().pipeline()).watch("watched")
        for keys in (["a", "b"], ["a"], ["a", "served"]):
            server.client().connection_pool.get_connection("BLPOP").send_command("BLPOP", *keys, 0)
        wait_until("the clients wait", lambda: server.info("blocked_clients") == "3")
        server("RPUSH", "served", 1)
        server("CONFIG", "RESETSTAT")
        server("SAVE")
        server("FUNCTION", "LOAD", LIBRARY)
        for script in ("return 1", "return 2"):
            server("EVAL", script, 0)
        server("HSET", "hash", "stays", 1)
        server("HSETEX", "hash", "PX", 50, "FIELDS", 2, "a", 1, "b", 2)
        for words in (["GET", "hash"], ["GET"], ["NOTHING"], ["EVALSHA", "0" * 40, 0]):
            with contextlib.suppress(redis.ResponseError):
                server(*words)
        wait_until("the fields are deleted", lambda: server.info("expired_subkeys") != "0")
        return fields(server)

    def test_each_field_of_redis_is_present_or_listed_in_the_manual(self) -> None:
        server = self.beachd()
        expected, found = self.use(self.redis()), self.use(server)
        table = MANUAL.read_text().split("| omitted fields |")[1].split("\n\n")[0]
        omitted = re.findall("`(.+?)`", table)
        names = [name for name in expected if not name.startswith("cmdstat_")]
        self.assertEqual([name for name in names if name in found and matches(name, omitted)], [])
        # A later Redis has further fields.
        if expected["redis_version"].startswith("8.8."):
            self.assertEqual([name for name in names if name not in found and not matches(name, omitted)], [])
        equal = [name for name in names if matches(name, EQUAL.split())]
        self.assertEqual({name: found.get(name) for name in equal}, {name: expected[name] for name in equal})
        for name in ("used_memory_lua", "total_reads_processed", "total_writes_processed", "used_memory_peak_time"):
            self.assertGreater(int(found[name]), 0, name)
        server("CONFIG", "RESETSTAT")
        self.assertEqual(server("INFO", "errorstats"), b"# Errorstats\r\n")
