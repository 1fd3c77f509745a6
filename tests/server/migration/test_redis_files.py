"""Starts beachd in directories that a real Redis has written."""

import contextlib
import re
import shutil
import signal
import subprocess
import threading

import redis
from servers import BIN, MigrationTest, Server, wait_until
from workload import fill, write_randomly

# A server refuses those commands that its version lacks. The short TTLs pass before the load.
RARE_COMMANDS = """
SET kept 1 PX 300|INCR kept|PERSIST kept|SET extended 1 PX 300|EXPIRE extended 9000|SET gone 1 PX 300|INCR gone
HSET fields a 1 b 2 c 3 d 4|HPEXPIRE fields 300 FIELDS 3 a b c|HINCRBY fields a 1|HPERSIST fields FIELDS 1 a
HEXPIRE fields 9000 FIELDS 1 b|HINCRBYFLOAT fields b 0.5|HSETEX fields FNX EX 9000 FIELDS 1 e 5
HGETEX fields EX 9000 FIELDS 1 a|HGETDEL fields FIELDS 1 d|MSETEX 2 m1 1 m2 2 EX 9000|GETEX m1 PERSIST
DELEX m2 IFEQ 2|SET m3 3|SET m3 4 IFEQ 3|DELIFEQ m3 4|BITFIELD bits INCRBY u8 9 7|BITOP XOR bits bits kept
COPY fields copy DB 3 REPLACE|SWAPDB 3 15|SWAPDB 1 3|PFADD p1 a b|PFCOUNT p1|PFMERGE p2 p1
RPUSH q 1 2 3 4 5|BLPOP q 1|BRPOPLPUSH q r 1|BLMOVE q r LEFT LEFT 1|LMPOP 1 q LEFT|LINSERT q BEFORE 4 x
ZADD z 1 a 2 b 3 c 4 d|BZPOPMAX z 1|ZMPOP 1 z MIN|ZRANGESTORE y z 0 -1|SADD e 1 2 3 4|SPOP e 2
DEL x|XADD x 1 a 1|XADD x 2 a 2|XADD x 3 a 3|XADD x 4 a 4|XADD x 5 a 5|XGROUP CREATE x g 0
XREADGROUP GROUP g c COUNT 4 STREAMS x >|XREADGROUP GROUP g d NOACK STREAMS x >|XCLAIM x g d 0 1|XACK x g 2|XDEL x 2
XAUTOCLAIM x g e 0 3 COUNT 1|XACKDEL x g IDS 1 4|XDELEX x IDS 1 5|XSETID x 9-9|XGROUP CREATECONSUMER x g idle
XGROUP CREATE empty g $ MKSTREAM|XADD once IDMP producer 1 * a 1|XNACK x g FAIL IDS 1 3
"""
LIBRARY = "#!lua name=shore\nredis.register_function('tide', function() return redis.call('incr', 'tides') end)"


class RedisFilesTest(MigrationTest):
    program = "REDIS"

    def write(self, source: Server) -> None:
        fill(source, self.random)
        pipeline = source.client().pipeline(transaction=False)
        for command in re.split(r"[|\n]", RARE_COMMANDS.strip()):
            pipeline.execute_command(*command.split())
        pipeline.execute_command("FUNCTION", "LOAD", "REPLACE", LIBRARY).execute_command("FCALL", "tide", 0)
        pipeline.execute(raise_on_error=False)

    def kill_while_writing(self, source: Server) -> None:
        def keep_writing() -> None:
            with contextlib.suppress(redis.ConnectionError):
                while True:
                    write_randomly(source, self.random, 20)

        enough = int(source.info("total_commands_processed")) + 500
        writer = threading.Thread(target=keep_writing)
        writer.start()
        wait_until("Redis has run more commands", lambda: int(source.info("total_commands_processed")) > enough)
        source.send_signal(signal.SIGKILL)
        writer.join()
        source.kill()

    def compare(self, source: Server, name: str, options: str) -> None:
        files = {path: path.read_bytes() for path in (self.work / name).rglob("*") if path.is_file()}
        target = self.beachd(name, *options.split()[:2])
        self.beach("--connect", target.socket, "compare", source.socket)
        self.assertEqual(target("EXISTS", "q", "x", "gone"), 2)
        self.assertEqual({path: path.read_bytes() for path in files}, files)

    def check(self, options: str, *, rewrites: bool = False) -> None:
        """Compares beachd with the running Redis, and after a kill with one that has read the same files."""
        data = self.work / "data"
        data.mkdir()
        source = self.redis("dump", "--dir", str(data), "--appendfsync", "no", *options.split(), program=self.program)
        with contextlib.suppress(redis.ResponseError):  # Redis 6 has no annotations.
            source("CONFIG", "SET", "aof-timestamp-enabled", "yes")
        self.write(source)
        source("SAVE")
        if rewrites:
            source("BGREWRITEAOF")
            wait_until("the rewrite has ended", lambda: source.info("aof_rewrite_in_progress") == "0")
        if source.info("aof_enabled") == "1":
            self.write(source)
        if "preamble no" in options:  # Such a rewrite cannot keep a deleted entry pending, also not for Redis.
            source("XACK", "big-stream", "group", "7-0", database=15)
        shutil.copytree(data, self.work / "running")
        source("SET", "timer", 1, "PX", 300)
        wait_until("the short TTLs have passed", lambda: not source("EXISTS", "timer"))
        self.compare(source, "running", options)

        # The replay of Redis 8.8 and Valkey 9 can change a field whose earlier TTL has passed.
        for database in range(16):
            source("DEL", "fields", "copy", database=database)
        self.kill_while_writing(source)
        shutil.copytree(data, self.work / "killed")
        source.start()
        self.compare(source, "killed", options)

    def test_a_snapshot(self) -> None:
        self.check("--appendonly no")

    def test_commands_alone(self) -> None:
        self.check("--appendonly yes")

    def test_commands_after_a_snapshot(self) -> None:
        self.check("--appendonly yes", rewrites=True)

    def test_rewritten_commands(self) -> None:
        self.check("--appendonly yes --aof-use-rdb-preamble no", rewrites=True)


