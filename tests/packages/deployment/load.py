"""Writes to the ready pods of a cluster, and checks the outcome of every write on every pod."""

import itertools
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from harness.processes import NotReadyError
from harness.resp import Client, ReplyError
from steps import Failure

WRITERS = 3
PAUSE_SECONDS = 0.02
KEYS_PER_READ = 500


@dataclass(frozen=True)
class Access:
    port: int
    password: str
    ca: Path | None = None  # With TLS, the certificate must be valid for `name`.
    name: str | None = None


def connect(address: str, access: Access) -> Client:
    client = Client(access.port, address, timeout=10, ca=access.ca, name=access.name)
    client.call("AUTH", access.password)
    return client


class Load:
    """Each write sets a new key to its own name. A client keeps its connection until that fails."""

    def __init__(self, prefix: str, access: Access, endpoints: Callable[[], list[str]]) -> None:
        self.acknowledged: list[str] = []
        self.refused: list[str] = []
        self.uncertain: list[str] = []
        self._surprises: list[str] = []
        self._access = access
        self._endpoints = endpoints
        self._stopped = threading.Event()
        self._threads = [
            threading.Thread(target=self._write, args=(f"{prefix}:{number}", number), daemon=True)
            for number in range(WRITERS)
        ]
        for thread in self._threads:
            thread.start()

    def _write(self, prefix: str, number: int) -> None:
        keys = (f"{prefix}:{count}" for count in itertools.count())
        while not self._stopped.wait(PAUSE_SECONDS):
            if not (addresses := self._endpoints()):
                continue
            try:
                client = connect(addresses[number % len(addresses)], self._access)
            except ReplyError as error:
                self._surprises.append(f"AUTH: {error.text}")
                return
            except (NotReadyError, OSError):
                continue  # The pod has ended since it was ready.
            while not self._stopped.wait(PAUSE_SECONDS) and self._set(client, next(keys)):
                pass
            client.close()

    def _set(self, client: Client, key: str) -> bool:
        try:
            client.call("SET", key, key)
        except ReplyError as error:
            (self.refused if error.text.startswith("TRYAGAIN") else self.uncertain).append(key)
            if not error.text.startswith(("TRYAGAIN", "UNKNOWN")):
                self._surprises.append(f"SET {key}: {error.text}")
            return False
        except (NotReadyError, OSError):
            self.uncertain.append(key)
            return False
        self.acknowledged.append(key)
        return True

    def stop(self) -> None:
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    def verify(self, address: str, access: Access) -> None:
        """Raises Failure unless a node has every acknowledged write so far, and no refused one."""
        if self._surprises:
            raise Failure(f"the clients got unexpected errors: {self._surprises[:5]}")
        expected: dict[str, bytes | None] = {key: key.encode() for key in self.acknowledged[:]}
        expected.update((key, None) for key in self.refused[:])
        keys = list(expected)
        client = connect(address, access)
        for start in range(0, len(keys), KEYS_PER_READ):
            batch = keys[start : start + KEYS_PER_READ]
            for key, value in zip(batch, client.call("MGET", *batch), strict=True):
                if value != expected[key]:
                    raise Failure(f"{address} has {value!r} for the key {key}, instead of {expected[key]!r}")
        client.close()
