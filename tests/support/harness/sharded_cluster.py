"""Operates a sharded BeachDB cluster on loopback with `beach`, and reads the state of its shards."""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness.processes import BenchError, Node, NotReadyError, await_result, free_port, run_program
from harness.systems import BeachDb, call

CHANGE_SECONDS = 600
POLL_SECONDS = 0.1


@dataclass(frozen=True)
class Shard:
    number: int
    slots: range
    whole_databases: list[int]
    state: str
    leader: Node | None
    voters: list[Node]
    learners: list[Node]


def run_beach(beach: str, *words: str) -> dict[str, Any]:
    """Runs `beach --json WORDS`, and returns its report. Raises an error unless the exit code is 0."""
    done = run_program([beach, "--json", *words], CHANGE_SECONDS)
    if done.returncode != 0:
        raise BenchError(f"beach {' '.join(words)} exited with code {done.returncode}: {done.stderr}{done.stdout}")
    report: dict[str, Any] = json.loads(done.stdout)
    return report


class ShardedBeachDb(BeachDb):
    """A cluster that starts with three nodes and without sharding. `beach` must be in the folder of `beachd`."""

    def __init__(self, program: str, directory: Path, options: Sequence[str]) -> None:
        super().__init__(program, directory, options)
        self.beach = str(Path(program).with_name("beach"))
        self._cluster_ports: dict[Node, int] = {}
        self._nodes_by_id: dict[str, Node] = {}

    def running(self) -> list[Node]:
        return [node for node in self.nodes if node.is_started]

    def cluster_ports(self) -> list[int]:
        """Returns the ports for clients of Redis Cluster."""
        return [self._cluster_ports[node] for node in self.nodes]

    def operate(self, *words: str | int, through: Node | None = None) -> dict[str, Any]:
        """Runs `beach cluster WORDS`, and returns its report."""
        node = through or self.running()[0]
        return run_beach(self.beach, "--connect", node.address, "cluster", *map(str, words))

    def shard(self, hashed_database: int = 0) -> None:
        """Turns sharding on, and waits until the balancer has finished."""
        self.await_healthy()
        self.operate("shard", "--hash", hashed_database, "--yes")
        self.await_balanced()

    def grow_to(self, count: int) -> None:
        while len(self.nodes) < count:
            self.add_node()
        self.await_balanced()

    def split_to(self, count: int) -> None:
        """Splits the widest shards until there are `count`."""
        while len(shards := self.shards()) < count:
            self.operate("split", min(shard.number for shard in shards))
            self.await_balanced()

    def remove(self, node: Node) -> None:
        """Drains and removes the node, and stops its process."""
        self.operate("remove", node.address, through=next(other for other in self.running() if other is not node))
        node.stop()
        self.nodes.remove(node)

    def back_up(self, repository: Path) -> dict[str, Any]:
        return run_beach(self.beach, "--connect", self.running()[0].address, "backup", "create", str(repository))

    def stop(self) -> None:
        """Stops the nodes with SIGTERM, and raises an error unless they exit normally."""
        for node in self.nodes:
            node.stop()

    def shards(self) -> list[Shard]:
        """Returns the shards that own slots, as the first running node sees them."""
        return await_result(lambda: self._shards_of(self._status(self.running()[0])), self.nodes)

    def outsider(self, shard: Shard) -> Node:
        """Returns a node without a replica of the shard."""
        return next(node for node in self.nodes if node not in shard.voters + shard.learners)

    def await_healthy(self) -> None:
        """Waits until every node reports a healthy cluster in which all nodes are live voters."""
        await_result(self._healthy_statuses, self.nodes, CHANGE_SECONDS, POLL_SECONDS)

    def await_balanced(self) -> None:
        """Waits until every node reports a healthy cluster in which no shard has to split or move."""

        def check() -> None:
            for status in self._healthy_statuses():
                shards = self._shards_of(status)
                sharding = status["sharding"]
                if not sharding["balanced"] or len(sharding["nodes"]) != len(self.nodes):
                    raise NotReadyError(f"the shards are not balanced:\n{self.describe()}")
                if any(shard.state != "ok" for shard in shards):
                    raise NotReadyError(f"a shard is changing:\n{self.describe()}")

        await_result(check, self.nodes, CHANGE_SECONDS, POLL_SECONDS)

    def await_leaders(self) -> None:
        """Waits until a running node leads each shard."""

        def check() -> None:
            if not all(shard.leader in self.running() for shard in self.shards()):
                raise NotReadyError(f"a shard has no leader:\n{self.describe()}")

        await_result(check, self.nodes, CHANGE_SECONDS, POLL_SECONDS)

    def describe(self) -> str:
        return call(self.running()[0], "BEACH.CLUSTER", "STATUS") or ""

    def _start_node(self, port: int, directory_option: str, options: Sequence[str]) -> Node:
        cluster_port = free_port()
        node = super()._start_node(port, directory_option, [*options, "--redis-cluster-port", str(cluster_port)])
        self._cluster_ports[node] = cluster_port
        return node

    def _healthy_statuses(self) -> list[dict[str, Any]]:
        statuses = [self._status(node) for node in self.nodes]
        for node, status in zip(self.nodes, statuses, strict=True):
            voters = sum(member["voter"] and member["live"] for member in status["members"])
            if not status["healthy"] or voters != len(self.nodes) or len(status["members"]) != voters:
                raise NotReadyError(f"{node.directory.name} reports {voters} live voters and {status['problems']}")
        return statuses

    def _shards_of(self, status: dict[str, Any]) -> list[Shard]:
        if "sharding" not in status:
            raise NotReadyError("a node does not report any shards")
        return [
            Shard(
                shard["number"],
                range(shard["first_slot"], shard["last_slot"] + 1),
                shard["whole_databases"],
                shard["state"],
                shard["leader"] and self._node_with_id(shard["leader"]),
                [self._node_with_id(replica["node"]) for replica in shard["replicas"] if replica["voter"]],
                [self._node_with_id(replica["node"]) for replica in shard["replicas"] if not replica["voter"]],
            )
            for shard in status["sharding"]["shards"]
            if shard["state"] != "sealed"
        ]

    def _node_with_id(self, identity: str) -> Node:
        if identity not in self._nodes_by_id:
            self._nodes_by_id |= {self._status(node)["node"]: node for node in self.running()}
        if identity not in self._nodes_by_id:
            raise NotReadyError(f"no running node has the ID {identity}")
        return self._nodes_by_id[identity]
