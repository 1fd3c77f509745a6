"""Tests that `beach compare` judges what clients can read."""

from servers import MigrationTest, wait_until


class CompareTest(MigrationTest):
    def test_an_expired_field_is_no_difference_and_hides_none(self) -> None:
        source, target = self.redis("redis", "--enable-debug-command", "yes"), self.beachd()
        compare = ("--connect", target.socket, "compare", source.socket)
        source("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        for server in (source, target):
            server("HSET", "user", *range(2000))
        for key in ("user", "expired", "clock"):
            source("HSETEX", key, "PX", 20, "FIELDS", 1, "token", 1)
        wait_until("the fields have expired", lambda: source("HGET", "clock", "token") is None)
        self.assertEqual((source("HLEN", "user"), source("HLEN", "expired")), (1001, 1))
        self.assertIn("no differences", self.beach(*compare))
        target("HSET", "user", "extra", 1)
        source("HSET", "lost", "a", 1)
        said = self.beach(*compare, code=1)
        self.assertIn("the field 'extra' exists only in BeachDB", said)
        self.assertIn("'lost': it is missing in BeachDB", said)

    def test_expiry_times_may_differ_by_the_tolerance(self) -> None:
        source, target = self.redis(), self.beachd()
        compare = ("--connect", target.socket, "compare", source.socket, "--ttl-tolerance")
        for server, time in ((source, 4_000_000_000_000), (target, 4_000_000_000_030)):
            server("SET", "string", 1, "PXAT", time)
            server("HSETEX", "hash", "PXAT", time, "FIELDS", 1, "a", 1)
        self.assertIn("2 differences", self.beach(*compare, 29, code=1))
        self.assertIn("no differences", self.beach(*compare, 30))
        target("PERSIST", "string")
        self.assertIn("unset in BeachDB", self.beach(*compare, 30, code=1))
