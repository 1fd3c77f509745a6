"""Moves a stream with idempotent producers and released entries from and to Redis 8.8."""

from servers import MigrationTest, Server, wait_until

MESSAGES = ("IDMP shop 1 * n 1", "IDMPAUTO shop MAXLEN ~ 500 LIMIT 9 * n 2 m 3", f"IDMPAUTO till * n {'4' * 2000}")


def send_messages(server: Server) -> list[bytes]:
    return [server("XADD", "s", *message.split()) for message in MESSAGES]


class ReliableQueuesTest(MigrationTest):
    def source(self, *options: str) -> Server:
        source = self.redis("redis", *options)
        if source("COMMAND", "INFO", "XNACK") == [None]:
            self.skipTest("the server is older than Redis 8.8")
        return source

    def fill(self, server: Server) -> None:
        server("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
        server("XCFGSET", "s", "IDMP-DURATION", 9000)
        self.ids = send_messages(server)
        self.assertEqual(send_messages(server), self.ids)
        server("XREADGROUP", "GROUP", "g", "c", "CLAIM", 0, "STREAMS", "s", ">")
        server("XNACK", "s", "g", "FATAL", "IDS", 1, self.ids[2])
        server("XNACK", "s", "g", "SILENT", "IDS", 1, self.ids[0])

    def check(self, server: Server, duplicates: int = 3) -> None:
        info = server("XINFO", "STREAM", "s")
        names = (b"length", b"idmp-duration", b"pids-tracked", b"iids-added", b"iids-duplicates")
        self.assertEqual([info[info.index(name) + 1] for name in names], [3, 9000, 2, 3, duplicates])
        self.assertEqual(send_messages(server), self.ids)
        [(_, claimed)] = server("XREADGROUP", "GROUP", "g", "d", "CLAIM", 9_000_000, "STREAMS", "s", ">")
        self.assertEqual([(entry[0], entry[3]) for entry in claimed], [(self.ids[2], 2**63 - 1), (self.ids[0], 0)])

    def test_follow_replays_messages_duplicates_and_releases(self) -> None:
        source, target = self.source(), self.beachd()
        follower = self.follow(source, target)
        follower.catch_up()
        self.fill(source)
        follower.catch_up()
        self.beach("--connect", target.socket, "follow", source.socket, "--finish")
        self.assertIn("no differences", self.beach("--connect", target.socket, "compare", source.socket))
        self.check(target)
        target("XCFGSET", "s", "IDMP-DURATION", 5)
        self.assertIn("idmp-duration", self.beach("--connect", target.socket, "compare", source.socket, code=1))

    def test_follow_refuses_options_that_new_streams_would_not_share(self) -> None:
        source, target = self.source(), self.beachd()
        source("CONFIG", "SET", "stream-idmp-maxsize", 300)
        finish = ("--connect", target.socket, "follow", source.socket, "--finish")
        said = self.beach(*finish, code=2)
        self.assertIn("stream-idmp-maxsize is 300 in Redis and 100 in BeachDB", said)
        self.assertNotIn("stream-idmp-duration", said)
        target("CONFIG", "SET", "stream-idmp-maxsize", 300)
        self.assertIn("safe to switch", self.beach(*finish))

    def test_a_rewritten_append_only_file_is_loaded(self) -> None:
        source = self.source("--appendonly", "yes", "--aof-use-rdb-preamble", "no")
        self.fill(source)
        source("BGREWRITEAOF")
        wait_until("the file is rewritten", lambda: source.info("aof_rewrite_in_progress") == "0")
        source.kill()
        self.check(self.beachd("beachd", "--redis-dir", str(self.work)), duplicates=0)

    def test_each_format_of_a_file_keeps_everything(self) -> None:
        source, server = self.source(), self.beachd()
        self.fill(source)
        source("SAVE")
        self.beach("--connect", server.socket, "load", "redis.rdb")
        self.assertIn("Redis 8.8", self.beach("--connect", server.socket, "export", "back.rdb"))
        self.check(self.redis("back"))
        for name in ("rdb", "jsonl", "batches"):
            self.beach("--connect", server.socket, "export", f"file.{name}", "--format", name)
            self.beach("--db", name, "load", f"file.{name}", "--format", name)
            self.check(self.beachd(name))

    def test_an_export_for_valkey_names_its_loss_and_keeps_released_entries_pending(self) -> None:
        server = self.beachd()
        self.fill(server)
        warning = "the stream 's' in database 0 loses"
        export = ("--connect", server.socket, "export", "server.rdb", "--for", "valkey")
        self.assertIn(warning, self.beach(*export, code=2))
        self.assertIn(warning, self.beach(*export, "--force"))
        server("XCLAIM", "s", "g", "", 0, self.ids[1])
        server.kill()
        export = ("--db", "beachd", "export", "directory.rdb", "--for", "valkey")
        self.assertIn(warning, self.beach(*export, code=2))
        self.assertIn(warning, self.beach(*export, "--force"))
        for name in ("server", "directory"):
            valkey = self.redis(name, program="VALKEY")
            self.assertEqual(valkey("XAUTOCLAIM", "s", "g", "d", 9_000_000, 0, "JUSTID")[1], self.ids[::2])
