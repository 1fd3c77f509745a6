"""Sets up BeachDB and Valkey with three Sentinel ports each, and replaces their leaders."""

from abc import abstractmethod
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from harness.processes import HOST, Node, NotReadyError, await_result, free_port, free_ports
from harness.resp import Client
from harness.systems import NODES, BeachDb, Cluster, call
from server_links import ServerLinks

MASTER_NAME = "mymaster"
FAILOVER_SECONDS = 120
# A Sentinel may take a second to connect to a new primary. With a shorter timeout it then replaces that healthy primary
# too, which loses jobs without any fault.
DOWN_AFTER_MS = 2000
# Valkey has one port for clients and servers, so its servers and Sentinels connect from an address of their own.
VALKEY_SOURCE = "127.0.0.3"


def ask_sentinel(port: int, subcommand: str) -> Any:
    with Client(port) as client:
        return client.call("SENTINEL", subcommand, MASTER_NAME)


class SentinelCluster(Cluster):
    sentinel_ports: list[int]
    links: ServerLinks | None = None  # If this is set before the start, it relays the traffic between the servers.

    def fail_over(self) -> None:
        """Kills the leader, and replaces it."""
        old = self.leader()
        old.kill()
        self.replace(old)

    def replace(self, old: Node) -> None:
        """Restarts a leader that has ended once it has a successor, and waits until the cluster is complete again."""
        port = await_result(lambda: self._announced_port(old), self.nodes, FAILOVER_SECONDS, pause=0.1)
        self._restart(old, port)
        await_result(self._find_leader, self.nodes, FAILOVER_SECONDS, pause=0.1)

    def majority(self) -> list[Node]:
        """Returns the processes of two of the three machines, including the leader."""
        return [self.leader(), self.follower()]

    def _announced_port(self, dead: Node | None = None) -> int:
        """Returns the port of the live master on which all running Sentinels agree, or raises NotReadyError."""
        ports = {int(ask_sentinel(port, "GET-MASTER-ADDR-BY-NAME")[1]) for port in self._live_sentinels(dead)}
        if len(ports) != 1 or (dead and dead.port in ports):
            raise NotReadyError(f"the Sentinels of {self.name} announce the ports {ports}")
        return ports.pop()

    @abstractmethod
    def _live_sentinels(self, dead: Node | None) -> list[int]: ...

    @abstractmethod
    def _restart(self, node: Node, leader_port: int) -> None: ...


class BeachDbWithSentinel(SentinelCluster, BeachDb):
    def __init__(self, program: str, directory: Path, options: Sequence[str]) -> None:
        super().__init__(program, directory, options)
        self.sentinel_ports = []

    def _start_node(self, port: int, directory_option: str, options: Sequence[str]) -> Node:
        if self.links:
            self.links.intercept(HOST, int(options[options.index("--peer-port") + 1]))
        self.sentinel_ports.append(free_port())
        return super()._start_node(port, directory_option, [*options, "--sentinel-port", str(self.sentinel_ports[-1])])

    def _live_sentinels(self, dead: Node | None) -> list[int]:
        return [port for node, port in zip(self.nodes, self.sentinel_ports, strict=True) if node is not dead]

    def _restart(self, node: Node, leader_port: int) -> None:
        node.start()


class ValkeyWithSentinel(SentinelCluster):
    """The first three nodes are the servers, and the others are the Sentinels."""

    name = "Valkey"

    def majority(self) -> list[Node]:
        return [*super().majority(), *self.nodes[-2:]]

    def promotions(self) -> int:
        """Returns the number of replicas that the Sentinels have promoted."""
        return sum(log.read_text().count("+promoted-slave") for log in self._directory.glob("Valkey-sentinel-*.log"))

    def _start_nodes(self) -> None:
        ports = free_ports(NODES)
        self.sentinel_ports = free_ports(NODES)
        for port in ports:
            if self.links:
                self.links.intercept(VALKEY_SOURCE, port)
            self._configure_server(port, ports[0])
            self._launch("server", port)
        # A Sentinel asks the primary for its replicas only at its start and then every ten seconds.
        await_result(lambda: self._check_replication(self.nodes[0]), self.nodes)
        for port in self.sentinel_ports:
            self._configure(
                port,
                f"sentinel announce-ip {HOST}",
                f"sentinel monitor {MASTER_NAME} {HOST} {ports[0]} 2",
                f"sentinel down-after-milliseconds {MASTER_NAME} {DOWN_AFTER_MS}",
                f"sentinel failover-timeout {MASTER_NAME} 3000",
            )
            self._launch("sentinel", port, "--sentinel")

    def _configure(self, port: int, *lines: str) -> None:
        addresses = [f"bind {HOST}", f"port {port}", f"bind-source-addr {VALKEY_SOURCE}"]
        (self._directory / f"{port}.conf").write_text("\n".join([*addresses, *lines, ""]))

    def _configure_server(self, port: int, primary: int) -> None:
        lines = ['save ""', "appendonly yes", "appendfsync always", "repl-diskless-sync-delay 0"]
        lines += [f"replica-announce-ip {HOST}", "protected-mode no"]
        self._configure(port, *lines, *([] if port == primary else [f"replicaof {HOST} {primary}"]))

    def _launch(self, role: str, port: int, *options: str) -> None:
        directory = self._directory / f"Valkey-{role}-{port}"
        command = [self._program, str(self._directory / f"{port}.conf"), *options, "--dir", str(directory)]
        self.nodes.append(Node(directory, port, command))
        self.nodes[-1].start()

    def _check_replication(self, primary: Node) -> None:
        if (call(primary, "INFO", "replication") or "").count("state=online") != NODES - 1:
            raise NotReadyError("Valkey's replicas are not online")

    def _find_leader(self) -> Node:
        port = self._announced_port()
        primary = next(node for node in self.nodes if node.port == port)
        self._check_replication(primary)
        for sentinel in self.sentinel_ports:
            others = ask_sentinel(sentinel, "REPLICAS") + ask_sentinel(sentinel, "SENTINELS")
            # The flag master_down stays set after a failover.
            flags = sorted(fields[fields.index(b"flags") + 1].replace(b",master_down", b"") for fields in others)
            if flags != [b"sentinel", b"sentinel", b"slave", b"slave"]:
                raise NotReadyError(f"a Sentinel sees its peers and the replicas as {flags}")
        return primary

    def _live_sentinels(self, dead: Node | None) -> list[int]:
        return self.sentinel_ports

    def _restart(self, node: Node, leader_port: int) -> None:
        # If the node came back as a primary, it would accept writes until a Sentinel demotes it, and then lose them.
        self._configure_server(node.port, leader_port)
        node.start()
