"""Starts Redis, beachd and `beach follow` in a temporary directory, and ends them after the test."""

import json
import os
import random
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable
from pathlib import Path

import redis
from harness.processes import Process, free_ports

BIN = Path(os.environ["BEACHDB_BIN_DIR"])
SEED = int(os.environ.get("BEACHDB_SEED", random.randrange(1 << 32)))
print(f"replay: BEACHDB_SEED={SEED}", flush=True)


def wait_until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out while waiting until {what}")
        time.sleep(0.01)


class Server:
    def __init__(self, socket: Path, command: list[object]) -> None:
        self.socket = str(socket)
        self._log = Path(self.socket + ".log")
        self._process = Process([str(word) for word in command], self._log)
        self._clients: dict[int, redis.Redis] = {}
        self.start()

    def start(self) -> None:
        self._process.start()

        def answers() -> bool:
            assert not self._process.has_exited, self._log.read_text()
            try:
                return self("PING") == b"PONG"
            except redis.ConnectionError:
                return False

        wait_until(f"{self.socket} answers", answers)

    def send_signal(self, number: int) -> None:
        os.kill(self._process.pid, number)

    def kill(self) -> None:
        self._process.kill()
        for client in self._clients.values():
            client.connection_pool.disconnect()

    def client(self, database: int = 0) -> redis.Redis:
        """Returns a client that does not convert the replies."""
        if database not in self._clients:
            self._clients[database] = redis.Redis(unix_socket_path=self.socket, db=database)
            self._clients[database].response_callbacks.clear()
        return self._clients[database]

    def __call__(self, *words: object, database: int = 0):
        if words == ("SAVE",):
            wait_until("the server has saved", self._try_to_save)
            return b"OK"
        return self.client(database).execute_command(*words)

    def _try_to_save(self) -> bool:
        """Returns False while Redis has not noticed the end of the process that sent a snapshot."""
        try:
            self.client().execute_command("SAVE")
        except redis.ResponseError as error:
            if "Background save already in progress" not in str(error):
                raise
            return False
        return True

    def info(self, field: str) -> str:
        return dict(line.split(":", 1) for line in self("INFO").decode().splitlines() if ":" in line)[field]

    def is_valkey(self) -> bool:
        return b"server_name:valkey" in self("INFO", "server")


class Follower:
    """Runs `beach follow` or `beach copy` in the background. Only the former has `catch_up`."""

    def __init__(self, log: Path, source: Server, target: Server, words: tuple[object, ...]) -> None:
        self._log, self._source, self._target = log, source, target
        command = [BIN / "beach", "--json", *words]
        environment = {**os.environ, "TMPDIR": str(log.parent)}
        with log.open("wb") as file:
            self.process = subprocess.Popen(command, stdout=file, stderr=file, env=environment)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def output(self) -> str:
        return self._log.read_text()

    def states(self) -> list[str]:
        return [json.loads(line)["state"] for line in self.output().splitlines() if line.endswith("}")]

    def await_state(self, state: str, count: int = 1) -> None:
        def has_arrived() -> bool:
            has_exited = self.process.poll() is not None
            assert self.states().count(state) >= count or not has_exited, self.output()
            return self.states().count(state) >= count

        wait_until(f"beach reports {state}", has_arrived)

    def catch_up(self) -> None:
        """Waits until beachd has stored all writes that Redis has made so far."""
        wanted = int(self._source.info("master_repl_offset"))

        def has_caught_up() -> bool:
            assert self.process.poll() is None, self.output()
            position = (self._target("BEACH.FOLLOW", "POSITION") or b"none").split()
            if position[0].startswith(b"skipped="):
                del position[0]
            if not {"copied", "resumed"} & set(self.states()) or position[0] != b"following":
                return False
            return int(position[2]) >= wanted

        wait_until("the follower has caught up", has_caught_up)


