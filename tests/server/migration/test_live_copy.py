"""Tests `beach copy --live` and `--back`."""

import contextlib
import random
import shutil
import signal
import threading
from collections.abc import Iterator

import redis
from harness.processes import free_ports
from proxy import Proxy
from servers import Follower, MigrationTest, Server, wait_until
from workload import COMMANDS, contents, fill, write_randomly

EVENTS = "notify-keyspace-events"
LIBRARY = "#!lua name=shells\nredis.register_function('conch', function() return {} end)"
# The keys and fields that start with t expire while they are copied. Some commands publish no events.
LIVE_COMMANDS = COMMANDS + (
    """
SET t{k} {v} PX 1{n}|HSETEX th{k} PX 1{n} FIELDS 1 {j} {v}|HEXPIRE h{k} 9{n}00 FIELDS 1 count|COPY h{k} h{j} REPLACE
XAUTOCLAIM x{k} g{j} c{k} 0 0 COUNT 1|XGROUP SETID x{k} g{j} 0|PFCOUNT p{k}|RENAME l{k} l{j}|MOVE h{k} 15
""".replace("\n", "|")
    .strip("|")
    .split("|")
)


def events_of(server: Server) -> bytes:
    return server("CONFIG", "GET", EVENTS)[1]


class Copy:
    """Holds the command line of one copy."""

    def __init__(self, test: MigrationTest, source: Server, target: Server, back: bool, via: str = "") -> None:
        self.test, self.source, self.target = test, source, target
        beachd, other = (source, target) if back else (target, source)
        self.words = ["--connect", beachd.socket, "copy", via or other.socket, *(["--back"] if back else [])]

    def start(self, *options: str) -> Follower:
        return self.test.start_beach(self.source, self.target, *self.words, *options)

    def live(self, *options: str) -> Follower:
        run = self.start("--live", *options)
        run.await_state("caught_up")
        return run

    def __call__(self, *options: str, code: int = 0) -> str:
        return self.test.beach(*self.words, *options, code=code)

    def await_write(self, key: str = "beacon") -> None:
        value = self.source("INCR", key)
        wait_until(f"'{key}' has arrived", lambda: self.target("GET", key) == b"%d" % value)


