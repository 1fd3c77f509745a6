"""Switches one volume between a real Redis and beachd, by changing only the program's name."""

import contextlib
import os
import re
import shlex
import subprocess
import threading
import time
from pathlib import Path

import redis
from harness.processes import Process, free_port
from servers import BIN, MigrationTest, Server, wait_until
from workload import fill

SWITCHES = int(os.environ.get("BEACHDB_SWITCHES", "2"))
COPIES = int(os.environ.get("BEACHDB_COPIES", "2"))
LIBRARY = "#!lua name=l{0}\nredis.register_function('f{0}', function() return {0} end)"


def cluster_options(mode: str) -> str:
    port = free_port()
    peers = "" if mode == "init" else f"--cluster-peers 127.0.0.1:{port}"
    return f"--bind 127.0.0.1 --port {free_port()} --cluster {mode} --peer-port {port} {peers}"


class Refusal(Exception):
    pass


class VolumeServer(Server):
    """Runs a program in Redis's directory. If the start fails, it raises Refusal with the log."""

    def __init__(self, program: list[object], volume: Path, options: list[str]) -> None:
        self.socket = f"{volume}.sock"
        self._log = Path(self.socket + ".log")
        self._log.unlink(missing_ok=True)
        command = [*program, "--port", 0, "--unixsocket", self.socket, "--dir", volume, *options]
        self._process = Process([str(word) for word in command], self._log)
        self._clients = {}
        self._process.start()

    def await_start(self) -> "VolumeServer":
        def answers() -> bool:
            if self._process.has_exited:
                raise Refusal(self._log.read_text())
            with contextlib.suppress(redis.ConnectionError):
                return self("PING") == b"PONG"
            return False

        wait_until("the server answers", answers)
        return self

    def shut_down(self, *words: str) -> None:
        with contextlib.suppress(redis.ConnectionError):
            self("SHUTDOWN", *words)
        wait_until("the server has ended", lambda: self._process.has_exited)
        self.kill()


class VolumeTest(MigrationTest):
    program = "REDIS"

    def setUp(self) -> None:
        super().setUp()
        self.volume = self.work / "volume"
        self.volume.mkdir()

    def launch(self, is_redis: bool, options: str, volume: Path | None = None) -> VolumeServer:
        program = Path(os.environ[self.program])
        words = [program] if is_redis else [BIN / "beachd", program.name]
        server = VolumeServer(words, volume or self.volume, shlex.split(options))
        self.addCleanup(server.kill)
        return server

    def start(self, is_redis: bool, options: str, volume: Path | None = None) -> VolumeServer:
        return self.launch(is_redis, options, volume).await_start()

    def run_advice(self, refusal: Refusal, program: str) -> None:
        command = re.search(f"`({program} .*?)`", str(refusal))
        self.assertTrue(command, refusal)
        subprocess.run(command[1], shell=True, check=True)


