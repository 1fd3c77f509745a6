"""Sets up Valkey's cluster with three primaries and one replica of each, reshards it and replaces its primaries."""

from functools import partial
from pathlib import Path
from typing import Any

from cluster_clients import slot_owners
from harness.processes import HOST, BenchError, Node, NotReadyError, await_result, free_port, run_program
from harness.resp import Client
from harness.systems import NODES, Cluster, call

NODE_TIMEOUT_MS = 1000  # The default is 15 seconds.
CHANGE_SECONDS = 600


class ValkeyCluster(Cluster):
    """`valkey-cli` must be in the folder of `valkey-server`."""

    name = "Valkey"
    protocol = "resp"

    def cluster_ports(self) -> list[int]:
        return [node.port for node in self.nodes]

    def primaries(self) -> list[Node]:
        """Returns the nodes that own slots, in the order of their slots."""
        witness = next(node for node in self.nodes if node.is_started)
        return [self._node_at(owner.port) for owner in slot_owners(witness.port)]

    def add_primary(self) -> Node:
        """Adds a primary without slots, and its replica."""
        for _ in range(2):
            self._run_cli("add-node", self._add_node().address, self.nodes[0].address)
            self.leader()
        primary, replica = self.nodes[-2:]
        call(replica, "CLUSTER", "REPLICATE", self._id_of(primary))
        self.leader()
        return primary

    def move_keys_to(self, target: Node, slots: int) -> None:
        """Moves some slots key by key, with valkey-cli."""
        options = ["--cluster-from", "all", "--cluster-to", self._id_of(target), "--cluster-slots", str(slots)]
        self._run_cli("reshard", self.nodes[0].address, *options, "--cluster-yes")

    def move_slots_to(self, target: Node) -> None:
        """Moves the new primary's share of the slots with the atomic slot migration of Valkey 9."""
        owners = slot_owners(self.nodes[0].port)
        for owner in owners:
            first, last = owner.ranges[0]
            last = first + (last - first) // (len(owners) + 1)
            with Client(owner.port) as client:
                client.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", first, last, "NODE", self._id_of(target))
                await_result(partial(self._check_migrated, client), self.nodes, CHANGE_SECONDS)
        self.leader()

    def fail_over(self, number: int) -> None:
        """Kills one of the primaries, restarts it once it has been replaced, and waits until it has caught up."""
        primaries = self.primaries()
        victim = primaries[number % len(primaries)]
        victim.kill()

        def check_replaced() -> None:
            if victim in self.primaries():
                raise NotReadyError(f"no replica has replaced {victim.directory.name}")

        await_result(check_replaced, self.nodes)
        victim.start()
        self.leader()

    def _start_nodes(self) -> None:
        for _ in range(2 * NODES):
            self._add_node()
        self._run_cli("create", *(node.address for node in self.nodes), "--cluster-replicas", "1", "--cluster-yes")

    def _add_node(self) -> Node:
        port, bus_port = free_port(), free_port()
        options = ["--bind", HOST, "--port", str(port), "--save", "", "--repl-diskless-sync-delay", "0"]
        options += ["--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"]
        options += ["--cluster-enabled", "yes", "--cluster-port", str(bus_port)]
        node = self._start_node(port, "--dir", [*options, "--cluster-node-timeout", str(NODE_TIMEOUT_MS)])
        await_result(lambda: call(node, "PING"), self.nodes)
        return node

    def _find_leader(self) -> Node:
        """Returns the first primary once all nodes agree on the slots, and all replicas are in sync."""
        for node in self.nodes:
            lines = (call(node, "CLUSTER", "NODES") or "").splitlines()
            if len(lines) != len(self.nodes) or any("fail" in line or "handshake" in line for line in lines):
                raise NotReadyError(f"{node.directory.name} sees {lines}")
            if "cluster_state:ok" not in (call(node, "CLUSTER", "INFO") or ""):
                raise NotReadyError(f"{node.directory.name} reports that the cluster is down")
            info = call(node, "INFO", "replication", "persistence") or ""
            if "master_link_status:down" in info or "aof_rewrite_in_progress:0" not in info:
                raise NotReadyError(f"{node.directory.name} is still copying its primary")
            if slot_owners(node.port) != slot_owners(self.nodes[0].port):
                raise NotReadyError(f"{node.directory.name} disagrees about the slots")
        for primary in self.primaries():
            if "state=online" not in (call(primary, "INFO", "replication") or ""):
                raise NotReadyError(f"{primary.directory.name} has no replica")
        return self.primaries()[0]

    def _node_at(self, port: int) -> Node:
        return next(node for node in self.nodes if node.port == port)

    def _run_cli(self, *words: str) -> None:
        done = run_program([str(Path(self._program).with_name("valkey-cli")), "--cluster", *words], CHANGE_SECONDS)
        if done.returncode != 0:
            raise BenchError(f"valkey-cli --cluster {words[0]} failed: {done.stderr}{done.stdout[-500:]}")

    @staticmethod
    def _id_of(node: Node) -> str:
        return call(node, "CLUSTER", "MYID") or ""

    @staticmethod
    def _check_migrated(source: Client) -> None:
        newest: list[Any] = source.call("CLUSTER", "GETSLOTMIGRATIONS")[0]
        state = newest[newest.index(b"state") + 1]
        if state != b"success":
            kind = BenchError if state in (b"failed", b"cancelled") else NotReadyError
            raise kind(f"the migration of Valkey's slots is in the state {newest}")
