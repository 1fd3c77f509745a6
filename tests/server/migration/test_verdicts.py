"""Tests that "safe to switch" is true, and that a new snapshot does not destroy the only copy."""

import threading

from harness.processes import free_ports
from proxy import Proxy
from servers import MigrationTest, Server, wait_until
from workload import contents, fill


class VerdictTest(MigrationTest):
    def test_only_the_primary_can_finish_the_copy_of_its_replica(self) -> None:
        (port,) = free_ports(1)
        primary = self.redis("primary", "--bind", "127.0.0.1", "--port", str(port))
        replica, target = self.redis("replica", "--replicaof", "127.0.0.1", str(port)), self.beachd()
        wait_until("the replica has a link", lambda: replica.info("master_link_status") == "up")
        follower = self.follow(replica, target)
        follower.catch_up()
        said = self.beach("--connect", target.socket, "follow", replica.socket, "--finish", code=2)
        self.assertIn(f"primary 127.0.0.1:{port}", said)
        self.assertIn("is a replica", self.beach("--connect", target.socket, "compare", replica.socket))
        self.assertIn(
            "is a replica", self.beach("--connect", target.socket, "copy", replica.socket, "--replace", code=2)
        )
        self.assertIsNone(follower.process.poll())
        primary("SET", "late", 1)
        said = self.beach("--connect", target.socket, "follow", primary.socket, "--finish")
        self.assertRegex(said, "(?s)resumed.*safe to switch")
        self.assertEqual(target("GET", "late"), b"1")

    def test_the_verdict_counts_the_skips_of_earlier_runs(self) -> None:
        source = self.redis("redis", "--databases", "20")
        source("SET", "in the snapshot", 1, database=16)
        for options, code in (((), 1), (("--skip-unsupported",), 0)):
            target = self.beachd(f"beachd{code}", "--max-value-size", "64kb")
            source("DEL", "refused")
            follower = self.follow(source, target, "--skip-unsupported")
            follower.catch_up()
            source("SWAPDB", 8, 9)
            source("SET", "refused", "x" * 100_000)
            follower.catch_up()
            follower.kill()
            said = self.beach("--connect", target.socket, "follow", source.socket, "--finish", *options, code=code)
            self.assertIn("skipped 3 items", said)
            self.assertNotIn("safe to switch", said)

    def test_a_write_while_the_ttls_start_is_noticed_even_if_a_save_hides_it(self) -> None:
        source = self.redis()
        for i, commands in enumerate((["INCR late"], ["INCR late", "SAVE"], ["GET late", "SAVE"])):
            target = self.beachd(f"beachd{i}")
            proxy = self.enterContext(Proxy(target.socket))
            proxy.before(b"RELEASE", lambda commands=commands: [source(*text.split()) for text in commands])
            finish = ("--connect", proxy.socket, "follow", source.socket, "--finish")
            if commands[0].startswith("INCR"):
                self.assertIn("do not switch", self.beach(*finish, code=1))
                self.assertIsNotNone(target("BEACH.FOLLOW", "POSITION"))
            self.assertIn("safe to switch", self.beach(*finish))
            self.assertEqual(target("GET", "late"), source("GET", "late"))


