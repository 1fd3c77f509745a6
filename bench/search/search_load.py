"""Sends pipelines of any commands. It searches the replies for errors without parsing them, which keeps it cheap."""

import itertools
import selectors
import socket
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack
from statistics import median
from typing import Any

from harness.processes import HOST, BenchError, Node, await_idle
from harness.report import Table, kilo
from harness.resp import Client, encode

PIPELINE = 16
CONNECTIONS = 50
END_REQUEST, END_REPLY = encode("PING"), b"+PONG\r\n"


def pipelines(commands: Iterable[bytes], depth: int = PIPELINE) -> Iterator[bytes]:
    """Joins commands into pipelines. Each ends with a PING, whose reply marks the end."""
    remaining = iter(commands)
    while batch := b"".join(itertools.islice(remaining, depth)):
        yield batch + END_REQUEST


def send(node: Node, batches: Iterator[bytes], connections: int) -> int:
    """Keeps one pipeline in flight on each connection, and returns their number. No value may contain a line break."""
    count = 0
    with ExitStack() as stack:
        selector = stack.enter_context(selectors.DefaultSelector())
        links = {}
        for batch in itertools.islice(batches, connections):
            link = stack.enter_context(socket.create_connection((HOST, node.port)))
            link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            link.sendall(batch)
            links[selector.register(link, selectors.EVENT_READ, bytearray(b"\n")).fd] = link
        while selector.get_map():
            if not (events := selector.select(120)):
                raise BenchError(f"{node.directory.name} has not replied for two minutes")
            for key, _ in events:
                link, replies = links[key.fd], key.data
                if not (piece := link.recv(1 << 16)):
                    raise BenchError(f"{node.directory.name} closed a connection:\n{node.log_tail()}")
                replies += piece
                if not replies.endswith(END_REPLY):
                    continue
                if (error := replies.find(b"\n-")) >= 0:
                    raise BenchError(f"{node.directory.name} replied {bytes(replies[error + 1 : error + 200])!r}")
                del replies[1:]
                count += 1
                if batch := next(batches, b""):
                    link.sendall(batch)
                else:
                    selector.unregister(link)
    return count


def store(node: Node, commands: Iterable[bytes]) -> None:
    """Runs all commands in any order, and waits for the background work."""
    send(node, pipelines(commands, 100), 16)
    await_idle([node], 30)


def for_ms(batches: Iterable[bytes], ms: int) -> Iterator[bytes]:
    deadline = time.monotonic() + ms / 1000
    return itertools.takewhile(lambda _: time.monotonic() < deadline, batches)


def compare_rates(
    loads: Mapping[str, tuple[Node, list[bytes]]], rounds: int, ms: int, depth: int = PIPELINE
) -> tuple[dict[str, float], Table]:
    """Lets the loads take turns, each repeating its commands. Returns their median rates, and a table."""
    samples: dict[str, list[tuple[float, float, float]]] = {name: [] for name in loads}
    cycles = {
        name: itertools.cycle(list(pipelines(commands[: len(commands) // depth * depth], depth)))
        for name, (_, commands) in loads.items()
    }
    for _ in range(rounds):
        for name, (node, _commands) in loads.items():
            start, client, server = time.monotonic(), time.process_time(), node.cpu_seconds()
            requests = depth * send(node, for_ms(cycles[name], ms), CONNECTIONS)
            seconds, client = time.monotonic() - start, time.process_time() - client
            await_idle([node], 2)
            samples[name].append((requests / seconds, (node.cpu_seconds() - server) / requests, client / seconds))
    table = Table(["load", "per second", "server's CPU, us", "client's share of a CPU"])
    medians = {}
    for name, results in samples.items():
        rates, servers, clients = zip(*results, strict=True)
        medians[name] = median(rates)
        spread = f"{kilo(medians[name])} ({kilo(min(rates))}-{kilo(max(rates))})"
        table.rows.append([name, spread, f"{median(servers) * 1e6:.1f}", f"{median(clients):.0%}"])
    return medians, table


def timed(action: Callable[..., Any], *arguments: Any) -> tuple[float, Any]:
    """Returns the milliseconds that a call took, and its result."""
    start = time.perf_counter()
    result = action(*arguments)
    return (time.perf_counter() - start) * 1000, result


def create_index(node: Node, definition: str) -> None:
    with Client(node.port) as client:
        client.call("FT.CREATE", *definition.split())