class RedisSwitchTest(VolumeTest):
    def check_switches(self, options: str, *shutdown: str) -> None:
        witness = self.beachd("witness")
        server = self.start(True, options)
        for turn in range(2 * SWITCHES):
            server("DEL", "big-stream", database=1)
            fill(server, self.random)
            server("FUNCTION", "LOAD", LIBRARY.format(turn))
            if "preamble no" in options and turn % 2 == 0:
                # Such a rewrite cannot keep a deleted entry pending, also not for Redis.
                server("XACK", "big-stream", "group", "7-0", database=1)
                server("BGREWRITEAOF")
                wait_until("the rewrite has ended", lambda s=server: s.info("aof_rewrite_in_progress") == "0")
            self.beach("--connect", witness.socket, "copy", server.socket, "--replace")
            server.shut_down(*shutdown)
            server = self.start(turn % 2 == 1, options)
            self.beach("--connect", witness.socket, "compare", server.socket)

    def test_a_snapshot(self) -> None:
        self.check_switches("")

    def test_a_snapshot_without_save_points(self) -> None:
        self.check_switches("--dbfilename shop.rdb --save", "SAVE")

    def test_append_only_files(self) -> None:
        self.check_switches("--appendonly yes --save")

    def test_append_only_files_without_a_preamble(self) -> None:
        self.check_switches("--appendonly yes --aof-use-rdb-preamble no")

    def start_or_follow_advice(self, is_redis: bool, options: str) -> tuple[VolumeServer, bool]:
        """Returns a running server, and whether it is Redis."""
        try:
            return self.start(is_redis, options), is_redis
        except Refusal as refusal:
            # Only Redis refuses append-only files, and only without them can both have new writes.
            self.assertEqual(is_redis, "appendonly" in options, refusal)
            if is_redis:
                self.assertIn("Start BeachDB, run SHUTDOWN SAVE", str(refusal))
            else:
                self.run_advice(refusal, "touch")
        return self.start(False, options), False

    def check_kills(self, options: str) -> None:
        """Appends to a list. Redis must serve at least `saved`, and beachd at least one of `newest`."""
        saved: list[bytes] = []
        newest = [saved]
        for turn in range(8 * SWITCHES):
            is_redis = self.random.random() < 0.5
            if not is_redis and self.random.random() < 0.5:
                starting = self.launch(False, options)
                time.sleep(self.random.random() * 0.2)
                starting.kill()
            server, is_redis = self.start_or_follow_advice(is_redis, options)
            items = server("LRANGE", "items", 0, -1)
            least = [saved] if is_redis else newest
            self.assertTrue(any(items[: len(state)] == state for state in least), (turn, items, least))
            keeps_writes = "appendonly" in options or not is_redis
            for step in range(self.random.randrange(6)):
                items.append(f"{turn}.{step}".encode())
                server("RPUSH", "items", items[-1])
                if self.random.random() < 0.3:
                    server("SAVE")
                    saved = items.copy()
                    newest = [saved]
            ending = self.random.choice(["stop", "kill", "kill a save", "kill a stop"])
            if ending == "stop":
                server.shut_down("SAVE")
            elif ending != "kill":
                connection = server.client().connection_pool.get_connection("")
                connection.send_command(*(["SAVE"] if "save" in ending else ["SHUTDOWN", "SAVE"]))
                time.sleep(self.random.random() * 0.03)
                newest.append(items)
            server.kill()
            if ending == "stop" or "appendonly" in options:
                saved = items
            if ending == "stop" or keeps_writes:
                newest = [items]

    def test_kills_with_a_snapshot(self) -> None:
        self.check_kills("")

    def test_kills_with_append_only_files(self) -> None:
        # With its default, Redis itself loses writes while the disk is busy.
        self.check_kills("--appendonly yes --appendfsync always")


class ValkeySwitchTest(RedisSwitchTest):
    program = "VALKEY"


