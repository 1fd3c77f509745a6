"""Provides a bridge, a network namespace for each node, and their DNS server.

The test runs in a network namespace of its own, which has no route to any other network.
"""

import contextlib
import os
import socket
import socketserver
import struct
import threading
from pathlib import Path

from steps import Failure, run

SUBNET = "192.0.2"  # This range is reserved for documentation.
GATEWAY = f"{SUBNET}.1"


def dns_reply(query: bytes, records: dict[str, list[str]]) -> bytes:
    """Answers a query for IPv4 addresses. A name without addresses does not exist."""
    labels, at = [], 12
    while query[at] != 0:
        labels.append(query[at + 1 : at + 1 + query[at]].decode().lower())
        at += 1 + query[at]
    known = records.get(".".join(labels), [])
    addresses = known if query[at + 1 : at + 3] == b"\x00\x01" else []
    header = query[:2] + struct.pack(">5H", 0x8580 if known else 0x8583, 1, len(addresses), 0, 0)
    answers = [struct.pack(">3HIH", 0xC00C, 1, 1, 5, 4) + socket.inet_aton(address) for address in addresses]
    return header + query[12 : at + 5] + b"".join(answers)


def copy_stream(source: socket.socket, target: socket.socket) -> None:
    # A node may be killed at any moment, which only ends its connection.
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


class Network:
    def __init__(self, folder: Path) -> None:
        if os.getpid() != 1 or "UP" in run("ip", "-brief", "link", "show", "lo"):
            raise Failure("this program needs namespaces of its own: start it with scripts/check/check-deployment")
        self.records: dict[str, list[str]] = {}  # The DNS server reads it, so replace it as a whole.
        self._folder = folder
        self._last_host = 1
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "name", "bridge0", "address", "02:00:00:00:00:01", "up", "type", "bridge")
        run("ip", "address", "add", f"{GATEWAY}/24", "dev", "bridge0")
        self._dns = socket.socket(type=socket.SOCK_DGRAM)
        self._dns.bind((GATEWAY, 53))
        threading.Thread(target=self._serve_dns, daemon=True).start()

    def _serve_dns(self) -> None:
        while True:
            query, client = self._dns.recvfrom(512)
            self._dns.sendto(dns_reply(query, self.records), client)

    def new_address(self) -> str:
        self._last_host += 1
        return f"{SUBNET}.{self._last_host}"

    def attach(self, address: str) -> Path:
        """Creates a namespace with this address, and returns the file that nsenter needs."""
        host = int(address.rpartition(".")[2])
        namespace = self._folder / f"network-{address}"
        namespace.touch()
        run("unshare", f"--net={namespace}", "true")
        # An address keeps its MAC address when another node gets it, so that no ARP cache is stale.
        peer = ["peer", "name", "eth0", "address", f"02:00:00:00:00:{host:02x}", "netns", str(namespace)]
        run("ip", "link", "add", "name", f"veth{host}", "type", "veth", *peer)
        run("ip", "link", "set", f"veth{host}", "master", "bridge0", "up")
        for words in (f"address add {address}/24 dev eth0", "link set eth0 up", "link set lo up"):
            run("nsenter", f"--net={namespace}", "ip", *words.split())
        return namespace

    def detach(self, address: str) -> None:
        run("ip", "link", "delete", f"veth{address.rpartition('.')[2]}")
        run("umount", self._folder / f"network-{address}")

    def publish(self, port: int) -> str:
        """Lets the nodes reach a port of this process's loopback address. Returns HOST:PORT for them."""

        class Relay(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                with socket.create_connection(("127.0.0.1", port)) as server:
                    threading.Thread(target=copy_stream, args=(self.request, server), daemon=True).start()
                    copy_stream(server, self.request)

        relay = socketserver.ThreadingTCPServer((GATEWAY, port), Relay)
        relay.daemon_threads = True
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        return f"{GATEWAY}:{port}"
