"""Runs three nodes whose commands differ only in their directories and ports."""

import shutil

from harness.processes import HOST, Node, NotReadyError, await_result, free_ports
from harness.systems import NODES
from sentinel_clusters import BeachDbWithSentinel

RESTORE_COMMAND = "beach backup restore"


class IdenticalNodes(BeachDbWithSentinel):
    """No step changes a node's command, and none sends a command that changes the members."""

    def wipe(self, node: Node) -> None:
        """Replaces the node's disk with an empty one, and waits until the cluster is complete again."""
        node.kill()
        shutil.rmtree(node.directory)
        node.start()
        self.leader()

    def destroy(self) -> None:
        """Kills all nodes, and removes their data."""
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            shutil.rmtree(node.directory)

    def start_again(self) -> None:
        for node in self.nodes:
            node.start()

    def await_refusal(self) -> None:
        """Waits until a node has refused to form an empty cluster, and has named the restore command."""

        def check() -> None:
            if not any(RESTORE_COMMAND in node.log_tail() for node in self.nodes):
                raise NotReadyError(f"no empty node has named {RESTORE_COMMAND}")

        await_result(check, [], pause=0.1)

    def archive_lag_seconds(self) -> float:
        """Returns the age of the oldest unarchived write, as the leader's status reports it."""
        return int(self._status(self.leader())["archive"]["lag_ms"]) / 1000

    def term(self) -> int:
        """Returns the leader's Raft term. The cluster has had at most that many leaders."""
        return int(self._status(self.leader())["term"])

    def _start_nodes(self) -> None:
        peer_ports = free_ports(NODES)
        peers = ",".join(f"{HOST}:{port}" for port in peer_ports)
        shared = ["--cluster", "auto", "--cluster-peers", peers, "--cluster-size", str(NODES)]
        for peer_port in peer_ports:
            self._start_beachd("--peer-port", str(peer_port), *shared)

    def _find_leader(self) -> Node:
        leader = super()._find_leader()
        # For a moment, the leader still takes a member that has just been wiped for a live one.
        members = {member["id"] for member in self._status(leader)["members"]}
        if members != {self._status(node)["node"] for node in self.nodes}:
            raise NotReadyError(f"the members {members} are not exactly the running nodes")
        return leader
