"""Tests `beach follow`."""

import contextlib
import os
import time

import redis
from servers import MigrationTest, Server, wait_until
from workload import contents, fill, write_randomly

# Redis replicates most of these commands in another form, which depends on its version.
REWRITTEN = (
    """
SET a 1|GETEX a EX 1000|GETEX a PERSIST|MSETEX 2 m1 1 m2 2 EX 1000|SET a 2 IFEQ 1 EX 500|DELEX m1 IFEQ 1|DELIFEQ m2 2
INCREX cnt EX 1000|INCREX cnt BYFLOAT 1.5|HSET h a 1 b 2 c 3|HGETDEL h FIELDS 1 a|HSETEX h FIELDS 1 d 4
HSETEX h EX 900 FIELDS 1 t 1|HEXPIRE h 900 NX FIELDS 2 b t|HINCRBY h t 1|HGETEX h PX 800000 FIELDS 1 d
HPERSIST h FIELDS 1 d|HSETEX h FNX FIELDS 1 u 1 EX 900|HSETEX h FXX KEEPTTL FIELDS 1 t 3|HEXPIRE h 0 FIELDS 1 c
HINCRBYFLOAT h b 1.1|HSETNX h z 1|RPUSH l 1 2 3 4 5 6 7|LMPOP 1 l LEFT COUNT 2|BLPOP l 1|BLMOVE l l2 LEFT RIGHT 1
LINSERT l BEFORE 6 x|LSET l 0 y|ZADD z 1 a 2 b 3 c 4 d 5 e|ZMPOP 1 z MIN COUNT 2|BZPOPMAX z 1|ZRANGESTORE z2 z 0 -1
ZADD z GT CH 9 c|ZDIFFSTORE z3 1 z|ZUNIONSTORE z4 2 z z2 AGGREGATE MAX|SADD s 1 2 3 4 5 6 7|SPOP s 2|SPOP s 4
COPY z zc DB 1|COPY a ac REPLACE|BITOP XOR bo a ac|BITFIELD bf INCRBY u8 0 5|PFADD p1 a b|PFADD p2 c|PFMERGE p3 p1 p2
PFCOUNT p1|XADD x 1-0 a 1|XADD x 2-* a 1|XADD x * a 1|XADD x NOMKSTREAM MINID ~ 1 * a 1
XADD x KEEPREF MAXLEN 100 * a 1|XGROUP CREATE x g 0|XREADGROUP GROUP g c COUNT 3 STREAMS x >
XREADGROUP GROUP g n NOACK COUNT 1 STREAMS x >|XDEL x 1-0|XAUTOCLAIM x g d 0 0|XCLAIM x g e 0 2-0
XREADGROUP GROUP g f CLAIM 0 STREAMS x >|XACK x g 2-0|XGROUP CREATECONSUMER x g k|XGROUP SETID x g $
XACKDEL x g ACKED IDS 1 2-0|XDELEX x DELREF IDS 1 2-0|XADD x ACKED MAXLEN ~ 3 * a 1|XTRIM x MAXLEN 2 DELREF
XTRIM x MAXLEN ~ 0|XSETID x 99999999999999-0|EXPIRE h 1000 NX|EXPIREAT z 99999999999 LT|SET gone 1 EXAT 1|EXPIRE z2 -1
SCRIPT LOAD return|SCRIPT FLUSH|FUNCTION FLUSH|SPUBLISH c m|RENAMENX a a2|SORT l ALPHA DESC STORE l3
""".replace("\n", "|")
    .strip("|")
    .split("|")
)


