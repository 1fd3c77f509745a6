"""Tests that beachd refuses other writers until a migration has ended."""

import redis
from servers import MigrationTest, Server, wait_until


def reply_to(server: Server, *words: object) -> object:
    try:
        return server(*words)
    except redis.ReadOnlyError:
        return "READONLY"


def is_reported(server: Server) -> bool:
    return b"beach follow --detach" in server("INFO", "everything")


class ReadOnlyTest(MigrationTest):
    def test_every_command_that_writes_is_refused(self) -> None:
        source, target = self.redis(), self.beachd()
        source("RPUSH", "k", "a")
        self.follow(source, target).catch_up()
        for name, arity, flags, *_ in target("COMMAND"):
            if b"write" not in flags or name in (b"beach.follow", b"beach.sweep", b"beach.confirm", b"beach.return",
                                                 b"beach.function", b"beach.shared", b"function"):
                continue
            with self.subTest(name):
                self.assertEqual(reply_to(target, name, *["1"] * (abs(arity) - 1)), "READONLY")
        self.assertEqual(reply_to(target, "EVAL", "return redis.call('del', 'k')", 0), "READONLY")
        with self.assertRaisesRegex(redis.exceptions.ExecAbortError, "READONLY"):
            target.client().pipeline().llen("k").delete("k").execute()
        self.assertIn("READONLY", self.beach("--connect", target.socket, "put", "k", "v", code=2))
        self.assertEqual(target("EVAL", "return redis.call('llen', 'k')", 0), 1)
        self.assertEqual(target.client().pipeline().llen("k").publish("channel", "text").execute(), [1, 0])
        self.assertEqual(target("KEYS", "*"), [b"k"])

    def test_a_worker_that_was_already_blocked_takes_no_job(self) -> None:
        source, target = self.redis(), self.beachd()
        worker = target.client().connection_pool.get_connection("BLPOP")
        worker.send_command("BLPOP", "jobs", 0)
        wait_until("the worker is blocked", lambda: target.info("blocked_clients") == "1")
        follower = self.follow(source, target)
        follower.catch_up()
        source("RPUSH", "jobs", "a", "b")
        follower.catch_up()
        self.assertRaises(redis.ReadOnlyError, worker.read_response)
        self.assertEqual(target("LLEN", "jobs"), 2)

    def test_an_unfinished_migration_survives_a_restart(self) -> None:
        source, target = self.redis(), self.beachd()
        follower = self.follow(source, target)
        follower.catch_up()
        follower.kill()
        target.kill()
        target.start()
        self.assertTrue(is_reported(target))
        self.assertEqual(reply_to(target, "SET", "k", 1), "READONLY")
        self.beach("--connect", target.socket, "follow", "--detach")
        self.assertFalse(is_reported(target))
        self.assertEqual(target("SET", "k", 1), b"OK")

    def test_each_leader_of_a_cluster_knows_the_migration(self) -> None:
        source, nodes = self.redis(), self.beachd_cluster()

        def replace_leader() -> None:
            def leader() -> Server | None:
                return next((node for node in nodes if node.info("raft_role") == "leader"), None)

            wait_until("there is a leader", leader)
            old = leader()
            old.kill()
            others = [node for node in nodes if node is not old]
            wait_until("another node leads", lambda: any(node.info("raft_role") == "leader" for node in others))
            old.start()
            self.beach("--connect", old.socket, "cluster", "status", "--wait", 100, "--voters", 3)

        follower = self.follow(source, nodes[1])
        follower.catch_up()
        follower.kill()
        replace_leader()
        for node in nodes:
            self.assertEqual(reply_to(node, "SET", "k", 1), "READONLY")
            wait_until("the node reports the migration", lambda node=node: is_reported(node))
        self.assertIn("safe to switch", self.beach("--connect", nodes[2].socket, "follow", source.socket, "--finish"))
        replace_leader()
        for node in nodes:
            self.assertEqual(node("SET", "k", 1), b"OK")
            wait_until("the node knows the end", lambda node=node: not is_reported(node))

    def test_a_run_that_has_copied_nothing_leaves_the_server_writable(self) -> None:
        source, target = self.redis("redis", "--databases", "20"), self.beachd()
        source("SET", "far", 1, database=16)
        target("SET", "own", 1)
        for command in ("follow", "copy"):
            said = self.beach("--connect", target.socket, command, source.socket, "--replace", code=2)
            self.assertIn("--skip-unsupported", said)
            self.assertEqual(target("GETSET", "own", 1), b"1")
        self.assertEqual(list(self.work.glob("beach-snapshot-*")), [])