class MigrationTest(unittest.TestCase):
    maxDiff = 4000

    def setUp(self) -> None:
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.random = random.Random(SEED)
        self._followers = 0

    def redis(self, name: str = "redis", *options: str, program: str = "REDIS") -> Server:
        """Starts a Redis that loads and saves the file NAME.rdb."""
        socket = self.work / f"{name}.sock"
        fixed = ["--port", 0, "--unixsocket", socket, "--dir", self.work, "--dbfilename", f"{name}.rdb", "--save", ""]
        server = Server(socket, [os.environ[program], *fixed, "--repl-diskless-sync-delay", 0, *options])
        self.addCleanup(server.kill)
        return server

    def beachd(self, name: str = "beachd", *options: str) -> Server:
        socket = self.work / f"{name}.sock"
        fixed = ["--dir", self.work / name, "--port", "off", "--http-port", "off", "--unix-socket", socket]
        server = Server(socket, [BIN / "beachd", *fixed, *options])
        self.addCleanup(server.kill)
        return server

    def beachd_cluster(self) -> list[Server]:
        peer_ports, ports = (free := free_ports(6))[:3], free[3:]
        secret = self.work / "peer-secret"
        secret.write_text(os.urandom(32).hex())
        peers = ",".join(f"127.0.0.1:{port}" for port in peer_ports)
        nodes = []
        for i in range(3):
            name = f"node{i}"
            command = [BIN / "beachd", "--dir", self.work / name, "--unix-socket", self.work / f"{name}.sock"]
            command += ["--bind", "127.0.0.1", "--port", ports[i], "--http-port", "off", "--peer-port", peer_ports[i]]
            command += ["--cluster", "join" if i else "init", "--cluster-peers", peers, "--peer-secret-file", secret]
            nodes.append(Server(self.work / f"{name}.sock", command))
            self.addCleanup(nodes[-1].kill)
        self.beach("--connect", nodes[0].socket, "cluster", "status", "--wait", 100, "--voters", 3)
        return nodes

    def sharded_cluster(self) -> Server:
        """Returns a node of a cluster with four shards. Database 15 is whole."""
        node = self.beachd_cluster()[0]
        self.beach("--connect", node.socket, "cluster", "shard", "--hash", "0,1", "--yes")
        self.beach("--connect", node.socket, "cluster", "status", "--wait", 100, "--balanced")
        return node

    def redis_cluster(self) -> list[Server]:
        """Starts three primaries, each of which has a third of the slots."""
        ports, bus_ports = (free := free_ports(6))[:3], free[3:]
        nodes = []
        for i in range(3):
            options = f"--bind 127.0.0.1 --port {ports[i]} --cluster-port {bus_ports[i]} --cluster-enabled yes"
            nodes.append(self.redis(f"shard{i}", *options.split(), "--cluster-config-file", f"shard{i}.conf"))
            nodes[i]("CLUSTER", "ADDSLOTS", *range(16384 * i // 3, 16384 * (i + 1) // 3))
            nodes[i]("CLUSTER", "SET-CONFIG-EPOCH", i + 1)
        for i in (1, 2):
            nodes[0]("CLUSTER", "MEET", "127.0.0.1", ports[i], bus_ports[i])
        wait_until("the cluster has formed", lambda: all(b"state:ok" in node("CLUSTER", "INFO") for node in nodes))
        return nodes

    def follow(self, source: Server, target: Server, *options: str) -> Follower:
        return self.start_beach(source, target, "--connect", target.socket, "follow", source.socket, *options)

    def start_beach(self, source: Server, target: Server, *words: object) -> Follower:
        self._followers += 1
        follower = Follower(self.work / f"follower-{self._followers}.log", source, target, words)
        self.addCleanup(follower.kill)
        return follower

    def beach(self, *words: object, code: int = 0, stdin: bytes = b"", password: str = "") -> str:
        """Runs beach, checks its exit code, and returns its output followed by its messages."""
        done = subprocess.run(
            [BIN / "beach", *map(str, words)],
            cwd=self.work,
            input=stdin,
            capture_output=True,
            timeout=120,
            env={**os.environ, "BEACH_SOURCE_PASSWORD": password, "TMPDIR": str(self.work)},
            check=False,
        )
        text = (done.stdout + done.stderr).decode()
        self.assertEqual(done.returncode, code, text)
        return text