class RestoreTest(VolumeTest):
    def test_each_copy_of_a_busy_volume_has_the_saved_state(self) -> None:
        options = "--appendonly yes --write-buffer 256kb"
        server = self.start(False, options)
        done = threading.Event()

        def keep_writing() -> None:
            while not done.is_set():
                server("SET", f"filler{self.random.randrange(300)}", os.urandom(10_000), database=1)

        writer = threading.Thread(target=keep_writing)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(done.set)
        wait_until("the volume has several tables", lambda: server("DBSIZE", database=1) > 200)
        for number in range(1, COPIES + 1):
            server("INCR", "saves")
            server("SAVE")
            copy = self.work / f"copy{number}"
            copy.mkdir()
            # tar fails because the files change, which backup jobs ignore.
            subprocess.run(f"tar -czC {self.volume} . 2> /dev/null | tar -xzC {copy}", shell=True, check=True)
            try:
                restored = self.start(False, options, copy)
            except Refusal as refusal:
                self.run_advice(refusal, "touch")
                restored = self.start(False, options, copy)
            self.assertEqual(int(restored("GET", "saves")), number)
            self.assertGreater(len(restored("KEYS", "filler*", database=1)), 200)
            restored.kill()

    def test_the_command_that_keeps_the_database_works(self) -> None:
        self.start(True, "").shut_down()
        server = self.start(False, "")
        server("SET", "a", "newer")
        server.kill()
        source = self.start(True, "")
        source("SET", "b", 1)
        source.shut_down()
        with self.assertRaises(Refusal) as refused:
            self.start(False, "")
        self.run_advice(refused.exception, "mv")
        self.assertEqual(self.start(False, "")("KEYS", "*"), [b"a"])

    def test_the_log_says_how_to_go_back_to_the_latest_snapshot(self) -> None:
        server = self.start(False, "--save")
        server("SAVE")
        server("SET", "a", 1)
        server.kill()
        self.start(False, "--save").shut_down()  # A kill could precede the thread that writes the log.
        self.run_advice(Refusal(Path(server.socket + ".log").read_text()), "touch")
        self.assertEqual(self.start(False, "--save")("DBSIZE"), 0)

    def test_a_copy_onto_the_snapshot_leaves_the_append_only_files(self) -> None:
        options = "--appendonly yes --save"
        server = self.start(False, options)
        server("SAVE")
        empty = (self.volume / "dump.rdb").read_bytes()
        server("SET", "a", 1)
        server.shut_down()
        (self.volume / "dump.rdb").write_bytes(empty)
        self.assertEqual(self.start(True, options)("GET", "a"), b"1")

    def test_config_set_appendonly_writes_the_files_that_redis_then_reads(self) -> None:
        abandoned = self.start(True, "--appendonly yes --save")
        abandoned("SET", "old", 1)
        abandoned.shut_down()
        server = self.start(False, "--save")
        server("SET", "a", 1)
        server("CONFIG", "SET", "appendonly", "yes")
        wait_until("the rewrite has ended", lambda: server.info("aof_rewrite_in_progress") == "0")
        self.assertEqual(server.info("aof_rewrites"), "1")
        server("SET", "b", 1)
        server.shut_down()
        self.assertCountEqual(self.start(True, "--appendonly yes")("KEYS", "*"), [b"a", b"b"])

    def test_a_snapshot_that_was_moved_away_is_written_again(self) -> None:
        server = self.start(False, "")
        server("SET", "a", 1)
        server.shut_down()
        (self.volume / "dump.rdb").unlink()
        server = self.start(False, "")
        wait_until("the server has saved", (self.volume / "dump.rdb").exists)
        server.kill()
        self.assertEqual(self.start(True, "")("GET", "a"), b"1")

    def test_the_log_of_a_running_redis_is_left_alone(self) -> None:
        for _ in ("before the first load", "after the way back"):
            running = self.start(True, "--appendonly yes")
            running("INCR", "a")
            beside = self.work / "beside"
            beside.unlink(missing_ok=True)
            beside.symlink_to(self.volume)
            with self.assertRaisesRegex(Refusal, "probably in a running Redis"):
                self.start(False, "--appendonly yes", beside)
            running.shut_down()
            self.start(False, "--appendonly yes").shut_down()
        self.assertEqual(self.start(True, "--appendonly yes")("GET", "a"), b"2")

    def test_new_files_need_a_new_archive(self) -> None:
        first, second = (f"--archive {self.work / name}" for name in ("first", "second"))
        server = self.start(False, first)
        server("SET", "a", 1, "EX", 9000)
        server("SAVE")
        server("CONFIG", "SET", "maxmemory", "1gb")
        wait_until("the archive has a base", lambda: server.info("archive_bases") != "0")
        server.shut_down("NOSAVE")
        source = self.start(True, "")
        source("INCR", "a")
        source.shut_down()
        with self.assertRaisesRegex(Refusal, "another prefix"):
            self.start(False, first)
        server = self.start(False, second)
        wait_until("the new archive has a base", lambda: server.info("archive_bases") != "0")
        self.beach("backup", "restore", self.work / "second", "restored")
        self.assertEqual(self.beachd("restored")("GET", "a"), b"2")

    def test_sweeps_after_the_snapshot_do_not_prevent_a_load(self) -> None:
        server = self.start(False, "--notify-keyspace-events Ex")
        events = server.client().pubsub(ignore_subscribe_messages=True)
        events.subscribe("__keyevent@0__:expired")
        server("SET", "kept", 1)
        server("SADD", "brief", *range(1000))
        server("PEXPIRE", "brief", 1000)
        server("SAVE")
        wait_until("the sweeper has deleted the key", events.get_message)
        server.kill()
        source = self.start(True, "")
        source("INCR", "kept")
        source.shut_down()
        self.assertEqual(self.start(False, "")("GET", "kept"), b"2")

    def test_a_job_that_was_confirmed_after_the_snapshot_does_not_go_back(self) -> None:
        server = self.start(False, "--job-queues key:jobs")
        server("RPUSH", "jobs", "job")
        self.assertEqual(server("LPOP", "jobs"), b"job")
        server("SAVE")
        self.assertIsNone(server("LPOP", "jobs"))
        wait_until("the job is confirmed", lambda: not server("BEACH.RECEIPTS", "LIST")[1])
        server.shut_down()
        self.assertEqual(self.start(True, "")("DBSIZE"), 0)

    def test_append_only_files_that_redis_has_emptied_are_new(self) -> None:
        options = "--appendonly yes --aof-use-rdb-preamble no --save"
        server = self.start(False, options)
        server("SET", "a", 1)
        server.shut_down()
        source = self.start(True, options)
        source("FLUSHALL")
        source("BGREWRITEAOF")
        wait_until("the rewrite has ended", lambda: source.info("aof_rewrite_in_progress") == "0")
        source.shut_down()
        server = self.start(False, options)
        self.assertEqual(server("DBSIZE"), 0)
        server("SET", "b", 1)
        server.kill()
        self.assertEqual(self.start(False, options)("KEYS", "*"), [b"b"])

    def test_a_server_that_leaves_the_append_only_files_alone_reports_no_rewrite(self) -> None:
        self.start(True, "--appendonly yes").shut_down()
        server = self.beachd("beachd", "--redis-dir", str(self.volume), "--appendonly", "yes")
        with self.assertRaisesRegex(redis.ResponseError, "run BGSAVE"):
            server("BGREWRITEAOF")
        server("SAVE")
        self.assertEqual(server.info("aof_rewrites"), "0")

    def test_append_only_files_need_no_dbfilename(self) -> None:
        for turn, is_redis in enumerate((True, False, False, True, False)):
            server = self.start(is_redis, "--dbfilename '' --appendonly yes --save")
            self.assertEqual(server("INCR", "turns"), turn + 1)
            server.shut_down()

    def test_a_node_neither_replaces_nor_ignores_a_restored_snapshot(self) -> None:
        node = self.beachd_cluster()[0]
        node("SAVE")
        self.redis("dump", "--dir", str(self.work / "node0"))("SAVE")
        with self.assertRaisesRegex(redis.ResponseError, "neither loaded nor written"):
            node("SAVE")
        node.kill()
        with self.assertRaisesRegex(AssertionError, "a cluster does not load"):
            node.start()

    def test_a_cluster_never_starts_without_the_data_of_redis(self) -> None:
        for mode, options in (("init", "--appendonly no"), ("auto", "--appendonly yes"), ("join", "--appendonly no")):
            with self.subTest(mode=mode):
                volume = self.work / mode
                volume.mkdir()
                server = self.start(True, options, volume)
                server("SET", "a", 1)
                server.shut_down()
                with self.assertRaisesRegex(Refusal, "once without the cluster options"):
                    self.start(False, f"{options} {cluster_options(mode)}", volume)
                self.start(False, options, volume).shut_down()
                self.assertEqual(self.start(False, f"{options} {cluster_options('init')}", volume)("GET", "a"), b"1")

    def test_redis_refuses_the_outdated_files_of_a_node(self) -> None:
        for appendonly in ("no", "yes"):
            with self.subTest(appendonly=appendonly):
                volume, options = self.work / appendonly, f"--appendonly {appendonly}"
                volume.mkdir()
                node_options = f"{options} {cluster_options('init')}"
                node = self.start(False, node_options, volume)
                node("SAVE")
                node("SET", "a", 1)
                node.shut_down()
                with self.assertRaisesRegex(Refusal, "run SHUTDOWN SAVE on this node, and delete this line"):
                    self.start(True, options, volume)

                self.start(False, node_options, volume).shut_down("SAVE")
                manifest = volume / "appendonlydir" / "appendonly.aof.manifest"
                if rest := manifest.read_text().partition("\n")[2]:
                    manifest.write_text(rest)
                else:
                    manifest.unlink()
                self.assertEqual(self.start(True, options, volume)("GET", "a"), b"1")
