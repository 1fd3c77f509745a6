"""Provides the clients of the sharding benchmark. They work with BeachDB and with Valkey's cluster."""

import binascii
import itertools
import threading
import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from typing import Any, Self

from harness.load import LoadGenerator, LoadResult
from harness.processes import HOST, BenchError, NotReadyError, await_result
from harness.resp import Client, ReplyError, Word, encode

SLOTS = 16384
WRITERS = 8
VALUE_BYTES = 100
WRITE_INTERVAL_SECONDS = 0.002  # leaves most of the processors to the servers
RETRY_SECONDS = 0.01
KEYS_PER_PIPELINE = 1000


def slot_of(key: str) -> int:
    """Returns the slot of a key that has no hash tag."""
    return binascii.crc_hqx(key.encode(), 0) % SLOTS


def key_in(slots: range) -> str:
    """Returns a key, or a hash tag, whose slot is in the range."""
    return next(key for number in itertools.count() if slot_of(key := f"tag{number}") in slots)


@dataclass
class SlotOwner:
    port: int
    ranges: list[tuple[int, int]] = field(default_factory=list)  # the first and the last slot of each

    @property
    def address(self) -> str:
        return f"{HOST}:{self.port}"

    @property
    def share(self) -> float:
        return sum(last - first + 1 for first, last in self.ranges) / SLOTS


def slot_owners(port: int) -> list[SlotOwner]:
    """Returns the primaries that a node announces, in the order of their first slots."""
    with Client(port) as client:
        ranges = sorted((first, last, primary[1]) for first, last, primary, *_ in client.call("CLUSTER", "SLOTS"))
    owners: dict[int, SlotOwner] = {}
    for first, last, owner_port in ranges:
        owners.setdefault(owner_port, SlotOwner(owner_port)).ranges.append((first, last))
    return list(owners.values())


def run_cluster_load(generator: LoadGenerator, port: int, connections: int, **options: int | str) -> LoadResult:
    """Runs one bench_load for each primary, with its keys and its share of the connections, and adds the results."""
    with ExitStack() as running:
        loads = []
        for owner in slot_owners(port):
            slots = ",".join(f"{first},{last}" for first, last in owner.ranges)
            share = max(1, round(connections * owner.share))
            loads.append(running.enter_context(generator.start(owner, slots=slots, connections=share, **options)))
        results = [load.wait() for load in loads]
    return LoadResult(
        sum(result.requests for result in results),
        sum(result.per_second for result in results),
        max(result.p99_us for result in results),
    )


class RoutingClient:
    """Sends commands to the first port until a node redirects it. From then on, it follows the cluster's slots."""

    def __init__(self, ports: Sequence[int]) -> None:
        self.redirections = 0
        self._seeds = ports
        self._ports = [ports[0]] * SLOTS
        self._connections: dict[int, Client] = {}

    def close(self) -> None:
        while self._connections:
            self._connections.popitem()[1].close()

    def call(self, command: str, key: str, *arguments: Word) -> Any:
        request = [encode(command, key, *arguments)]
        slot = slot_of(key)
        port, prefix = self._ports[slot], list[bytes]()
        while True:
            try:
                return self._connection(port).pipeline(prefix + request)[-1]
            except ReplyError as error:
                if not error.text.startswith(("MOVED ", "ASK ")):
                    raise
                self.redirections += 1
                port = int(error.text.rpartition(":")[2])
                prefix = [encode("ASKING")] if error.text.startswith("ASK ") else []
                if not prefix:
                    self._ports[slot] = port

    def get_all(self, keys: Sequence[str]) -> dict[str, bytes | None]:
        values: dict[str, bytes | None] = {}
        for port in set(self._ports):
            own = [key for key in keys if self._ports[slot_of(key)] == port]
            for first in range(0, len(own), KEYS_PER_PIPELINE):
                batch = own[first : first + KEYS_PER_PIPELINE]
                values |= zip(batch, self._connection(port).pipeline([encode("GET", k) for k in batch]), strict=True)
        return values

    def reload_slots(self) -> None:
        """Closes the connections, and asks the first node that answers for the slots. A plain client has one port."""
        self.close()
        for seed in self._seeds if len(self._seeds) > 1 else []:
            with suppress(NotReadyError, OSError):
                for owner in slot_owners(seed):
                    for first, last in owner.ranges:
                        self._ports[first : last + 1] = [owner.port] * (last - first + 1)
                return

    def _connection(self, port: int) -> Client:
        if port not in self._connections:
            self._connections[port] = Client(port)
        return self._connections[port]


class Writers:
    """Threads that write new keys for the duration of a `with` block. Each repeats a write until it succeeds.

    With one port they are plain clients, and with several they are clients of Redis Cluster.
    """

    _runs = itertools.count()

    def __init__(self, ports: Sequence[int]) -> None:
        self.acknowledged: list[str] = []
        self.errors: list[str] = []  # the first error of each write that had to be repeated
        self._ports = ports
        self._prefix = f"written:{next(self._runs)}"
        self._clients = [RoutingClient(ports) for _ in range(WRITERS)]
        self._counts = [0] * WRITERS
        self._longest_seconds = [0.0] * WRITERS
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=self._write, args=[i], daemon=True) for i in range(WRITERS)]

    def __enter__(self) -> Self:
        for thread in self._threads:
            thread.start()
        self.take_longest_pause()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    @property
    def redirections(self) -> int:
        return sum(client.redirections for client in self._clients)

    def take_longest_pause(self) -> float:
        """Waits for further writes, and returns the longest time that one has taken since the last call."""
        wanted = [count + 20 for count in self._counts]

        def check() -> None:
            if any(count < least for count, least in zip(self._counts, wanted, strict=True)):
                raise NotReadyError(f"a writer makes no progress; the last errors are {self.errors[-3:]}")

        await_result(check, [])
        longest, self._longest_seconds = self._longest_seconds, [0.0] * WRITERS
        return max(longest)

    def check_no_error(self) -> None:
        if self.errors:
            raise BenchError(f"{len(self.errors)} writes of plain clients failed, the first with: {self.errors[0]}")

    def count_lost(self) -> int:
        """Returns the number of acknowledged keys that lack their value. The writers must have stopped."""
        client = RoutingClient(self._ports)

        def read() -> dict[str, bytes | None]:
            client.reload_slots()
            return client.get_all(self.acknowledged)

        values = await_result(read, [])
        client.close()
        return sum(value != self._value_of(key) for key, value in values.items())

    @staticmethod
    def _value_of(key: str) -> bytes:
        return key.encode().ljust(VALUE_BYTES, b".")

    def _write(self, writer: int) -> None:
        client = self._clients[writer]
        client.reload_slots()
        while not self._stopping.wait(WRITE_INTERVAL_SECONDS):
            key = f"{self._prefix}:{writer}:{self._counts[writer]}"
            begin = time.monotonic()
            if self._set(client, key):
                self._longest_seconds[writer] = max(self._longest_seconds[writer], time.monotonic() - begin)
                self.acknowledged.append(key)
                self._counts[writer] += 1
        client.close()

    def _set(self, client: RoutingClient, key: str) -> bool:
        """Repeats a write until it succeeds. Returns False if the writers are stopped first."""
        for attempt in itertools.count():
            try:
                client.call("SET", key, self._value_of(key))
                return True
            except (NotReadyError, OSError) as error:
                if attempt == 0:
                    self.errors.append(str(error))
            if self._stopping.wait(RETRY_SECONDS):
                break
            client.reload_slots()
        return False
