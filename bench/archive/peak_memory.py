"""Observes the highest memory use of a process."""

import contextlib
import re
import threading
from pathlib import Path
from typing import Self

SAMPLE_SECONDS = 0.02


class PeakMemory:
    """Samples a process for the duration of a `with` block. The process may end within the block."""

    def __init__(self, pid: int) -> None:
        self.resident = 0  # in bytes, including the pages of mapped files
        self.anonymous = 0  # in bytes
        self._status = Path(f"/proc/{pid}/status")
        self._done = threading.Event()
        self._sampler = threading.Thread(target=self._sample)

    def __enter__(self) -> Self:
        self._sampler.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._done.set()
        self._sampler.join()

    def text(self) -> str:
        return f"{self.resident / 2**20:.0f} / {self.anonymous / 2**20:.0f}"

    def _sample(self) -> None:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The process has ended.
            while True:
                sizes = dict(re.findall(r"^(\w+):\s+(\d+) kB$", self._status.read_text(), re.MULTILINE))
                self.resident = max(self.resident, 1024 * int(sizes.get("VmHWM", 0)))
                self.anonymous = max(self.anonymous, 1024 * int(sizes.get("RssAnon", 0)))
                if self._done.wait(SAMPLE_SECONDS):
                    return
