"""Tests `beach load` and `beach export` with RDB files, and `beach compare`."""

import gzip
import os
import re
import signal
import subprocess
import sys

from servers import BIN, MigrationTest
from workload import contents, fill

# Runs its arguments, and prints their peak memory in KiB. Linux counts the memory that a process had
# before exec, so the parent must be smaller than the process that runs the tests.
PRINT_PEAK_MEMORY = """
import os, sys
_, status, usage = os.wait4(os.posix_spawn(sys.argv[1], sys.argv[1:], os.environ), 0)
print(usage.ru_maxrss)
sys.exit(os.waitstatus_to_exitcode(status))
"""


def has_address_sanitizer() -> bool:
    environment = {**os.environ, "ASAN_OPTIONS": "help=1"}
    done = subprocess.run([BIN / "beach", "--version"], env=environment, capture_output=True, check=False)
    return b"AddressSanitizer" in done.stderr


class SnapshotTest(MigrationTest):
    def test_all_data_survives_a_load_and_an_export(self) -> None:
        source = self.redis()
        fill(source, self.random)
        source("SAVE")
        expected = contents(source)
        (self.work / "backup").write_bytes(gzip.compress((self.work / "redis.rdb").read_bytes()))
        self.assertIn(f"loaded {len(expected)} records", self.beach("--db", "offline", "load", "backup"))
        self.beach("--db", "offline", "export", "from-directory.rdb")
        online = self.beachd("online")
        online("RPUSH", "big-list", "replaced", database=1)
        self.beach("--connect", online.socket, "load", "redis.rdb")
        self.assertEqual(contents(online), expected)
        self.assertIn("no differences", self.beach("--connect", online.socket, "compare", source.socket))
        # The full pipe pauses the export, and its snapshot must keep the keys that expire meanwhile.
        command = [BIN / "beach", "--connect", online.socket, "export", "-", "--format", "rdb"]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as export:
            start = export.stdout.read(1)
            for database, key in expected:
                online("PEXPIRE", key, 1, database=database)
            (self.work / "from-server.rdb").write_bytes(start + export.stdout.read())
        self.assertEqual(export.returncode, 0)
        for server in (self.beachd("offline"), self.redis("from-directory"), self.redis("from-server")):
            self.assertEqual(contents(server), expected, server.socket)
        self.assertIn("already exists", self.beach("--db", "offline", "export", "from-server.rdb", code=2))
        self.assertEqual(list(self.work.glob("*.partial-*")), [])

    def peak_mib_of_load(self, mib: int, *target: str) -> float:
        """Loads a file of `mib` MiB, half of which is strings and half one list, and returns the peak memory."""
        count = mib * 512
        value = b"\x44\x00" + self.random.randbytes(1024)  # The first two bytes encode the length.
        with (self.work / "large.rdb").open("wb") as file:
            file.write(b"REDIS0009")
            file.writelines(b"\x00\x08%08d%b" % (i, value) for i in range(count))
            file.write(b"\x01\x04list\x80" + count.to_bytes(4, "big"))
            file.writelines(value for _ in range(count))
            file.write(b"\xff" + bytes(8))  # A checksum of zero is not verified.
        # AddressSanitizer would otherwise keep freed memory and returned stack frames.
        options = os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=0:detect_stack_use_after_return=0"
        said = subprocess.check_output(
            [sys.executable, "-S", "-c", PRINT_PEAK_MEMORY, BIN / "beach", *target, "load", "large.rdb"],
            cwd=self.work,
            env={**os.environ, "ASAN_OPTIONS": options},
            text=True,
            timeout=120,
        )
        self.assertIn(f"loaded {count + 1:,} records", said)
        return int(said.split()[-1]) / 1024

    def test_the_memory_of_a_load_into_a_server_is_bounded(self) -> None:
        server = self.beachd()
        small, large = (self.peak_mib_of_load(mib, "--connect", server.socket) for mib in (4, 40))
        self.assertLess(large, small + 9, "the list and the strings have each grown by 18 MiB")
        self.assertEqual(server("LLEN", "list"), 40 * 512)

    def test_the_memory_of_a_load_into_a_directory_is_bounded(self) -> None:
        if has_address_sanitizer():
            print("\nleft out: the memory of a load into a directory, which is too slow with sanitizers", flush=True)
            return
        # The smaller file must already fill the write buffer of 32 MiB.
        small, large = (self.peak_mib_of_load(mib, "--db", f"db-{mib}") for mib in (32, 320))
        self.assertLess(large, small + 72, "the list and the strings have each grown by 144 MiB")

    def test_a_load_resumes_after_an_error_inside_each_type_of_collection(self) -> None:
        source, online = self.redis("redis", "--rdbcompression", "no"), self.beachd("online")
        numbers = range(1, 1001)
        pipeline = source.client(1).pipeline(transaction=False)
        # Long elements make Redis divide the list into several nodes, each of which is read as a whole.
        pipeline.rpush("list", *(f"list-{i:032}" for i in numbers))
        pipeline.sadd("set", *(f"set-{i}" for i in numbers))
        pipeline.hset("hash", mapping={f"hash-{i}": i for i in numbers})
        pipeline.zadd("sorted", {f"sorted-{i}": i for i in numbers})
        for i in numbers:
            pipeline.xadd("stream", {"name": f"stream-{i}"}, f"{i}-0")
        lengths = {"list": "LLEN", "set": "SCARD", "hash": "HLEN", "sorted": "ZCARD", "stream": "XLEN"}
        for key in lengths:
            pipeline.expire(key, 100_000)
        pipeline.execute()
        source("SET", "before", 1)
        source("SET", "after", 1, database=15)
        source("SAVE")
        data = (self.work / "redis.rdb").read_bytes()
        targets = (("--db", "offline"), ("--connect", online.socket))
        # Each input ends at the 900th element of a collection, and is longer than the previous one.
        ends = {key: list(re.finditer(rf"{key}-\d".encode(), data))[899].start() for key in lengths}
        for key in sorted(ends, key=ends.get):
            (self.work / "truncated.rdb").write_bytes(data[: ends[key]])
            for target in targets:
                self.assertIn("stored only in part", self.beach(*target, "load", "truncated.rdb", "--resume", code=2))
            self.assertIn(online(lengths[key], key, database=1), range(1, 1000))
        for target in targets:
            self.assertIn("resuming after 5 records", self.beach(*target, "load", "redis.rdb", "--resume"))
        expected = contents(source)
        for server in (online, self.beachd("offline")):
            self.assertEqual(contents(server), expected, server.socket)

    def test_a_load_resumes_after_a_kill_inside_a_list(self) -> None:
        source = self.redis()
        source("SET", "before", 1)
        source("RPUSH", "list", *(self.random.randbytes(4096) for _ in range(1000)), database=1)
        source("EXPIRE", "list", 100_000, database=1)
        source("SET", "after", 1, database=15)
        source("SAVE")
        load = ("--db", "beachd", "load", "redis.rdb", "--resume")
        # A batch holds 1 MiB, so the second one ends in the middle of the list.
        environment = {**os.environ, "BEACHDB_FAILPOINTS": "wal_after_sync=crash:2"}
        killed = subprocess.run([BIN / "beach", *load], cwd=self.work, env=environment, timeout=120, check=False)
        self.assertEqual(killed.returncode, -signal.SIGKILL)
        server = self.beachd()
        self.assertIn(server("LLEN", "list", database=1), range(1, 1000))
        server.kill()
        self.assertIn("resuming after 1 record", self.beach(*load))
        server.start()
        self.assertEqual(contents(server), contents(source))

    def test_an_export_names_a_stream_that_older_servers_cannot_read(self) -> None:
        server = self.beachd()
        server("XADD", "harmless", "1-0", "a", "x" * 16_377)
        server("XADD", "ambiguous", "1-0", "a", "x" * 16_378, database=3)
        for origin in (("--connect", server.socket), ("--db", "beachd")):
            self.assertIn("'ambiguous' in database 3", self.beach(*origin, "export", "refused.rdb", code=2))
        online = self.beach("--connect", server.socket, "export", "online.rdb", "--force")
        server.kill()
        for said in (online, self.beach("--db", "beachd", "export", "offline.rdb", "--force")):
            self.assertRegex(said, "(?s)exported 2 records.*'ambiguous' in database 3")
            self.assertNotIn("harmless", said)

    def test_a_damaged_file_stores_nothing(self) -> None:
        source = self.redis()
        source("SET", "conch", "spiral")
        source("SAVE")
        good = (self.work / "redis.rdb").read_bytes()
        for data, message in (
            (good[:-12], "in the key 'conch' of database 0: the RDB data is truncated"),
            (good.replace(b"spiral", b"spinal"), "checksum"),
            (good + b"*1\r\n$4\r\nPING\r\n", "append-only file"),
            (b"conch\tspiral\n", "expected an RDB header"),
        ):
            (self.work / "bad.rdb").write_bytes(data)
            self.assertRegex(self.beach("--db", "db", "load", "bad.rdb", code=2), f"{message}.*nothing was stored")
            self.assertFalse((self.work / "db").exists())
        # This is the output of `redis-cli --rdb -` after a diskless transfer.
        self.assertIn(
            "loaded 1 record", self.beach("--db", "db", "load", "-", "--format", "rdb", stdin=good + b"a" * 40)
        )

    def test_unsupported_keys_are_refused_or_listed(self) -> None:
        source = self.redis("redis", "--databases", "20")
        source("MSET", "kept", 1, b"\xff\xffreserved", 2)
        source("SET", "far", 3, database=16)
        source("SAVE")
        self.assertIn("--skip-unsupported", self.beach("--db", "db", "load", "redis.rdb", code=2))
        said = self.beach("--db", "db", "load", "redis.rdb", "--skip-unsupported")
        self.assertEqual([said.count(text) for text in ("'far' in database 16", "reserved' in database 0")], [1, 1])
        self.assertEqual(self.beach("--db", "db", "scan", "--format", "tsv"), "kept\t1\n")

    def test_the_base_of_an_append_only_file_is_refused(self) -> None:
        source = self.redis("redis", "--appendonly", "yes")
        source("SET", "late", 1)
        (self.work / "renamed.rdb").write_bytes(next(self.work.glob("appendonlydir/*.base.rdb")).read_bytes())
        self.assertRegex(self.beach("--db", "db", "load", "renamed.rdb", code=2), "incr.aof.*nothing was stored")
        self.assertIn("lacks the later writes", self.beach("--db", "db", "load", "renamed.rdb", "--skip-unsupported"))
        increment = next(self.work.glob("appendonlydir/*.incr.aof"))
        self.assertIn("append-only file", self.beach("--db", "db", "load", increment, code=2))

    def test_the_export_of_a_directory_reaches_all_databases_of_a_server(self) -> None:
        source = self.redis()
        fill(source, self.random)
        source("SET", "", "the empty key", "EX", 100_000, database=15)
        source("SAVE")
        self.beach("--db", "db", "load", "redis.rdb")
        for name in ("batches", "jsonl"):
            target = self.beachd(name)
            self.beach("--db", "db", "export", f"all.{name}")
            self.beach("--connect", target.socket, "load", f"all.{name}")
            self.assertEqual(contents(target), contents(source), name)

    def test_compare_divides_pages_of_large_elements(self) -> None:
        source, target = self.redis(), self.beachd("beachd", "--max-request-size", "1mb")
        for i in range(140):
            element = b"%03d" % i + bytes(10_000)
            for server in (source, target):
                pipeline = server.client().pipeline(transaction=False)
                pipeline.rpush("list", element).sadd("set", element).hset("hash", i, element)
                pipeline.zadd("zset", {element: i}).xadd("stream", {"a": element}, f"{i + 1}-0").execute()
        compare = ("--connect", target.socket, "compare", source.socket)
        self.assertIn("no differences", self.beach(*compare))
        target("LSET", "list", 100, "changed")
        target("HSET", "hash", 100, "changed")
        target("ZADD", "zset", 100.5, b"100" + bytes(10_000))
        self.assertRegex(self.beach(*compare, code=1), "(?s)'100' has another.*index 100.*index 100.*: 3 differences")

    def test_compare_names_each_difference(self) -> None:
        source, target = self.redis(), self.beachd()
        fill(source, self.random)
        source("MSET", "missing", 1, "type", 1, "ttl", 1)
        for key in ("entries", "groups", "counters"):
            source("XADD", key, "1-0", "a", 1)
        source("SAVE")
        self.beach("--connect", target.socket, "load", "redis.rdb")
        changes = {
            (0, "missing", "missing in BeachDB"): ["DEL missing"],
            (0, "type", "the type is string in Redis and set"): ["DEL type", "SADD type 1"],
            (0, "ttl", "the expiry time is unset"): ["EXPIRE ttl 1000"],
            (0, "entries", "the entries differ at 1-0"): ["DEL entries", "XADD entries 1-0 a 2"],
            (0, "groups", "the number of groups"): ["XGROUP CREATE groups g 0"],
            (0, "counters", "last-generated-id"): ["XSETID counters 2-0"],
            (7, "extra", "only in BeachDB"): ["SET extra 1"],
            (1, "big-string", "at byte 7000"): ["SETRANGE big-string 70000 changed"],
            (1, "big-list", "at index 290"): ["LSET big-list 290 changed"],
            (1, "big-set", "'element-9' is missing"): ["SREM big-set element-9", "SADD big-set other"],
            (1, "big-hash", "'element-9' has another value"): ["HSET big-hash element-9 changed"],
            (1, "big-zset", "at index 300"): ["ZINCRBY big-zset 0.001 element-299"],
            (1, "big-stream", "pending entries differ at 190-0"): ["XCLAIM big-stream group other 0 190-0"],
        }
        for (database, _, _), commands in changes.items():
            for command in commands:
                target(*command.split(), database=database)
        said = self.beach("--connect", target.socket, "compare", source.socket, code=1)
        for database, key, difference in changes:
            self.assertRegex(said, f"database {database}, key '{key}': .*{difference}")
        self.assertIn(f": {len(changes)} differences", said)
