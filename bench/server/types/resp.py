"""Provides a small RESP2 client with pipelining, so that the benchmarks need no client library."""

import socket
from collections.abc import Iterable, Sequence
from typing import Any, Self

from processes import HOST, BenchError, NotReadyError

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


class Client:
    """One connection. An error reply raises ReplyError, which leaves any further replies of a pipeline unread."""

    def __init__(self, port: int) -> None:
        self._socket = socket.create_connection((HOST, port), timeout=120)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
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
        self._socket.sendall(b"".join(commands))
        return [self._read() for _ in commands]

    def load(self, commands: Iterable[bytes]) -> None:
        """Sends encoded commands while the server runs the previous ones, and discards their replies."""
        in_flight = 0
        for command in commands:
            self._socket.sendall(command)
            in_flight += 1
            if in_flight == LOAD_WINDOW:
                self._read()
                in_flight -= 1
        for _ in range(in_flight):
            self._read()

    def _read(self) -> Any:
        line = self._replies.readline()
        kind, text = line[:1], line[1:-2]
        if kind == b":":
            return int(text)
        if kind == b"$":
            return None if text == b"-1" else self._replies.read(int(text) + 2)[:-2]
        if kind == b"*":
            return None if text == b"-1" else [self._read() for _ in range(int(text))]
        if kind == b"+":
            return text
        if kind == b"-":
            raise ReplyError(text.decode(errors="replace"))
        raise NotReadyError(f"the server replied {line!r}" if line else "the server closed the connection")
