"""Starts the producer and the workers of one queue, and counts the jobs that they record."""

import math
import time
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from processes import Node

WORKERS = 2
# An arq worker claims one job at a time, with several round trips, and all workers try the same jobs.
ARQ_DIVISOR = 10


def scaled(name: str, number: int) -> int:
    """Converts a number of jobs or a rate of the whole test into that of the named queue."""
    return math.ceil(number / ARQ_DIVISOR) if name.startswith("arq") else number


class JobQueue:
    def __init__(
        self, name: str, program: Sequence[str], directory: Path, servers: Sequence[int | str], rate: int
    ) -> None:
        """`servers` lists Sentinel ports. For the Node programs, it may instead hold one PORT/DATABASE."""
        self.name = name
        self.clients: list[Node] = []
        self.acknowledged: set[int] = set()
        self.dropped: set[int] = set()  # acknowledged jobs that the library mistook for duplicates
        self.processed: Counter[int] = Counter()
        self.last_progress = time.monotonic()  # the time at which a job was last processed for the first time
        self._directory = directory
        self._program = [*program, name]
        self._servers = ",".join(map(str, servers))
        self._rate = scaled(name, rate)
        self._limit_file = directory / f"{name}.limit"
        self._offsets: dict[Path, int] = {}

    def start(self) -> None:
        self.allow(0)
        self._start_client("produce")
        for _ in range(WORKERS):
            self.add_worker()

    def stop(self) -> None:
        for client in self.clients:
            client.kill()

    def add_worker(self) -> None:
        self._start_client("work")

    def allow(self, jobs: int) -> None:
        """Lets the producer continue until it has added `jobs` jobs in total, scaled for this queue."""
        temporary = self._limit_file.with_suffix(".new")
        temporary.write_text(str(scaled(self.name, jobs)))
        temporary.replace(self._limit_file)

    def update(self) -> None:
        """Reads the new records of all clients."""
        known = len(self.processed)
        for path, offset in self._offsets.items():
            with path.open("rb") as file:
                file.seek(offset)
                text = file.read()
            text = text[: text.rfind(b"\n") + 1]
            self._offsets[path] += len(text)
            if path.suffix == ".produce":
                for number, *remark in map(bytes.split, text.splitlines()):
                    self.acknowledged.add(int(number))
                    if remark:
                        self.dropped.add(int(number))
            else:
                self.processed.update(map(int, text.split()))
        if len(self.processed) > known:
            self.last_progress = time.monotonic()

    def missing(self) -> set[int]:
        """Returns the acknowledged jobs that no worker has processed, except for the dropped ones."""
        return self.acknowledged - self.dropped - self.processed.keys()

    def lost(self) -> set[int]:
        return self.missing() | self.dropped

    def _start_client(self, role: str) -> None:
        directory = self._directory / f"{self.name}-{role}-{len(self.clients)}"
        records = directory.with_suffix(f".{role}")
        records.touch()
        self._offsets[records] = 0
        arguments = [role, self._servers, str(records), str(self._limit_file), str(self._rate)]
        self.clients.append(Node(directory, 0, [*self._program, *arguments]))
        self.clients[-1].start()
