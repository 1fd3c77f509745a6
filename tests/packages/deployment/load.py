"""Writes to the ready pods of a cluster, and checks the outcome of every write on every pod."""

import itertools
import socket
import ssl
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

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


class ErrorReply(Exception):
    """The server has answered a command with an error."""


class Client:
    def __init__(self, address: str, access: Access) -> None:
        self._socket = socket.create_connection((address, access.port), timeout=10)
        if access.ca is not None:
            context = ssl.create_default_context(cafile=access.ca)
            self._socket = context.wrap_socket(self._socket, server_hostname=access.name)
        self._replies = self._socket.makefile("rb")
        self.call("AUTH", access.password)

    def close(self) -> None:
        self._replies.close()
        self._socket.close()

    def call(self, *words: str) -> list[str | None]:
        """Returns the elements of the reply, or the reply itself as a list of one."""
        request = f"*{len(words)}\r\n" + "".join(f"${len(word.encode())}\r\n{word}\r\n" for word in words)
        self._socket.sendall(request.encode())
        return self._read()

    def _read(self) -> list[str | None]:
        line = self._replies.readline().decode()
        if not line.endswith("\r\n"):
            raise ConnectionError("the server has closed the connection")
        kind, text = line[0], line[1:-2]
        if kind == "-":
            raise ErrorReply(text)
        if kind == "*":
            return [element for _ in range(int(text)) for element in self._read()]
        if kind == "$":
            return [None if text == "-1" else self._replies.read(int(text) + 2)[:-2].decode()]
        return [text]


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
                client = Client(addresses[number % len(addresses)], self._access)
            except OSError:
                continue  # The pod has ended since it was ready.
            except ErrorReply as error:
                self._surprises.append(f"AUTH: {error}")
                return
            while not self._stopped.wait(PAUSE_SECONDS) and self._set(client, next(keys)):
                pass
            client.close()

    def _set(self, client: Client, key: str) -> bool:
        try:
            client.call("SET", key, key)
        except OSError:
            self.uncertain.append(key)
            return False
        except ErrorReply as error:
            (self.refused if str(error).startswith("TRYAGAIN") else self.uncertain).append(key)
            if not str(error).startswith(("TRYAGAIN", "UNKNOWN")):
                self._surprises.append(f"SET {key}: {error}")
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
        expected: dict[str, str | None] = {key: key for key in self.acknowledged[:]}
        expected.update((key, None) for key in self.refused[:])
        keys = list(expected)
        client = Client(address, access)
        for start in range(0, len(keys), KEYS_PER_READ):
            batch = keys[start : start + KEYS_PER_READ]
            for key, value in zip(batch, client.call("MGET", *batch), strict=True):
                if value != expected[key]:
                    raise Failure(f"{address} has {value!r} for the key {key}, instead of {expected[key]!r}")
        client.close()