class ValkeyFilesTest(RedisFilesTest):
    program = "VALKEY"


class TakeoverTest(MigrationTest):
    def test_a_large_string_arrives_whole(self) -> None:
        source, value = self.redis("dump"), self.random.randbytes(17 << 20)
        source("SET", "large", value, "PXAT", 4_000_000_000_000)
        source("SAVE")
        target = self.beachd("beachd", "--redis-dir", str(self.work))
        self.assertTrue(target("GET", "large") == value)
        self.assertEqual(target("PEXPIRETIME", "large"), 4_000_000_000_000)

    def test_a_link_with_a_temporary_name_keeps_its_target(self) -> None:
        self.redis("dump")("SAVE")
        (self.work / "notes").write_text("mine")
        (self.work / "beachd-loaded.txt.new").symlink_to("notes")
        self.beachd("beachd", "--redis-dir", str(self.work))
        self.assertEqual((self.work / "notes").read_text(), "mine")

    def test_a_load_names_newer_files_in_another_folder(self) -> None:
        self.redis("dump", "--appendonly", "yes", "--appenddirname", "journal")("SAVE")
        self.beachd("beachd", "--redis-dir", str(self.work))
        self.assertIn("journal may hold Redis data", (self.work / "beachd.sock.log").read_text())

    def test_a_first_start_is_refused_while_redis_runs(self) -> None:
        pid_file = self.work / "pid"
        source = self.redis("dump", "--pidfile", str(pid_file))
        source("SET", "a", 1)
        source("SAVE")
        options = ["--redis-dir", str(self.work), "--pidfile", str(pid_file)]
        command = [BIN / "beachd", "--dir", self.work / "beachd", "--port", "0", "--http-port", "off", *options]
        refused = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        self.assertIn("stop it first", refused.stderr)
        self.assertEqual((refused.returncode, pid_file.read_text().strip()), (2, source.info("process_id")))
        subprocess.run([*command, "--check-config"], capture_output=True, check=True)
        source.kill()
        self.assertEqual(self.beachd("beachd", *options)("GET", "a"), b"1")

    def test_a_new_node_names_a_marker_without_its_database(self) -> None:
        (self.work / "node0").mkdir()
        (self.work / "node0" / "beachd-loaded.txt").touch()
        self.beachd_cluster()
        self.assertIn("starts without a database", (self.work / "node0.sock.log").read_text())

    def test_the_habits_of_redis_get_advice(self) -> None:
        self.beachd("beachd-data")
        self.assertIn("beachd-data does", self.beach("--db", self.work, "export", "keys.rdb", code=2))

    def test_a_load_survives_signals_and_reaches_the_archive(self) -> None:
        source = self.redis("redis", "--appendonly", "yes")
        source("EVAL", "for i = 1, 100000 do redis.call('incr', 'count') end", 0)
        source.kill()
        options = ["--redis-dir", str(self.work), "--archive", str(self.work / "archive")]
        command = [BIN / "beachd", "--dir", self.work / "beachd", "--port", "0", "--http-port", "off", *options]
        for how, code in (signal.SIGTERM, 0), (signal.SIGKILL, -signal.SIGKILL):
            with subprocess.Popen([*command, "--log-level", "debug"], stderr=subprocess.PIPE) as process:
                self.assertTrue(any(b"created" in line for line in process.stderr or ()))
                process.send_signal(how)
                process.communicate()
                self.assertEqual(process.returncode, code)
        target = self.beachd("beachd", *options)
        self.assertEqual(target("GET", "count"), b"100000")
        wait_until("the archive has a base", lambda: target.info("archive_bases") != "0")
        self.beach("backup", "restore", self.work / "archive", "restored")
        self.assertEqual(self.beachd("restored")("GET", "count"), b"100000")

    def test_the_commands_that_a_cluster_names_load_the_data(self) -> None:
        node = self.beachd_cluster()[0]
        node.kill()
        source = self.redis("redis", "--dir", str(self.work / "node0"), "--appendonly", "yes")
        fill(source, self.random)
        node.start()
        self.beach("--connect", node.socket, "cluster", "status", "--wait", 100)
        self.assertEqual(node("DBSIZE"), 0)
        advice = next(line for line in (self.work / "node0.sock.log").read_text().splitlines() if "Redis data" in line)
        advice = advice.replace("NEW", str(self.work / "new")).replace("ADDRESS", node.socket)
        convert, export, load = (command.split()[1:] for command in re.findall("`(.*?)`", advice))
        socket = self.work / "new.sock"
        Server(socket, [BIN / "beachd", *convert, "--unix-socket", socket]).kill()
        self.beach(*export)
        self.beach(*load)
        self.beach("--connect", node.socket, "compare", source.socket)
