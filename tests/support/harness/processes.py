"""Finds free ports, and starts, observes and stops processes."""

import os
import random
import socket
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")

HOST = "127.0.0.1"
# With this prefix, the kernel ends a child even if the test or benchmark itself is killed with SIGKILL.
END_WITH_PARENT = ["setpriv", "--pdeathsig", "KILL"]
STOP_SECONDS = 120


class BenchError(Exception):
    """A measurement failed, or its result cannot be trusted."""


class NotReadyError(BenchError):
    """A server is not yet in the state that the caller waits for."""


# These ports are below Linux's range for outgoing connections, so none of those can take the port of a server while
# it restarts. They are above the ports that the stored clusters in tests/packages/released reserve.
_untried_ports = random.SystemRandom().sample(range(22000, 32768), 10000)


def free_port() -> int:
    """Returns an unused port of HOST that no earlier call has returned."""
    while _untried_ports:
        port = _untried_ports.pop()
        with socket.socket() as probe, suppress(OSError):
            probe.bind((HOST, port))
            return port
    raise BenchError(f"cannot find a free port on {HOST}")


def free_ports(count: int) -> list[int]:
    return [free_port() for _ in range(count)]


def run_program(
    command: Sequence[str], seconds: float, environment: Mapping[str, str] | None = None
) -> subprocess.CompletedProcess[str]:
    """Runs a command to its end, and returns its exit code and its output. Raises an error after `seconds`."""
    try:
        return subprocess.run(
            [*END_WITH_PARENT, *command], env=environment, capture_output=True, text=True, check=False, timeout=seconds
        )
    except subprocess.TimeoutExpired as error:
        raise BenchError(f"{' '.join(command)} did not finish within {seconds:g} s") from error


class Process:
    """A program that writes its output to `log`. It can be killed and then started again with the same command.

    It ends with the thread that has started it.
    """

    def __init__(
        self, command: Sequence[str], log: Path, environment: Mapping[str, str] | None = None, cwd: Path | None = None
    ) -> None:
        self._command = [*END_WITH_PARENT, *command]
        self._log = log
        self._environment = environment
        self._cwd = cwd
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        # etcd would read variables such as ETCD_VERSION as options.
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("ETCD_")}
        environment = self._environment or inherited
        with self._log.open("ab") as log:
            self._process = subprocess.Popen(
                self._command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment, cwd=self._cwd
            )

    def kill(self) -> None:
        """Sends SIGKILL, and waits until the process has ended."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()
            self._process = None

    def stop(self) -> None:
        """Sends SIGTERM, and raises an error unless the exit code is 0, which a sanitizer's finding prevents."""
        if self._process is not None:
            self._process.terminate()
            try:
                code = self._process.wait(STOP_SECONDS)
            except subprocess.TimeoutExpired as error:
                raise BenchError(f"{self._log.stem} still runs {STOP_SECONDS} s after SIGTERM") from error
            self._process = None
            if code != 0:
                raise BenchError(f"{self._log.stem} exited with code {code} after SIGTERM")

    @property
    def is_started(self) -> bool:
        return self._process is not None

    @property
    def has_exited(self) -> bool:
        """Returns whether the process has ended without a call of kill() or stop()."""
        return self._process is not None and self._process.poll() is not None

    def check(self) -> None:
        """Raises an error if the process has ended by itself."""
        if self._process is not None and self._process.poll() is not None:
            raise BenchError(f"{self._log.stem} exited with code {self._process.returncode}")

    @property
    def pid(self) -> int:
        if self._process is None:
            raise BenchError(f"{self._log.stem} is not running")
        return self._process.pid

    def log_tail(self) -> str:
        return "\n".join(self._log.read_text(errors="replace").splitlines()[-10:])


class Node(Process):
    """One server process with its data directory."""

    def __init__(self, directory: Path, port: int, command: Sequence[str]) -> None:
        super().__init__(command, directory.with_suffix(".log"))
        self.directory = directory
        self.port = port
        self.address = f"{HOST}:{port}"

    def start(self) -> None:
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        super().start()

    def cpu_seconds(self) -> float:
        """Returns the user and system time of all threads since the process started."""
        if self._process is None:
            return 0
        fields = Path(f"/proc/{self._process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def thread_seconds(self) -> dict[tuple[int, str], float]:
        """Returns the CPU time of each running thread, by its ID and its name."""
        seconds = {}
        for task in Path(f"/proc/{self.pid}/task").iterdir():
            with suppress(FileNotFoundError, ProcessLookupError):  # The thread may have just ended.
                name = (task / "comm").read_text().strip()
                seconds[int(task.name), name] = int((task / "schedstat").read_text().split()[0]) / 1e9
        return seconds

    def written_bytes(self) -> int:
        """Returns the number of bytes that the running process has sent to the storage layer."""
        return int(Path(f"/proc/{self.pid}/io").read_text().partition("\nwrite_bytes:")[2].split()[0])

    def stored_bytes(self, without: str = "") -> int:
        """Returns the disk space of the directory, except for folders of that name. Hard links count once."""
        blocks = {}
        for folder, subfolders, names in os.walk(self.directory):
            subfolders[:] = [name for name in subfolders if name != without]
            for name in names:
                with suppress(FileNotFoundError):  # The running node may delete files.
                    status = os.stat(os.path.join(folder, name))
                    blocks[status.st_ino] = status.st_blocks
        return 512 * sum(blocks.values())

    def memory_bytes(self, field: str) -> int:
        """Returns a size from the status file of the running process, such as VmRSS or VmHWM."""
        self.check()
        status = Path(f"/proc/{self.pid}/status").read_text()
        return int(status.partition(f"\n{field}:")[2].split()[0]) * 1024


def await_result(attempt: Callable[[], T], nodes: Sequence[Node], seconds: float = 60, pause: float = 0.02) -> T:
    """Calls `attempt` until it raises neither NotReadyError nor OSError, and returns its result.

    Raises an error if one of `nodes` exits, or after `seconds`.
    """
    deadline = time.monotonic() + seconds
    while True:
        for node in nodes:
            node.check()
        try:
            return attempt()
        except (NotReadyError, OSError) as error:
            if time.monotonic() > deadline:
                raise BenchError(f"gave up after {seconds:g} s: {error}") from error
        time.sleep(pause)


def await_idle(nodes: Sequence[Node], seconds: float) -> None:
    """Waits until the nodes together use at most a fifth of one CPU, but no longer than `seconds`."""
    step = 0.15
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        before = sum(node.cpu_seconds() for node in nodes)
        time.sleep(step)
        if sum(node.cpu_seconds() for node in nodes) - before <= step / 5:
            return
