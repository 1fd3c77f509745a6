"""Runs bench_load against one node, and checks its result."""

import json
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Protocol

from harness.processes import END_WITH_PARENT, BenchError

TIMEOUT_SECONDS = 600


class Server(Protocol):
    @property
    def address(self) -> str: ...


@dataclass(frozen=True)
class LoadResult:
    requests: int
    per_second: int
    p99_us: int


class Load:
    """A running bench_load."""

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        self._process = process

    def wait(self) -> LoadResult:
        """Waits for the result. Raises an error unless all requests succeeded and all gets found a value."""
        try:
            output, errors = self._process.communicate(timeout=TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired as error:
            raise BenchError(f"bench_load did not finish within {TIMEOUT_SECONDS} s") from error
        if self._process.returncode != 0:
            raise BenchError(errors.decode().strip() or f"bench_load exited with code {self._process.returncode}")
        result = json.loads(output)
        if result["absent"] > 0:
            raise BenchError(f"{result['absent']} of {result['requests']} gets found no value")
        return LoadResult(result["requests"], result["per_second"], result["p99_us"])

    def stop(self) -> LoadResult:
        """Ends the load early, and returns its result."""
        self._process.send_signal(signal.SIGUSR1)
        return self.wait()


class LoadGenerator:
    """The program bench_load. Keyword arguments become its options, so first_key=1 means --first-key 1."""

    def __init__(self, program: str) -> None:
        self._program = program

    @contextmanager
    def start(self, node: Server, **options: int | str) -> Iterator[Load]:
        """Runs a load in the background, at most until the end of the `with` block."""
        command = [*END_WITH_PARENT, self._program, "--connect", node.address]
        for name, value in options.items():
            command += ["--" + name.replace("_", "-"), str(value)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            try:
                yield Load(process)
            finally:
                process.kill()

    def run(self, node: Server, **options: int | str) -> LoadResult:
        with self.start(node, **options) as load:
            return load.wait()
