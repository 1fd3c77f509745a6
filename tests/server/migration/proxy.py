"""Forwards the connections of a Unix socket to a server, and lets a test act at an exact point."""

import contextlib
import socket
import threading
from collections.abc import Callable
from typing import Self

# Sees each piece of data before it is forwarded. If it returns false, the connection is closed instead.
Filter = Callable[[bytes], bool]


class Proxy:
    def __init__(self, server_socket: str) -> None:
        self.socket = server_socket + ".proxy"
        self.on_request: Filter = lambda _: True
        self.on_reply: Filter = lambda _: True
        self._server_socket = server_socket
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(self.socket)
        self._listener.listen()
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def before(self, marker: bytes, action: Callable[[], object], skip: int = 0) -> None:
        """Runs the action once, before the request with the marker that follows `skip` such requests."""

        def look(data: bytes) -> bool:
            nonlocal skip
            if marker in data:
                skip -= 1
                if skip == -1:
                    action()
            return True

        self.on_request = look

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self._listener.accept()[:1], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with client, socket.socket(socket.AF_UNIX) as server, contextlib.suppress(OSError):
            server.connect(self._server_socket)
            replies = threading.Thread(target=_pump, args=(server, client, lambda d: self.on_reply(d)), daemon=True)
            replies.start()
            _pump(client, server, lambda data: self.on_request(data))
            replies.join()


def _pump(source: socket.socket, target: socket.socket, allows: Filter) -> None:
    with contextlib.suppress(OSError):
        while (data := source.recv(1 << 16)) and allows(data):
            target.sendall(data)
    for end in (source, target):
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)
