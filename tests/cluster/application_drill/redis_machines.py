"""Runs Redis or BeachDB from the same redis.conf, on one machine or on three, each with a small disk of its own."""

import errno
import json
import secrets
import shutil
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from harness.processes import HOST, BenchError, Node, NotReadyError, await_result, free_ports
from harness.resp import Client, ReplyError, Word, expect
from namespaces import run_tool

PASSWORD = secrets.token_hex(16)
DISK_MB = 1024


class Machine:
    def __init__(self, directory: Path, directives: str, cleanup: ExitStack) -> None:
        self.port, self.sentinel_port, self.peer_port = free_ports(3)
        self.disk = directory
        self.folder = directory / "redis"  # Redis's directive "dir"
        self._config = directory.with_suffix(".conf")
        self._config.write_text(
            f"bind {HOST}\nport {self.port}\ndir {self.folder}\nrequirepass {PASSWORD}\n{directives}"
        )
        run_tool("mount", "--mkdir", "-t", "tmpfs", "-o", f"size={DISK_MB}m,mode=700", "tmpfs", str(directory))
        cleanup.callback(run_tool, "umount", str(directory))
        self.folder.mkdir()
        self.server = Node(directory, self.port, [])
        cleanup.callback(lambda: self.server.kill())

    def start(self, program: str, options: Sequence[str] = ()) -> None:
        self.server = Node(self.disk, self.port, [program, str(self._config), *options])
        self.server.start()

    def call(self, *words: Word) -> Any:
        with Client(self.port, timeout=30) as client:
            client.call("AUTH", PASSWORD)
            return client.call(*words)

    def persistence(self, field: str) -> str:
        text: str = self.call("INFO", "persistence").decode()
        return text.partition(f"\n{field}:")[2].split()[0]

    def await_ready(self) -> None:
        await_result(lambda: expect("the reply to PING", self.call("PING"), b"PONG"), [self.server])

    def await_refusal(self, advice: str) -> None:
        def check() -> None:
            if not self.server.has_exited:
                raise NotReadyError("the server has not refused to start")

        await_result(check, [])
        if advice not in self.server.log_tail():
            raise BenchError(f"the server's refusal lacks {advice!r}: {self.server.log_tail()}")

    def lose_disk(self) -> None:
        self.server.kill()
        shutil.rmtree(self.folder)
        self.folder.mkdir()


class Machines:
    """With three machines, the clients find the master through Sentinel. Redis runs only on the first."""

    def __init__(self, count: int, directory: Path, directives: str, cleanup: ExitStack) -> None:
        self.all = [Machine(directory / f"machine-{number + 1}", directives, cleanup) for number in range(count)]
        self.first = self.all[0]
        self.is_cluster = count > 1
        self._secret = directory / "peer-secret"
        self._secret.touch(mode=0o600)
        self._secret.write_text(secrets.token_hex(32))
        self._sentinel_config = directory / "sentinel.conf"
        self._sentinel = Node(directory / "sentinel", 0, [])
        cleanup.callback(lambda: self._sentinel.kill())

    def client_settings(self) -> dict[str, str]:
        sentinel_ports = " ".join(str(machine.sentinel_port) for machine in self.all if self.is_cluster)
        return {"PASSWORD": PASSWORD, "REDIS_PORT": str(self.first.port), "SENTINEL_PORTS": sentinel_ports}

    def start_redis(self, program: str) -> None:
        self.first.start(program)
        self.first.await_ready()
        if self.is_cluster:
            self._sentinel_config.write_text(
                f"bind {HOST}\nport {self.first.sentinel_port}\n"
                f"sentinel monitor mymaster {HOST} {self.first.port} 1\nsentinel auth-pass mymaster {PASSWORD}\n"
            )
            self._sentinel = Node(self._sentinel.directory, 0, [program, str(self._sentinel_config), "--sentinel"])
            self._sentinel.start()

    def options_of(self, machine: Machine) -> list[str]:
        """Returns only the options without which three servers are not a cluster with a Sentinel port."""
        if not self.is_cluster:
            return []
        peers = ",".join(f"{HOST}:{other.peer_port}" for other in self.all)
        ports = ["--peer-port", str(machine.peer_port), "--sentinel-port", str(machine.sentinel_port)]
        return ["--cluster", "auto", "--cluster-peers", peers, "--peer-secret-file", str(self._secret), *ports]

    def start_beachdb(self, program: str) -> None:
        for machine in self.all:
            machine.start(program, self.options_of(machine))
        self.await_master()

    def stop(self) -> None:
        """Stops every server with SIGTERM, as a service manager does."""
        self._sentinel.stop()
        for machine in self.all:
            machine.server.stop()

    def stop_with_snapshot(self) -> None:
        """Stops the first server with SHUTDOWN SAVE, and then the others."""
        try:
            self.first.call("SHUTDOWN", "SAVE")
        except ReplyError:
            raise
        except NotReadyError:  # The server closes the connection when it has saved.
            self.stop()

    def kill_and_start(self) -> None:
        for machine in self.all:
            machine.server.kill()
        for machine in self.all:
            machine.server.start()

    def fill_disks(self) -> None:
        """Takes all free space, as the log of another program might."""
        for machine in self.all:
            with (machine.disk / "filler").open("ab", buffering=0) as filler:
                try:
                    while True:
                        filler.write(bytes(1 << 20))
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise

    def free_disks(self) -> None:
        for machine in self.all:
            (machine.disk / "filler").unlink()

    def await_master(self) -> Machine:
        """Waits until the server is ready, or the cluster is healthy. Returns the server or the leader."""
        return await_result(self._find_master, [machine.server for machine in self.all], pause=0.1)

    def _find_master(self) -> Machine:
        if not self.is_cluster:
            self.first.call("PING")
            return self.first
        statuses = {machine: json.loads(machine.call("BEACH.CLUSTER", "STATUS", "JSON")) for machine in self.all}
        for machine, status in statuses.items():
            voters = sum(member["voter"] for member in status["members"])
            if status["role"] == "leader" and status["healthy"] and voters == len(self.all):
                return machine
        raise NotReadyError(f"the cluster is not healthy: {[status['problems'] for status in statuses.values()]}")
