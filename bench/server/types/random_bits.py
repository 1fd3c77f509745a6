"""Sends SETBIT at random offsets. redis-benchmark cannot, because its random numbers have leading zeros."""

import random
import selectors
import socket
import time
from contextlib import ExitStack

from harness.processes import HOST, BenchError
from harness.resp import Client, encode

KEY = "mybitmap"
BITMAP_BYTES = 16 << 20
REPLY_BYTES = len(b":0\r\n")


def fill(client: Client) -> None:
    """Stores a bitmap of random bytes, which no server can compress."""
    client.call("SET", KEY, random.Random(1).randbytes(BITMAP_BYTES))


def run(port: int, requests: int, clients: int, pipeline: int) -> float:
    """Returns the seconds that the requests took. They are encoded first, so that Python is not the bottleneck."""
    commands = [encode("SETBIT", KEY, random.randrange(8 * BITMAP_BYTES), random.randrange(2)) for _ in range(requests)]
    groups = (commands[i : i + pipeline] for i in range(0, requests, pipeline))
    batches = [(b"".join(group), len(group) * REPLY_BYTES) for group in groups]
    with ExitStack() as stack:
        selector = stack.enter_context(selectors.DefaultSelector())
        connections = [stack.enter_context(socket.create_connection((HOST, port))) for _ in range(clients)]
        awaited: dict[socket.socket, int] = {}

        def send_next(connection: socket.socket) -> None:
            if batches:
                batch, awaited[connection] = batches.pop()
                connection.sendall(batch)

        began = time.monotonic()
        for connection in connections:
            selector.register(connection, selectors.EVENT_READ, connection)
            send_next(connection)
        while awaited:
            ready = selector.select(600)
            if not ready:
                raise BenchError("SETBIT got no reply for ten minutes")
            for key, _ in ready:
                replies = key.data.recv(65536)
                if not replies or b"-" in replies:
                    raise BenchError(f"SETBIT failed: {replies!r:.200}")
                awaited[key.data] -= len(replies)
                if awaited[key.data] == 0:
                    del awaited[key.data]
                    send_next(key.data)
        seconds = time.monotonic() - began
    return seconds
