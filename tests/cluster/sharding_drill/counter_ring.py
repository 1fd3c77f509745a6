"""Increments counters on all shards in turn, so that a backup of one instant must hold a prefix of the increments."""

import threading
import time

from harness.processes import BenchError, NotReadyError, await_result
from harness.resp import Client, expect

COUNTERS = [f"counter:{number}" for number in range(32)]
INTERVAL_SECONDS = 0.002


def stored_increments(port: int) -> int:
    """Returns the number of increments that a cluster holds. Raises an error unless they are a prefix."""
    with Client(port) as client:
        values = [int(value or 0) for value in client.call("MGET", *COUNTERS)]
    rounds, extra = divmod(sum(values), len(COUNTERS))
    expect("the list of counters", values, [rounds + (number < extra) for number in range(len(COUNTERS))])
    return sum(values)


class CounterRing:
    """One plain client with one connection. It ends at its first error, and at a lost or doubled increment."""

    def __init__(self, port: int) -> None:
        self.acknowledged = 0
        self._port = port
        self._longest_seconds = 0.0
        self._error: Exception | None = None
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        self._stopping.set()
        if self._thread.is_alive():
            self._thread.join()

    def take_longest_pause(self) -> float:
        """Waits for a round of increments, and returns the longest time that one has taken since the last call."""
        wanted = self.acknowledged + len(COUNTERS)

        def check() -> None:
            if self._error is not None:
                raise BenchError(f"the client that increments the counters failed: {self._error}")
            if self.acknowledged < wanted:
                raise NotReadyError("the counters do not advance")

        await_result(check, [])
        longest, self._longest_seconds = self._longest_seconds, 0.0
        return longest

    def _run(self) -> None:
        try:
            with Client(self._port) as client:
                while not self._stopping.wait(INTERVAL_SECONDS):
                    rounds, number = divmod(self.acknowledged, len(COUNTERS))
                    begin = time.monotonic()
                    expect(COUNTERS[number], client.call("INCR", COUNTERS[number]), rounds + 1)
                    self._longest_seconds = max(self._longest_seconds, time.monotonic() - begin)
                    self.acknowledged += 1
        except (BenchError, OSError) as error:
            self._error = error