class NewSnapshotTest(MigrationTest):
    def outrun_backlog(self, source: Server) -> None:
        """Writes 3 MB, which take several batches, and which Redis cannot send from its backlog."""
        for i in range(30):
            source("SET", f"large{i}", self.random.randbytes(100_000))

    def test_a_redis_that_has_lost_writes_does_not_replace_the_copy(self) -> None:
        for name, is_saved in (("empty", False), ("stale", True)):
            source, target = self.redis(name), self.beachd(f"{name}-copy")
            target("SET", "own", 1)
            source("SET", "early", 1)
            follower = self.follow(source, target, "--replace")
            follower.catch_up()
            if is_saved:
                source("SAVE")
            source("SET", "late", 1)
            follower.catch_up()
            source.kill()
            source.start()
            self.assertEqual(follower.process.wait(120), 2)
            self.assertRegex(follower.output(), "(?s)client-output-buffer-limit.*--detach.*--replace")
            self.assertEqual(sorted(target("KEYS", "*")), [b"early", b"late"])
            self.beach("--connect", target.socket, "follow", source.socket, "--finish", "--replace")
            self.assertEqual(contents(target), contents(source))

    def test_an_empty_snapshot_of_the_same_history_needs_replace(self) -> None:
        source, target = self.redis("redis", "--repl-backlog-size", "16kb"), self.beachd()
        source("SET", "early", 1)
        follower = self.follow(source, target)
        follower.catch_up()
        follower.kill()
        wait_until("Redis has dropped the replica", lambda: source.info("connected_slaves") == "0")
        self.outrun_backlog(source)
        source("FLUSHALL")
        said = self.beach("--connect", target.socket, "follow", source.socket, "--finish", code=2)
        self.assertRegex(said, "snapshot of Redis is empty.*--replace")
        self.assertEqual(target("KEYS", "*"), [b"early"])
        self.assertEqual(list(self.work.glob("beach-snapshot-*")), [])
        self.follow(source, target, "--replace").catch_up()
        self.assertEqual(target("DBSIZE"), 0)

    def test_replace_does_not_apply_to_a_redis_that_has_restarted_since(self) -> None:
        source, target = self.redis("redis", "--repl-backlog-size", "16kb"), self.beachd()
        source("SET", "early", 1)
        proxy = self.enterContext(Proxy(source.socket))
        self.beach("--connect", target.socket, "follow", proxy.socket, "--finish")
        self.outrun_backlog(source)
        proxy.on_reply = lambda data: b"large" not in data
        follower = self.follow(proxy, target, "--replace")
        wait_until("the follower has lost Redis twice", lambda: follower.output().count("trying again") > 1)
        source.kill()
        source.start()
        wait_until("the follower decides", lambda: follower.process.poll() is not None or not target("DBSIZE"))
        self.assertEqual(target("KEYS", "*"), [b"early"])
        self.assertEqual(follower.process.returncode, 2)

    def test_a_redis_that_dies_during_a_snapshot_leaves_the_old_copy(self) -> None:
        source, target = self.redis("redis", "--repl-backlog-size", "16kb"), self.beachd()
        fill(source, self.random)
        proxy = self.enterContext(Proxy(source.socket))
        self.beach("--connect", target.socket, "follow", proxy.socket, "--finish")
        expected = contents(target)
        self.outrun_backlog(source)
        received = 0

        def break_snapshot(data: bytes) -> bool:
            nonlocal received
            received += len(data)
            return received < 2_500_000

        proxy.on_reply = break_snapshot
        self.beach("--connect", target.socket, "copy", proxy.socket, "--replace", code=4)
        self.assertEqual(contents(target), expected)
        received = 0
        follower = self.follow(proxy, target, "--replace")
        wait_until("the follower has lost Redis twice", lambda: follower.output().count("trying again") > 1)
        self.assertEqual(contents(target), expected)
        self.assertEqual(list(self.work.glob("beach-snapshot-*")), [])

    def test_a_saved_snapshot_outlives_both_redis_and_the_follower(self) -> None:
        source, target = self.redis(), self.beachd()
        target("SET", "own", 1)
        fill(source, self.random)
        self.outrun_backlog(source)
        expected = contents(source)
        proxy = self.enterContext(Proxy(target.socket))
        has_reached, has_died = threading.Event(), threading.Event()
        proxy.before(b"APPLY", lambda: (has_reached.set(), has_died.wait(120)), skip=1)
        follower = self.follow(source, proxy, "--replace")
        self.assertTrue(has_reached.wait(120), follower.output())
        follower.kill()
        source.kill()
        has_died.set()
        self.assertEqual(target("EXISTS", "own"), 0)
        self.assertIn("loading the saved snapshot", self.beach("--connect", target.socket, "follow", "--detach"))
        self.assertEqual(contents(target), expected)
        self.assertEqual(list(self.work.glob("beach-snapshot-*")), [])
