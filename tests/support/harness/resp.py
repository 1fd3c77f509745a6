"""Provides a small RESP2 client with pipelining, so that the tests and benchmarks need no client library."""

import socket
import ssl
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, BinaryIO, Self

from harness.processes import HOST, BenchError, NotReadyError

Word = bytes | str | int
LOAD_WINDOW = 8  # the number of commands that `Client.load` keeps in flight


def encode(*words: Word) -> bytes:
    """Returns one command in the wire format."""
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join([b"$%d\r\n%b\r\n" % (len(part), part) for part in parts])


def expect(what: str, actual: object, expected: object) -> None:
    if actual != expected:
        raise BenchError(f"{what} is {actual!r:.200}, but should be {expected!r:.200}")


class ReplyError(NotReadyError):
    """The server has replied with an error."""

    def __init__(self, text: str) -> None:
        super().__init__(f"the server replied {text!r}")
        self.text = text


def read_value(stream: BinaryIO) -> Any:
    """Returns the next reply or command. Raises ReplyError for an error, and NotReadyError at the stream's end."""
    line = stream.readline()
    if not line.endswith(b"\r\n"):
        raise NotReadyError("the server closed the connection")
    kind, text = line[:1], line[1:-2]
    if kind == b":":
        return int(text)
    if kind == b"$":
        return None if text == b"-1" else stream.read(int(text) + 2)[:-2]
    if kind == b"*":
        return None if text == b"-1" else [read_value(stream) for _ in range(int(text))]
    if kind == b"+":
        return text
    if kind == b"-":
        raise ReplyError(text.decode(errors="replace"))
    raise NotReadyError(f"the server replied {line!r}")


class Client:
    """One connection. An error reply raises ReplyError, which leaves any further replies of a pipeline unread."""

    def __init__(
        self, port: int, host: str = HOST, timeout: float = 120, ca: Path | None = None, name: str | None = None
    ) -> None:
        """With `ca`, the connection uses TLS, and the server's certificate must be valid for `name`."""
        self._socket = socket.create_connection((host, port), timeout=timeout)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if ca is not None:
            self._socket = ssl.create_default_context(cafile=ca).wrap_socket(self._socket, server_hostname=name)
        self._replies = self._socket.makefile("rb")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._replies.close()
        self._socket.close()

    def call(self, *words: Word) -> Any:
        return self.pipeline([encode(*words)])[0]

    def info(self, field: str) -> str:
        """Returns the value of one field of INFO."""
        text: str = self.call("INFO", "everything").decode()
        return text.partition(f"\n{field}:")[2].split()[0]

    def pipeline(self, commands: Sequence[bytes]) -> list[Any]:
        """Sends encoded commands together, and returns their replies."""
        self.send(b"".join(commands))
        return self.receive(len(commands))

    def send(self, commands: bytes) -> None:
        self._socket.sendall(commands)

    def receive(self, count: int) -> list[Any]:
        return [read_value(self._replies) for _ in range(count)]

    def load(self, commands: Iterable[bytes]) -> None:
        """Sends encoded commands while the server runs the previous ones, and discards their replies."""
        in_flight = 0
        for command in commands:
            self._socket.sendall(command)
            in_flight += 1
            if in_flight == LOAD_WINDOW:
                read_value(self._replies)
                in_flight -= 1
        for _ in range(in_flight):
            read_value(self._replies)
