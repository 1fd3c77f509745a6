"""Tests that `beach compare` judges what clients can read."""

import re

from servers import MigrationTest, Server, wait_until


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

    def test_a_difference_is_found_on_any_page_and_on_either_side(self) -> None:
        source, target = self.redis(), self.beachd()
        # Each entry gives the command that adds element {i}, and those that spoil it but keep the length.
        kinds = {
            "string": ("SETRANGE {key} {byte} a", "SETRANGE {key} {byte} b"),
            "list": ("RPUSH {key} {i}", "LSET {key} {i} other"),
            "score": ("ZADD {key} {i} m{i}", "ZINCRBY {key} 0.5 m{i}"),
            "member": ("ZADD {key} {i} m{i}", "ZREM {key} m{i}|ZADD {key} {i} other"),
            "set": ("SADD {key} m{i}", "SREM {key} m{i}|SADD {key} other"),
            "value": ("HSET {key} f{i} 1", "HSET {key} f{i} 2"),
            "field-ttl": ("HSET {key} f{i} 1", "HEXPIRE {key} 9000 FIELDS 1 f{i}"),
            "owner": ("XADD {key} 1-{i} a 1", "XCLAIM {key} group other 0 1-{i}"),
        }
        # A page has 128 elements, or 64 KiB of a string.
        keys = {f"{kind}-{i}": (kind, i) for kind in kinds for i in (0, 127, 128, 256)}

        def run(server: Server, steps: list[tuple[str, str, int]]) -> None:
            pipeline = server.client().pipeline(transaction=False)
            for text, key, i in steps:
                for command in text.format(key=key, i=i, byte=i * 512 + (511 if i == 127 else 0)).split("|"):
                    pipeline.execute_command(*command.split())
            pipeline.execute()

        run(source, [(kinds[kind][0], key, i) for key, (kind, _) in keys.items() for i in range(257)])
        read = "XGROUP CREATE {key} group 0|XREADGROUP GROUP group worker STREAMS {key} >"
        run(source, [(read, key, 0) for key in keys if key.startswith("owner")])
        source("SAVE")
        compare = ("--connect", target.socket, "compare", source.socket)
        for spoiled in (target, source):
            self.beach("--connect", target.socket, "load", "redis.rdb")
            self.assertIn("no differences", self.beach(*compare))
            run(spoiled, [(kinds[kind][1], key, i) for key, (kind, i) in keys.items()])
            self.assertCountEqual(re.findall("key '(.*?)':", self.beach(*compare, code=1)), keys)

    def test_strings_that_look_alike_are_told_apart(self) -> None:
        source, target = self.redis(), self.beachd()
        page = "x" * (64 << 10)
        source("MSET", "equal", 1, "empty", "", "type", "", "page", page, "timed", 1, "missing", "")
        target("MSET", "equal", 1, "empty", "", "page", page + "x", "timed", 1, "extra", "")
        target("RPUSH", "type", "")
        target("EXPIRE", "timed", 9000)
        said = self.beach("--connect", target.socket, "compare", source.socket, code=1)
        self.assertCountEqual(re.findall("key '(.*?)':", said), ["type", "page", "timed", "missing", "extra"])

    def test_an_element_at_the_end_of_only_one_side_is_found(self) -> None:
        source, target = self.redis(), self.beachd()
        forms = ("APPEND {} {}", "RPUSH {} {}", "SADD {} {}", "HSET {} {} 1", "ZADD {} 1 {}", "XADD {} {} a 1")
        keys = []
        for number, form in enumerate(forms):
            for side, longer in (("redis", source), ("beachd", target)):
                keys.append(f"{side}-{number}")
                for server, element in ((source, 1), (target, 1), (longer, 2)):
                    server(*form.format(keys[-1], element).split())
        said = self.beach("--connect", target.socket, "compare", source.socket, code=1)
        self.assertCountEqual(re.findall("key '(.*?)':", said), keys)
