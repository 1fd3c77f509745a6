"""Starts the producer and the workers of one queue, and counts the jobs that they record."""

import time
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from harness.processes import Node

WORKERS = 2


class JobQueue:
    def __init__(
        self, name: str, program: Sequence[str], directory: Path, servers: Sequence[int | str], rate: int
    ) -> None:
        """`servers` lists Sentinel ports. It may instead hold one PORT/DATABASE."""
        self.name = name
        self.clients: list[Node] = []
        self.acknowledged: set[int] = set()
        self.processed: Counter[int] = Counter()
        self.last_run = time.monotonic()  # the time at which update() last found a new run
        self._directory = directory
        self._program = [*program, name]
        self._servers = ",".join(map(str, servers))
        self._rate = rate
        self._limit_file = directory / f"{name}.limit"
        self._offsets: dict[Path, int] = {}

    def start(self, workers: int = WORKERS) -> None:
        self.allow(0)
        self._start_client("produce")
        for _ in range(workers):
            self.add_worker()

    def add_worker(self) -> None:
        self._start_client("work")

    def stop(self) -> None:
        for client in self.clients:
            client.kill()

    @property
    def workers(self) -> list[Node]:
        return self.clients[1:]

    def allow(self, jobs: int) -> None:
        """Lets the producer continue until it has added `jobs` jobs in total."""
        temporary = self._limit_file.with_suffix(".new")
        temporary.write_text(str(jobs))
        temporary.replace(self._limit_file)

    def update(self) -> None:
        """Reads the new records of all clients."""
        for path, offset in self._offsets.items():
            with path.open("rb") as file:
                file.seek(offset)
                text = file.read()
            text = text[: text.rfind(b"\n") + 1]
            self._offsets[path] += len(text)
            if path.suffix == ".produce":
                self.acknowledged.update(map(int, text.split()))
            elif text:
                self.processed.update(map(int, text.split()))
                self.last_run = time.monotonic()

    def missing(self) -> set[int]:
        """Returns the acknowledged jobs that no worker has processed."""
        return self.acknowledged.difference(self.processed)

    def _start_client(self, role: str) -> None:
        directory = self._directory / f"{self.name}-{role}-{len(self.clients)}"
        records = directory.with_suffix(f".{role}")
        records.touch()
        self._offsets[records] = 0
        arguments = [role, self._servers, str(records), str(self._limit_file), str(self._rate)]
        self.clients.append(Node(directory, 0, [*self._program, *arguments]))
        self.clients[-1].start()
