"""Passes the connections between servers through a relay that can delay or cut them.

Firewall rules divert those connections, so the servers announce their real addresses and clients reach them directly.
"""

import asyncio
import os
import threading
from collections.abc import Coroutine
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

from harness.processes import HOST, Node
from namespaces import run_tool

RELAY_HOST = "127.0.0.2"


def _local_ports(pid: int) -> set[int]:
    """Returns the local ports of the TCP sockets of a process."""
    sockets = set()
    with suppress(OSError):
        for descriptor in Path(f"/proc/{pid}/fd").iterdir():
            with suppress(OSError):
                sockets.add(os.readlink(descriptor))
    rows = map(str.split, Path("/proc/net/tcp").read_text().splitlines()[1:])
    return {int(row[1][-4:], 16) for row in rows if f"socket:[{row[9]}]" in sockets}


@dataclass(eq=False)
class _Link:
    ports: set[int]  # the local ports of the two servers
    ends: list[asyncio.StreamWriter]
    is_impaired: bool = False

    def close(self) -> None:
        for end in self.ends:
            end.close()


class ServerLinks:
    """The relay runs in its own thread for the duration of a `with` block. It needs enter_namespaces()."""

    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._links: set[_Link] = set()
        self._listeners: list[asyncio.Server] = []
        self._impaired_pid: int | None = None
        self._delay: float | None = None  # None means that the impaired links deliver nothing.

    def __enter__(self) -> Self:
        run_tool("nft", "add table links; add chain links out { type nat hook output priority -100; }")
        threading.Thread(target=self._loop.run_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._run(self._close())
        self._loop.call_soon_threadsafe(self._loop.stop)
        run_tool("nft", "delete table links")

    def intercept(self, source_host: str, port: int) -> None:
        """Relays the future connections from `source_host` to `port`."""
        self._listeners.append(self._run(asyncio.start_server(self._relay, RELAY_HOST, port)))
        run_tool("nft", f"add rule links out ip saddr {source_host} tcp dport {port} dnat to {RELAY_HOST}")

    def delay(self, node: Node, seconds: float) -> None:
        """Delays the bytes between the node and the other servers in both directions."""
        self._run(self._impair(node.pid, seconds))

    def cut(self, node: Node) -> None:
        """Drops everything between the node and the other servers, including delayed bytes and closes."""
        self._run(self._impair(node.pid, None))

    def heal(self) -> None:
        """Closes the impaired connections, and lets new ones work."""
        self._run(self._heal())

    def _run(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()

    async def _impair(self, pid: int, delay: float | None) -> None:
        self._impaired_pid, self._delay = pid, delay
        self._mark_impaired()

    def _mark_impaired(self) -> None:
        if self._impaired_pid is not None:
            ports = _local_ports(self._impaired_pid)
            for link in self._links:
                link.is_impaired |= bool(link.ports & ports)

    async def _heal(self) -> None:
        self._impaired_pid = None
        for link in self._links:
            if link.is_impaired:
                link.close()

    async def _close(self) -> None:
        for listener in self._listeners:
            listener.close()
        for link in self._links:
            link.close()
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})

    async def _relay(self, requests: asyncio.StreamReader, caller: asyncio.StreamWriter) -> None:
        port = caller.get_extra_info("sockname")[1]
        try:
            replies, callee = await asyncio.open_connection(HOST, port, local_addr=(RELAY_HOST, 0))
        except OSError:
            caller.close()
            return
        link = _Link({port, caller.get_extra_info("peername")[1]}, [caller, callee])
        self._links.add(link)
        self._mark_impaired()
        await asyncio.gather(self._copy(link, requests, callee), self._copy(link, replies, caller))
        self._links.remove(link)
        link.close()

    async def _copy(self, link: _Link, source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
        def deliver(data: bytes) -> None:
            if not target.is_closing() and not (link.is_impaired and self._delay is None):
                target.write(data)

        with suppress(OSError):
            while data := await source.read(1 << 16):
                if link.is_impaired and self._delay:
                    self._loop.call_later(self._delay, deliver, data)
                else:
                    deliver(data)
        if not link.is_impaired:
            link.close()
