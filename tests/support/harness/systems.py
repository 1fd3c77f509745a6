"""Runs a single server, or three nodes of BeachDB, etcd or Valkey, on loopback."""

import http.client
import json
import sys
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from types import TracebackType
from typing import Any, Self

from harness.processes import HOST, BenchError, Node, NotReadyError, await_result, free_port
from harness.resp import Client

NODES = 3
KVROCKS_OPTIONS = ("--rocksdb.write_options.sync", "yes", "--log-dir", "stdout")  # Kvrocks then syncs each write.


def call(node: Node, *words: str) -> str | None:
    """Sends one RESP command over a new connection. Returns its string reply, or None for a null reply."""
    try:
        with Client(node.port, timeout=10) as client:
            reply: bytes | None = client.call(*words)
    except NotReadyError as error:
        raise NotReadyError(f"{words[0]} failed on {node.directory.name}: {error}") from error
    return None if reply is None else reply.decode()


def _print_log(node: Node) -> None:
    print(f"The log of {node.directory.name} ends with:\n{node.log_tail()}", file=sys.stderr)


@contextmanager
def running_server(command: Sequence[str], directory: Path) -> Iterator[Node]:
    """Runs beachd, Redis, Valkey or Kvrocks on a free port, for the duration of a `with` block."""
    port = free_port()
    node = Node(directory, port, [*command, "--dir", str(directory), "--bind", HOST, "--port", str(port)])
    node.start()
    try:
        await_result(lambda: call(node, "PING"), [node])
        yield node
    except (BenchError, OSError):
        _print_log(node)
        raise
    finally:
        node.kill()


class Cluster(ABC):
    """Three nodes with their data in `directory`. They run for the duration of a `with` block."""

    name: str
    protocol: str  # bench_load's option --protocol

    def __init__(self, program: str, directory: Path) -> None:
        self.nodes: list[Node] = []
        self._program = program
        self._directory = directory

    def __enter__(self) -> Self:
        try:
            self._start_nodes()
            self.leader()
        except BaseException as error:
            self.__exit__(type(error), error, None)
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None) -> None:
        for node in self.nodes:
            node.kill()
        if isinstance(error, BenchError):
            for node in self.nodes:
                _print_log(node)

    def leader(self) -> Node:
        """Waits until the cluster is complete and has a leader, and returns the leader."""
        return await_result(self._find_leader, self.nodes)

    def follower(self) -> Node:
        leader = self.leader()
        return next(node for node in self.nodes if node is not leader)

    def cpu_seconds(self) -> float:
        return sum(node.cpu_seconds() for node in self.nodes)

    def _start_node(self, port: int, directory_option: str, options: Sequence[str]) -> Node:
        directory = self._directory / f"{self.name}-{len(self.nodes) + 1}"
        node = Node(directory, port, [self._program, directory_option, str(directory), *options])
        node.start()
        self.nodes.append(node)
        return node

    @abstractmethod
    def _start_nodes(self) -> None: ...

    @abstractmethod
    def _find_leader(self) -> Node:
        """Returns the leader, or raises NotReadyError."""


class BeachDb(Cluster):
    name = "BeachDB"
    protocol = "resp"

    def __init__(self, program: str, directory: Path, options: Sequence[str]) -> None:
        super().__init__(program, directory)
        self._options = options
        self._peer_addresses: list[str] = []
        self._has_http = False
        self.http_ports: dict[Node, int] = {}

    def with_http(self) -> Self:
        """Gives each node that starts from now on an HTTP port, which `http_ports` lists."""
        self._has_http = True
        return self

    def add_node(self) -> Node:
        """Starts a node that joins the cluster, or that creates it if the node is the first."""
        peer_port = free_port()
        role = ["join", "--cluster-peers", ",".join(self._peer_addresses)] if self.nodes else ["init"]
        self._peer_addresses.append(f"{HOST}:{peer_port}")
        return self._start_beachd("--peer-port", str(peer_port), "--cluster", *role)

    def check_voters(self, node: Node) -> None:
        """Raises NotReadyError unless `node` reports that all started nodes are live voters."""
        status = self._status(node)
        if sum(member["voter"] and member["live"] for member in status["members"]) != len(self.nodes):
            raise NotReadyError(f"not all {len(self.nodes)} nodes are live voters: {json.dumps(status)}")

    def _start_beachd(self, *options: str) -> Node:
        port = free_port()
        http_port = free_port() if self._has_http else None
        listeners = ["--bind", HOST, "--port", str(port), "--http-port", str(http_port or "off")]
        node = self._start_node(port, "--dir", [*listeners, *options, *self._options])
        if http_port:
            self.http_ports[node] = http_port
        return node

    def _start_nodes(self) -> None:
        for _ in range(NODES):
            self.add_node()
            self.leader()

    def _find_leader(self) -> Node:
        leaders = [node for node in self.nodes if self._status(node)["role"] == "leader"]
        if len(leaders) != 1:
            raise NotReadyError(f"{len(leaders)} nodes of BeachDB say that they are the leader")
        self.check_voters(leaders[0])
        return leaders[0]

    @staticmethod
    def _status(node: Node) -> dict[str, Any]:
        status: dict[str, Any] = json.loads(call(node, "BEACH.CLUSTER", "STATUS", "JSON") or "")
        return status


