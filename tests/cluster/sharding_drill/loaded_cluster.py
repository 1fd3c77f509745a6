"""Adds, kills and removes the nodes of a cluster while each of them has checked clients."""

from collections.abc import Callable

from checked_clients import CheckedClients
from harness.processes import Node, NotReadyError, await_result
from harness.sharded_cluster import CHANGE_SECONDS, Shard, ShardedBeachDb
from harness.systems import call


class LoadedCluster:
    def __init__(self, cluster: ShardedBeachDb, clients: CheckedClients) -> None:
        self._cluster = cluster
        self._clients = clients
        self._loaded: set[Node] = set()

    def load_all_nodes(self) -> None:
        """Starts clients on each running node that has none, as soon as that node serves."""
        for node in self._cluster.running():
            if node not in self._loaded:
                self._await_service(node)
                self._clients.start(node)
                self._loaded.add(node)
        self._clients.await_progress()

    def kill_during_move(self, choose: Callable[[Shard], Node | None]) -> tuple[Shard, Node]:
        """Waits until `choose` names a node for a shard that is moving, and kills that node with SIGKILL.

        The node restarts when the clients of the others have continued without it. Returns the shard and the node.
        """

        def find_move() -> tuple[Shard, Node]:
            for shard in self._cluster.shards():
                if shard.state == "moving" and (node := choose(shard)):
                    return shard, node
            raise NotReadyError("no shard is moving")

        shard, node = await_result(find_move, self._cluster.nodes, CHANGE_SECONDS, pause=0.01)
        if node in self._loaded:
            with self._clients.losing(node):
                node.kill()
            self._loaded.remove(node)
        else:
            node.kill()
        self._cluster.await_leaders()
        self._clients.await_progress()
        node.start()
        self.load_all_nodes()
        return shard, node

    def remove(self, node: Node) -> None:
        """Moves the clients away from the node, as an operator would, and removes it."""
        self._clients.stop(node)
        self._loaded.remove(node)
        self._cluster.remove(node)
        self._clients.await_progress()

    def _await_service(self, node: Node) -> None:
        def check() -> None:
            self._cluster.check_voters(node)
            call(node, "SET", "probe", node.address)

        await_result(check, self._cluster.nodes, CHANGE_SECONDS)