class LiveCopyTest(MigrationTest):
    def both_directions(self, *redis_options: str) -> Iterator[Copy]:
        for back in (False, True):
            other = self.redis(f"redis{back}", "--appenddirname", f"aof{back}", *redis_options)
            beachd = self.beachd(f"beachd{back}")
            yield Copy(self, beachd, other, back) if back else Copy(self, other, beachd, back)

    @contextlib.contextmanager
    def writers(self, *servers: Server) -> Iterator[None]:
        stops, rng = threading.Event(), random.Random(self.random.random())

        def write() -> None:
            while not stops.wait(0.005):
                # A sharded cluster refuses some transactions, and a node may be down.
                with contextlib.suppress(redis.RedisError):
                    write_randomly(rng.choice(servers), rng, 20, LIVE_COMMANDS)

        thread = threading.Thread(target=write)
        thread.start()
        try:
            yield
        finally:
            stops.set()
            thread.join()

    def check_copy_under_writes(self, copy: Copy, *writable: Server) -> None:
        """Loses the subscription, and then all events, while clients write."""
        source, target = copy.source, copy.target
        source("CONFIG", "SET", EVENTS, "Ex")
        source("FUNCTION", "LOAD", "REPLACE", LIBRARY.format(1))
        source("SET", "gone", 1)
        with self.writers(*writable or (source,)):
            run = copy.live()
            copy.await_write()
            source("CLIENT", "KILL", "TYPE", "pubsub")
            run.await_state("caught_up", 2)
            copy.await_write()
            source("CONFIG", "SET", EVENTS, "xE")
            source("DEL", "gone")
            source("INCR", "beacon")
            source("FUNCTION", "LOAD", "REPLACE", LIBRARY.format(2))
            run.await_state("lag", run.states().count("lag") + 1)
        self.assertRegex(copy("--finish"), r"copied [1-9]\d* keys that differed\n(starting the TTLs\n)?safe to switch")
        self.assertEqual(run.process.wait(), 5, run.output())
        self.assertEqual(contents(target), contents(source))
        self.assertEqual(target("FCALL", "conch", 0), 2)
        self.assertEqual(events_of(source), b"xE")
        self.assertEqual(target("SET", "own", 1), b"OK")
        self.assertIn("--replace", copy("--live", code=2))
        self.assertIn("may have finished already", copy("--live", "--finish", "--replace", code=2))

    def test_a_server_is_copied_in_and_back_to_redis_and_valkey(self) -> None:
        source, beachd = self.redis("redis", "--rename-command", "PSYNC", ""), self.beachd()
        fill(source, self.random)
        self.check_copy_under_writes(Copy(self, source, beachd, back=False))
        self.check_copy_under_writes(Copy(self, beachd, self.redis("valkey", program="VALKEY"), back=True))

    def test_a_cluster_is_copied_in_and_back(self) -> None:
        source, nodes = self.redis("valkey", program="VALKEY"), self.beachd_cluster()
        self.check_copy_under_writes(Copy(self, source, nodes[1], back=False))
        self.check_copy_under_writes(Copy(self, nodes[2], self.redis(), back=True), *nodes)

        # Another node's write that publishes no event still prevents the verdict.
        target = self.redis("late")
        proxy = self.enterContext(Proxy(target.socket))
        proxy.before(b"EXISTS", lambda: nodes[0]("BF.ADD", "filter", 1, database=15))
        said = Copy(self, nodes[2], target, True, proxy.socket)("--finish", "--skip-unsupported", code=1)
        self.assertIn("has run the command bf.add", said)
        nodes[0]("DEL", "filter", database=15)

        hung = next(node for node in nodes[:2] if node.info("raft_role") != "leader")
        hung.send_signal(signal.SIGSTOP)
        self.assertIn("was silent for 5 s", Copy(self, nodes[2], self.redis("hung"), back=True)())
        hung.send_signal(signal.SIGCONT)

        # The copy moves to another node, and its verdict names the node that it cannot ask.
        copy = Copy(self, nodes[2], self.redis("failover"), back=True)
        copy.words[1] = ",".join(f"127.0.0.1:{node.info('tcp_port')}" for node in nodes)
        run = copy.live()
        nodes[0].kill()
        run.await_state("caught_up", 2)
        copy.await_write()
        self.assertRegex(copy("--finish"), "finished, but the node .* could not be asked")
        self.assertEqual(contents(copy.target), contents(nodes[2]))

    def test_a_sharded_cluster_is_copied_in_and_back(self) -> None:
        source, cluster = self.redis(), self.sharded_cluster()
        self.check_copy_under_writes(Copy(self, source, cluster, back=False))
        self.check_copy_under_writes(Copy(self, cluster, self.redis("back"), back=True))
        run = Copy(self, source, cluster, back=False).live("--replace")
        cluster("HSET", "early", "a", 1)
        wait_until("the copy has stopped", run.process.poll)
        self.assertIn("another client has written", run.output())

    def test_a_redis_cluster_is_copied_in_and_back_while_a_slot_moves(self) -> None:
        nodes, beachd = self.redis_cluster(), self.beachd()
        copy = Copy(self, nodes[0], beachd, back=False)
        run = copy.live()
        self.assertEqual(nodes[0]("CLUSTER", "KEYSLOT", "b"), 3300)
        for node in (nodes[1], nodes[0], nodes[2]):
            node("CLUSTER", "SETSLOT", 3300, "NODE", nodes[1]("CLUSTER", "MYID"))
        nodes[1]("CLUSTER", "BUMPEPOCH")
        keys = ["b", *(f"key{i}" for i in range(30))]
        for key in keys:
            for node in nodes:
                with contextlib.suppress(redis.ResponseError):  # Only one node has the slot.
                    node("RPUSH", key, key)
        wait_until("all keys have arrived", lambda: beachd("EXISTS", *keys) == len(keys))
        self.assertIn("safe to switch", copy("--finish"))
        self.assertEqual((run.process.wait(), [events_of(node) for node in nodes]), (5, [b""] * 3))

        beachd("DEL", "b")
        beachd("SET", "elsewhere", 1, database=1)
        back = Copy(self, beachd, nodes[2], back=True)
        self.assertRegex(back("--replace", code=2), "'elsewhere' in database 1: .*cannot go back")
        self.assertIn("has skipped 1 item", back("--skip-unsupported"))
        self.assertEqual(sum(node("DBSIZE") for node in nodes), 30)

    def test_a_flush_and_a_hot_large_key_hold_up_no_other_key(self) -> None:
        for copy in self.both_directions():
            copy.source("MSET", "flushed", 1, "large", self.random.randbytes(1 << 20))
            copy.source("SET", "flushed", 1, database=1)
            copy.live()
            copy.source("FLUSHDB", database=1)
            for _ in range(20):
                copy.source("APPEND", "large", "x")
                copy.await_write()
            wait_until("the flush has arrived", lambda c=copy: not c.target("EXISTS", "flushed", database=1))
            wait_until("the large key is complete", lambda c=copy: c.target("STRLEN", "large") == (1 << 20) + 20)

    def test_a_write_to_either_side_during_the_comparison_prevents_the_switch(self) -> None:
        for plain in self.both_directions():
            back = "--back" in plain.words
            proxy = self.enterContext(Proxy((plain.target if back else plain.source).socket))
            copy = Copy(self, plain.source, plain.target, back, proxy.socket)
            copy.source("XGROUP", "CREATE", "jobs", "group", 0, "MKSTREAM")
            copy.source("XADD", "jobs", "1-0", "a", 1)
            copy.source("XREADGROUP", "GROUP", "group", "worker", "STREAMS", "jobs", ">")
            writes = [lambda c=copy: c.source("XACK", "jobs", "group", "1-0")]  # It publishes no event.
            for write in writes + [lambda c=copy: c.target("SET", "early", 1)] * back:
                proxy.before(b"EXISTS", write)
                self.assertIn("do not switch", copy("--finish", code=1))
                self.assertEqual(events_of(copy.source), b"")
            self.assertIn("safe to switch", copy("--finish", "--replace"))
            self.assertEqual(contents(copy.target), contents(copy.source))

    def test_a_subcommand_counts_as_a_write_and_a_long_wait_names_the_command(self) -> None:
        source, proxy = self.beachd(), self.enterContext(Proxy((target := self.redis()).socket))
        copy = Copy(self, source, target, True, proxy.socket)
        source("XGROUP", "CREATE", "jobs", "group", 0, "MKSTREAM")
        proxy.before(b"EXISTS", lambda: source("XGROUP", "SETID", "jobs", "group", "5-0"))
        self.assertRegex(copy(code=1), "do not switch.*xgroup")
        run = copy.start("--finish")
        wait_until("the copy names the key", lambda: source("INCR", "busy") and "write was to 'busy'" in run.output())
        self.assertIn("has run the command incr", run.output())
        run.await_state("finished")

    def test_a_key_that_exceeds_a_limit_of_redis_is_named(self) -> None:
        source, target = self.beachd(), self.redis("redis", "--proto-max-bulk-len", "1mb")
        source("SET", "large", self.random.randbytes(2 << 20))
        copy = Copy(self, source, target, back=True)
        self.assertRegex(copy(code=2), "'large'.*proto-max-bulk-len")
        target("CONFIG", "SET", "proto-max-bulk-len", "3mb")
        self.assertIn("safe to switch", copy())

    def test_a_user_who_sees_only_some_keys_is_refused(self) -> None:
        users = self.work / "users.acl"
        users.write_text("user default on nopass ~* &* +@all\nuser shop on >secret ~cart:* ~key ~beach-* &* +@all\n")
        source, target = self.beachd("source", "--aclfile", users), self.beachd()
        source("MSET", "cart:1", 1, "order:1", 1)
        for words in (["copy"], ["copy", "--finish"], ["compare"]):
            command = ["--connect", target.socket, *words, source.socket, "--source-user", "shop"]
            self.assertIn("may read all keys", self.beach(*command, code=2, password="secret"))

    def test_the_writes_of_an_application_that_has_switched_too_early_are_kept(self) -> None:
        source, target = self.beachd(), self.redis()
        proxy = self.enterContext(Proxy(target.socket))
        copy = Copy(self, source, target, True, proxy.socket)
        source("SET", "balance", "old")
        run = copy.live()
        target("SET", "balance", "new")
        source("CLIENT", "KILL", "TYPE", "pubsub")
        wait_until("the copy has acted", lambda: run.process.poll() or run.states().count("caught_up") > 1)
        self.assertEqual(target("GET", "balance"), b"new")
        self.assertRegex(copy("--finish", code=2), "another client has written.*--detach.*--replace")
        self.assertEqual(target("GET", "balance"), b"new")

        proxy.before(b"SCAN", lambda: target("SET", "order", 1))
        self.assertIn("do not switch", copy("--finish", "--replace", code=1))
        copy("--finish", code=2)
        copy("--detach")
        self.assertEqual(sorted(target("KEYS", "*")), [b"balance", b"order"])

    def test_a_run_that_was_taken_over_cannot_write_to_redis(self) -> None:
        source, target = self.beachd(), self.redis()
        proxy = self.enterContext(Proxy(target.socket))
        run = Copy(self, source, target, True, proxy.socket).live()
        said = []

        def finish() -> None:
            source("SET", "key", "new")
            said.append(Copy(self, source, target, back=True)("--finish"))

        proxy.before(b"ABSTTL", finish)
        source("SET", "key", "old")
        self.assertEqual(run.process.wait(), 5, run.output())
        self.assertIn("safe to switch", said[0])
        self.assertEqual(target("GET", "key"), b"new")

    def test_an_interrupted_run_continues_or_is_given_up_and_the_setting_returns(self) -> None:
        for copy in self.both_directions():
            copy.source("CONFIG", "SET", EVENTS, "Kg")
            earlier = events_of(copy.source)
            copy.source("SET", "timed", 1, "EX", 100_000)
            run = copy.live()
            copy.await_write()
            run.process.send_signal(signal.SIGTERM)
            self.assertEqual((run.process.wait(), events_of(copy.source)), (4, earlier), run.output())
            copy.source("SET", "missed", 1)
            copy.live().kill()
            self.assertEqual(copy.target("GET", "missed"), b"1")
            reverse = Copy(self, copy.target, copy.source, "--back" not in copy.words)
            self.assertIn("itself the target", reverse("--finish", "--replace", code=2))
            self.assertIn("may lack", copy("--detach"))
            self.assertEqual((contents(copy.target), events_of(copy.source)), (contents(copy.source), earlier))

    def test_a_restart_of_either_side_costs_no_data(self) -> None:
        for copy in self.both_directions("--appendonly", "yes", "--appendfsync", "always"):
            run = copy.live()
            copy.await_write()
            copy.target.kill()
            copy.target.start()
            copy.await_write()
            copy.source.kill()
            copy.source.start()
            if "--back" not in copy.words:
                # Nothing proves that Redis has kept all writes.
                self.assertEqual(run.process.wait(), 2)
                self.assertIn("no longer has the history", run.output())
                self.assertIn("no longer has the history", copy("--finish", code=2))
                self.assertEqual(copy.target("GET", "beacon"), b"2")
                copy.live("--replace")
            copy.await_write()

    def test_a_server_that_restarts_without_its_data_does_not_empty_the_copy(self) -> None:
        source, target = self.beachd(), self.redis()
        source("MSET", *range(200))
        copy = Copy(self, source, target, back=True)
        copy.live().kill()
        source.kill()
        shutil.rmtree(self.work / "beachd")
        source.start()
        source("SET", "first", 1)
        self.assertIn("no longer has the history", copy("--finish", code=2))
        self.assertEqual(target("EXISTS", *range(0, 200, 2)), 100)

    def primary_and_replica(self) -> tuple[Server, Server]:
        (port,) = free_ports(1)
        primary = self.redis("primary", "--bind", "127.0.0.1", "--port", port)
        replica = self.redis("replica", "--replicaof", "127.0.0.1", port)
        wait_until("the replica is in sync", lambda: replica.info("master_link_status") == "up")
        return primary, replica

    def test_the_copy_continues_into_a_replica_that_has_taken_over(self) -> None:
        (primary, replica), beachd = self.primary_and_replica(), self.beachd()
        run = Copy(self, beachd, primary, back=True).live()

        def has_expired_a_field() -> bool:
            beachd("HSETEX", f"hash{self.random.random()}", "PX", 500, "FIELDS", 1, "a", 1)
            return b"cmdstat_hdel" in replica("INFO", "commandstats")

        wait_until("the replica has counted the expiry of a field", has_expired_a_field)
        run.kill()
        replica("REPLICAOF", "NO", "ONE")
        self.assertIn("safe to switch", Copy(self, beachd, replica, back=True)("--finish"))

    def test_the_copy_continues_from_a_replica_that_has_taken_over(self) -> None:
        (primary, replica), beachd = self.primary_and_replica(), self.beachd()
        primary("SET", "early", 1)
        Copy(self, primary, beachd, back=False).live().kill()
        copy = Copy(self, replica, beachd, back=False)
        self.assertIn("name the primary", copy("--finish", code=2))
        primary("PUBLISH", "channel", "This message follows all that the copy has seen.")
        offset = int(primary.info("master_repl_offset"))
        wait_until("the replica has all writes", lambda: int(replica.info("master_repl_offset")) >= offset)
        replica("REPLICAOF", "NO", "ONE")
        replica("SET", "late", 1)
        self.assertIn("safe to switch", copy("--finish"))
        self.assertEqual(contents(beachd), contents(replica))

    def test_a_service_that_refuses_config_is_told_what_to_set(self) -> None:
        source = self.redis("acl", "--user", "default", "on", "nopass", "~*", "&*", "+@all", "-config|set")
        target = self.beachd()
        said = Copy(self, source, target, back=False)("--live", code=2)
        self.assertIn(f"set {EVENTS} to 'EA'", said)
        self.assertNotIn("yourself", said)
        self.assertIsNone(target("BEACH.FOLLOW", "POSITION"))
        copy = Copy(self, self.redis("hidden", "--rename-command", "CONFIG", "", f"--{EVENTS}", "KA"), target, False)
        run = copy.live()
        copy.await_write()
        self.assertIn("make sure that it includes EA", run.output())
        self.assertIn("beach copy", self.beach("--connect", target.socket, "follow", source.socket, code=2))

    def test_data_that_cannot_go_back_is_named(self) -> None:
        source, target = self.beachd(), self.redis("valkey", program="VALKEY")
        copy = Copy(self, source, target, back=True)
        source("SET", "kept", 1)
        source("BF.ADD", "filter", 1)
        source("JSON.SET", "document", "$", "{}")
        source("XADD", "once", "IDMP", "producer", "id", "*", "a", 1)
        self.assertRegex(copy(code=2), "cannot go back.*--skip-unsupported")
        source("FT.CREATE", "index", "SCHEMA", "name", "TAG")
        said = copy("--skip-unsupported")
        for part in ("'filter'.*Bloom", "'document'.*JSON module", "'once'.*IDMP", "but.*3 items.*'index'"):
            self.assertRegex(said, part)
        self.assertEqual(sorted(target("KEYS", "*")), [b"kept", b"once"])

    def test_a_target_that_evicts_gets_no_switch(self) -> None:
        source, target = self.beachd(), self.redis("redis", "--maxmemory-policy", "volatile-random")
        for i in range(100):
            source("SET", i, self.random.randbytes(30_000), "EX", 100_000)
        target("CONFIG", "SET", "maxmemory", int(target.info("used_memory")) + 2_500_000)
        proxy = self.enterContext(Proxy(target.socket))
        copy = Copy(self, source, target, True, proxy.socket)
        run = copy.start()
        # Redis refuses a batch if it cannot evict enough for it.
        self.assertIn(run.process.wait(), (1, 2))
        self.assertIn("maxmemory", run.output())

        def evict_all() -> None:
            target("CONFIG", "SET", "maxmemory", 1)
            wait_until("Redis has evicted the keys", lambda: target("DBSIZE") == 1)
            target("CONFIG", "SET", "maxmemory", 0)

        target("CONFIG", "SET", "maxmemory", 0)
        self.assertIn("safe to switch", copy())
        proxy.before(b"EXISTS", evict_all)
        self.assertRegex(copy("--replace", code=1), "do not switch: .*raise its maxmemory")

    def test_the_job_of_an_open_receipt_goes_back_too(self) -> None:
        source, target = self.beachd("beachd", "--job-queues", "key:jobs", "--job-queues-hold", "4s"), self.redis()
        source("RPUSH", "jobs", "job")
        worker = redis.Redis(unix_socket_path=source.socket)
        self.assertEqual(worker.lpop("jobs"), b"job")
        source("CLIENT", "KILL", "TYPE", "normal")
        self.assertIn("1 open receipt", self.beach("--connect", self.beachd("b").socket, "copy", source.socket, code=2))
        self.assertRegex(Copy(self, source, target, back=True)("--finish"), "(?s)safe to switch.*1 open receipt")
        self.assertEqual(target("LRANGE", "jobs", 0, -1), [b"job"])