class Standalone(BeachDb):
    """One beachd. A second instance with the same `directory` serves the same data."""

    name = "standalone"

    @classmethod
    def data_directory(cls, directory: Path) -> Path:
        return directory / f"{cls.name}-1"

    def _start_nodes(self) -> None:
        self._start_beachd()

    def _find_leader(self) -> Node:
        call(self.nodes[0], "PING")
        return self.nodes[0]


def make_system(system: str, program: str, directory: Path, options: Sequence[str]) -> Cluster:
    """Returns a standalone server or a cluster of three nodes, which runs for the duration of a `with` block."""
    return (Standalone if system == "standalone" else BeachDb)(program, directory, options)


class Etcd(Cluster):
    name = "etcd"
    protocol = "etcd"

    def _start_nodes(self) -> None:
        peer_urls = [f"http://{HOST}:{free_port()}" for _ in range(NODES)]
        members = ",".join(f"node{i}={url}" for i, url in enumerate(peer_urls))
        for i, peer_url in enumerate(peer_urls):
            port = free_port()
            url = f"http://{HOST}:{port}"
            options = ["--name", f"node{i}", "--initial-cluster", members, "--log-level", "warn"]
            options += ["--listen-client-urls", url, "--advertise-client-urls", url]
            options += ["--listen-peer-urls", peer_url, "--initial-advertise-peer-urls", peer_url]
            self._start_node(port, "--data-dir", [*options, "--quota-backend-bytes", str(8 << 30)])

    def _find_leader(self) -> Node:
        leaders = [node for node in self.nodes if self._is_leader(node)]
        if len(leaders) != 1:
            raise NotReadyError(f"{len(leaders)} nodes of etcd say that they are the leader")
        return leaders[0]

    @staticmethod
    def _is_leader(node: Node) -> bool:
        with closing(http.client.HTTPConnection(HOST, node.port, timeout=10)) as connection:
            connection.request("GET", "/metrics")
            return b"\netcd_server_is_leader 1\n" in connection.getresponse().read()


class Valkey(Cluster):
    name = "Valkey"
    # A replica answers WAITAOF's request for its position before it has synced, and then stays silent until the next
    # request or for a second. WAIT returns after that first answer, so the WAITAOF after it does not stall.
    protocol = "resp-wait-twice"

    def _start_nodes(self) -> None:
        for _ in range(NODES):
            port = free_port()
            options = ["--bind", HOST, "--port", str(port), "--save", "", "--repl-diskless-sync-delay", "0"]
            options += ["--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"]
            if self.nodes:
                options += ["--replicaof", HOST, str(self.nodes[0].port)]
            self._start_node(port, "--dir", options)

    def _find_leader(self) -> Node:
        if (call(self.nodes[0], "INFO", "replication") or "").count("state=online") != NODES - 1:
            raise NotReadyError("Valkey's replicas are not online")
        # After its first synchronisation, a replica writes its append-only file in the background.
        for node in self.nodes:
            if "aof_rewrite_in_progress:0" not in (call(node, "INFO", "persistence") or ""):
                raise NotReadyError(f"{node.directory.name} is rewriting its append-only file")
        return self.nodes[0]