class FollowTest(MigrationTest):
    def finish(self, source: Server, target: Server) -> None:
        self.assertIn("safe to switch", self.beach("--connect", target.socket, "follow", source.socket, "--finish"))
        self.assertEqual(contents(target), contents(source))
        self.assertIn("no differences", self.beach("--connect", target.socket, "compare", source.socket))

    def test_each_write_is_applied_once_despite_interruptions(self) -> None:
        source = self.redis("redis", "--repl-diskless-sync", "yes", "--repl-backlog-size", "100mb")
        target = self.beachd()
        fill(source, self.random)
        follower = self.follow(source, target)
        follower.catch_up()
        for _ in range(int(os.environ.get("BEACHDB_INTERRUPTIONS", "8"))):
            for _ in range(self.random.randrange(1, 8)):
                write_randomly(source, self.random, 20)
                source.client().pipeline().incr("left").append("log", "x").incr("right").execute()
                left, right = target("MGET", "left", "right")
                self.assertEqual(left, right, "a transaction is visible in part")
            victim = self.random.choice(("follower", "follower", "beachd", "connection"))
            if victim == "follower":
                follower.kill()
                follower = self.follow(source, target)
            elif victim == "beachd":
                target.kill()
                target.start()
            else:
                source("CLIENT", "KILL", "TYPE", "slave")
            follower.catch_up()
        self.finish(source, target)
        self.assertEqual(source.info("sync_full"), "1", "a new snapshot would hide a lost or repeated write")
        self.assertEqual(follower.process.wait(120), 5)
        self.assertIn("has taken over", follower.output())
        self.assertIn("--replace", self.beach("--connect", target.socket, "follow", source.socket, code=2))

    def test_a_new_snapshot_replaces_the_copy_when_the_backlog_is_gone(self) -> None:
        source = self.redis("redis", "--repl-diskless-sync", "no", "--repl-backlog-size", "16kb")
        target = self.beachd()
        source("SET", "stale", 1, database=15)
        follower = self.follow(source, target)
        follower.catch_up()
        follower.kill()
        wait_until("Redis has dropped the replica", lambda: source.info("connected_slaves") == "0")
        source("DEL", "stale", database=15)
        fill(source, self.random)
        self.finish(source, target)
        self.assertEqual(source.info("sync_full"), "2")

    def test_the_replicated_forms_of_commands_have_the_same_effect(self) -> None:
        source, target = self.redis(), self.beachd()
        follower = self.follow(source, target)
        follower.catch_up()
        for command in REWRITTEN:
            with contextlib.suppress(redis.ResponseError):  # Each version lacks some of the commands.
                source(*command.split())
        source("RPUSH", "kept", 1, 2)
        for key in ("a2", "kept", "h", "s", "z", "x"):
            source("RESTORE", f"restored-{key}", 100_000, source("DUMP", key))
        # A follower that is refused must not stop the running one.
        other = self.redis("other")
        self.assertIn("copied from", self.beach("--connect", target.socket, "follow", other.socket, code=2))
        source("SET", "last", 1)
        follower.catch_up()
        self.assertIn("no differences", self.beach("--connect", target.socket, "compare", source.socket))

    def test_another_source_does_not_replace_a_follower_that_has_no_keys_yet(self) -> None:
        source, other, target = self.redis(), self.redis("other"), self.beachd()
        follower = self.follow(source, target)
        follower.catch_up()
        refusal = self.beach("--connect", target.socket, "follow", other.socket, "--finish", code=2)
        self.assertIn("copied from", refusal)
        source("SET", "last", 1)
        follower.catch_up()

    def test_keys_expire_only_when_redis_expires_them(self) -> None:
        source, target = self.redis(), self.beachd()
        follower = self.follow(source, target)
        follower.catch_up()
        follower.kill()
        # Each transaction lets a TTL pass before the follower sees the write that extends it.
        source.client().pipeline().set("lock", "token", px=20).pexpire("lock", 1_000_000).execute()
        source.client().pipeline().rpush("list", 1).pexpire("list", 20).rpush("list", 2).persist("list").execute()
        source("SET", "gone", 1, "PX", 30)
        wait_until("the key has expired", lambda: not source("EXISTS", "gone"))
        follower = self.follow(source, target)
        follower.catch_up()
        self.assertEqual(sorted(target("KEYS", "*")), [b"list", b"lock"])
        self.assertEqual(target("LLEN", "list"), 2)

        # After the end, beachd expires the keys by itself.
        source("SET", "brief", 1, "PX", 500)
        expires_at = time.time() + 0.5
        follower.catch_up()
        source.kill()
        wait_until("the TTL has passed", lambda: time.time() > expires_at)
        self.beach("--connect", target.socket, "follow", "--detach")
        self.assertEqual(target("EXISTS", "brief"), 0)
        self.assertIn(target("TTL", "lock"), range(1, 1001))

    def test_fields_expire_only_after_the_end(self) -> None:
        source, target = self.redis(), self.beachd()
        if source("COMMAND", "INFO", "HPEXPIRE") == [None]:
            self.skipTest("this Redis has no TTLs of hash fields")
        source("HSET", "h", "old", 1, "extended", 1, "brief", 1)
        source("HEXPIRE", "h", 1000, "FIELDS", 1, "old")
        follower = self.follow(source, target)
        follower.catch_up()
        follower.kill()
        # The follower sees this transaction after its first TTL has passed.
        extend = source.client().pipeline()
        for ms in (1, 1_000_000):
            extend.execute_command("HPEXPIRE", "h", ms, "FIELDS", 1, "extended")
        extend.execute()
        source("RESTORE", "restored", 0, source("DUMP", "h"))
        follower = self.follow(source, target)
        follower.catch_up()
        compare = ("--connect", target.socket, "compare", source.socket)
        self.assertIn("no differences", self.beach(*compare))
        follower.kill()
        source("HPERSIST", "h", "FIELDS", 1, "old")
        self.assertIn("the expiry time of the field 'old' is unset in Redis", self.beach(*compare, code=1))

        follower = self.follow(source, target)
        source("HPEXPIRE", "h", 500, "FIELDS", 1, "brief")
        expires_at = time.time() + 0.5
        follower.catch_up()
        source.kill()
        wait_until("the TTL has passed", lambda: time.time() > expires_at)
        self.beach("--connect", target.socket, "follow", "--detach")
        self.assertEqual(sorted(target("HKEYS", "h")), [b"extended", b"old"])
        self.assertIn(target("HTTL", "restored", "FIELDS", 1, "extended")[0], range(1, 1001))

    def test_a_snapshot_keeps_a_field_that_redis_has_not_expired_yet(self) -> None:
        source, target = self.redis("redis", "--enable-debug-command", "yes"), self.beachd()
        if source("COMMAND", "INFO", "HPEXPIRE") == [None]:
            self.skipTest("this Redis has no TTLs of hash fields")
        source("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        source("HSET", "h", "overdue", 1, "kept", 1)
        source("HPEXPIRE", "h", 20, "FIELDS", 1, "overdue")
        source("SET", "timer", 1, "PX", 20)
        wait_until("the TTL has passed", lambda: not source("EXISTS", "timer"))
        # The second snapshot replaces a key, and is therefore saved in a file first.
        for _ in range(2):
            follower = self.follow(source, target, "--replace")
            follower.catch_up()
            follower.kill()
            self.assertEqual(sorted(target("HKEYS", "h")), [b"kept", b"overdue"])
            self.beach("--connect", target.socket, "follow", "--detach")
            self.assertEqual(target("HKEYS", "h"), [b"kept"])

    def test_a_write_that_cannot_be_applied_stops_the_follower_before_it(self) -> None:
        source, target = self.redis(), self.beachd("beachd", "--max-value-size", "64kb")
        follower = self.follow(source, target)
        follower.catch_up()
        follower.kill()
        source("INCR", "before")
        source.client().pipeline().incr("with").set("large", "x" * 100_000).execute()
        source("SWAPDB", 8, 9)
        source("INCR", "after")
        follow = ("--connect", target.socket, "follow", source.socket)
        self.assertRegex(self.beach(*follow, code=2), "SET 'large': .*max-value-size.*--skip-unsupported.*--detach")
        self.assertEqual(target("KEYS", "*"), [b"before"])
        target("CONFIG", "SET", "max-value-size", "1mb")
        self.assertRegex(self.beach(*follow, code=2), "SWAPDB 8 .*does not have this command")
        self.assertEqual(target("MGET", "before", "with", "after"), [b"1", b"1", None])
        source.client().pipeline().set("omitted", 1).set(b"\xff\xffx", 1).execute()
        source("DEL", "omitted")
        source("INCR", "after")
        follower = self.follow(source, target, "--skip-unsupported")
        follower.catch_up()
        self.assertRegex(follower.output(), r"(?s)skipped SWAPDB.*skipped SET omitted .*may now differ")
        self.assertEqual(target("MGET", "before", "with", "after"), [b"1", b"1", b"2"])

    def test_a_snapshot_batch_above_a_limit_of_beachd_is_divided(self) -> None:
        source, target = self.redis(), self.beachd("beachd", "--max-request-size", "128kb")
        # The records of these members are many times larger than the commands that add them.
        source("ZADD", "z", *(word for i in range(2000) for word in (self.random.randrange(10), i)))
        self.follow(source, target).catch_up()
        self.assertEqual(target("ZRANGE", "z", 0, -1), source("ZRANGE", "z", 0, -1))
        source("SAVE")
        self.beach("--connect", target.socket, "follow", "--detach")
        self.beach("--connect", target.socket, "load", "redis.rdb")

    def test_detach_removes_a_record_without_a_position(self) -> None:
        target = self.beachd()
        target("BEACH.FOLLOW", "CLAIM", "token")
        self.beach("--connect", target.socket, "follow", "--detach")
        self.assertIsNone(target("BEACH.FOLLOW", "POSITION"))

    def test_a_login_and_replace_copy_over_existing_keys(self) -> None:
        source, target = self.redis(), self.beachd()
        if source.info("redis_version").startswith("5."):
            self.skipTest("Redis 5 has no users")
        source("ACL", "SETUSER", "copier", "on", ">secret", "+psync", "+replconf", "+info", "+ping")
        source("SET", "new", 1)
        target("SET", "old", 1)
        follow = ("--connect", target.socket, "follow", source.socket, "--source-user", "copier", "--finish")
        self.assertIn("--replace", self.beach(*follow, password="secret", code=2))
        self.assertIn("BEACH_SOURCE_PASSWORD", self.beach(*follow, "--replace", password="wrong", code=2))
        self.assertEqual(target("KEYS", "*"), [b"old"])
        self.beach(*follow, "--replace", password="secret")
        self.assertEqual(target("KEYS", "*"), [b"new"])
