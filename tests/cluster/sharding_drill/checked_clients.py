"""Runs plain clients whose history Porcupine checks. tests/cluster/processes/driven.go implements them."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from harness.processes import END_WITH_PARENT, BenchError, Node

CHECKER = "build/go/cluster_processes"


@dataclass(frozen=True)
class Totals:
    acknowledged: int
    unknown: int
    leases: int
    error_count: int  # all errors, except for those of killed nodes
    errors: list[str]  # the first of them


class CheckedClients:
    """The clients use database 0. Their program runs for the duration of a `with` block."""

    def __init__(self, directory: Path, seed: int) -> None:
        command = [*END_WITH_PARENT, CHECKER, "-driven", "-dir", str(directory), "-seed", str(seed)]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.communicate()

    def start(self, node: Node) -> None:
        self._ask(f"start {node.address}")

    def stop(self, node: Node) -> None:
        self._ask(f"stop {node.address}")

    @contextmanager
    def losing(self, node: Node) -> Iterator[None]:
        """Ignores the errors of the node's clients while the block kills it, and then stops them."""
        self._ask(f"excuse {node.address}")
        yield
        self.stop(node)

    def await_progress(self) -> Totals:
        """Waits until the clients of every node have completed further requests."""
        return self._ask("progress")

    def check(self) -> Totals:
        """Stops the clients. Raises an error unless their history is linearizable, and each lease was exclusive."""
        return self._ask("check")

    def _ask(self, request: str) -> Totals:
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        if self._process.poll() is None:
            print(request, file=self._process.stdin, flush=True)
        line = self._process.stdout.readline()
        if not line.startswith("{"):
            raise BenchError(line.strip().removeprefix("FAILED: ") or f"{CHECKER} has exited")
        return Totals(**json.loads(line))
