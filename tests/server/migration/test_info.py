"""Compares INFO with that of Redis, on which monitoring and some applications depend."""

import contextlib
import fnmatch
import re
from pathlib import Path

import redis
from harness.processes import free_ports
from servers import BIN, MigrationTest, Server, wait_until

MANUAL = Path(__file__).parents[3] / "docs/reference/resp.md"
LIBRARY = "#!lua name=shells\nfor i = 1, 3 do redis.register_function('f' .. i, function() return i end) end"
EQUAL = (
    "os total_system_memory* pubsub_clients watching_clients number_of_* total_error_replies errorstat_*"
    " expired_subkeys rdb_saves process_supervised total_watched_keys total_blocking_keys*"
    " clients_in_timeout_table cluster_connections rdb_last_load_keys_* *_eviction_exceeded_time"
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
        for stream in ("read", "delivered"):
            server("XGROUP", "CREATE", stream, "g", 0, "MKSTREAM")
        waits = (
            "BLPOP a b 0",
            "BLPOP a 600",
            "BLPOP a served 600",
            "XREAD BLOCK 0 STREAMS other $",
            "XREADGROUP GROUP g c BLOCK 600000 STREAMS read >",
            "XREADGROUP GROUP g d BLOCK 0 STREAMS read delivered > >",
        )
        for wait in waits:
            server.client().connection_pool.get_connection("BLPOP").send_command(*wait.split())
        wait_until("the clients wait", lambda: server.info("blocked_clients") == str(len(waits)))
        server("RPUSH", "served", 1)
        server("XADD", "delivered", "*", "f", "v")
        wait_until("the served clients no longer wait", lambda: server.info("clients_in_timeout_table") == "2")
        server("CONFIG", "RESETSTAT")
        server("SAVE")
        server("FUNCTION", "LOAD", LIBRARY)
        for script in ("return 1", "return 2"):
            server("EVAL", script, 0)
        server("HSET", "hash", "stays", 1)
        server("HSETEX", "hash", "PX", 50, "FIELDS", 2, "a", 1, "b", 2)
        fails = ["EVAL", "return redis.error_reply('TIDE is low')", 0]
        for words in (["GET", "hash"], ["GET"], ["NOTHING"], ["EVALSHA", "0" * 40, 0], fails):
            with contextlib.suppress(redis.ResponseError):
                server(*words)
        wait_until("the fields are deleted", lambda: server.info("expired_subkeys") != "0")
        return fields(server)

    def test_each_field_of_redis_is_present_or_listed_in_the_manual(self) -> None:
        source, server = self.redis(), self.beachd()
        if source.is_valkey():
            self.skipTest("the manual lists the fields of Redis")
        expected, found = self.use(source), self.use(server)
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

    def test_the_listeners_and_the_loaded_keys_are_those_of_redis(self) -> None:
        source = self.redis("dump")
        source("MSET", "a", 1, "b", 2)
        source.client().pipeline(transaction=False).set("short", 3, px=2000).save().execute()
        wait_until("the TTL has passed", lambda: not source("EXISTS", "short"))
        source.kill()
        port = str(free_ports(1)[0])
        listens = ["--bind", "127.0.0.1", "--port", port]
        source = self.redis("dump", *listens)
        expected = fields(source)
        source.kill()
        command = [BIN / "beachd", "--dir", self.work / "beachd", "--redis-dir", self.work, "--http-port", "off"]
        server = Server(Path(source.socket), [*command, *listens, "--unix-socket", source.socket])
        self.addCleanup(server.kill)
        names = ["listener0", "listener1", "rdb_last_load_keys_loaded", "rdb_last_load_keys_expired"]
        self.assertEqual([server.info(name) for name in names], [expected[name] for name in names])

    def test_the_error_of_a_script_cannot_add_a_field(self) -> None:
        server = self.beachd()
        server("CONFIG", "RESETSTAT")
        for message in ("role:slave now", "A" * 33, ""):
            with self.assertRaises(redis.ResponseError):
                server("EVAL", "return {err = ARGV[1]}", 0, message)
        self.assertEqual(server("INFO", "errorstats"), b"# Errorstats\r\nerrorstat_ERR:count=3\r\n")

    def test_the_requests_of_one_read_count_as_one_pipeline(self) -> None:
        server = self.beachd()
        server("CONFIG", "RESETSTAT")
        server.client().pipeline(transaction=False).set("a", 1).get("a").set("b", 2).get("b").execute()
        found = fields(server)  # INFO is the second pipeline.
        self.assertEqual([found[f"avg_pipeline_length{end}"] for end in ("_sum", "_cnt", "")], ["5", "2", "2.50"])
