"""Restores the backup of a sharded cluster in parts, and starts a node on each part."""

from collections.abc import Sequence
from pathlib import Path

from harness.processes import HOST, free_ports
from harness.sharded_cluster import ShardedBeachDb, run_beach


class RestoredCluster(ShardedBeachDb):
    def __init__(self, program: str, directory: Path, options: Sequence[str], repository: Path, parts: int) -> None:
        super().__init__(program, directory, options)
        self._repository = repository
        self._parts = parts

    def _start_nodes(self) -> None:
        self._directory.mkdir()
        identity: list[str] = []
        for part in range(1, self._parts + 1):
            target = self._directory / f"{self.name}-{part}"
            words = [str(self._repository), str(target), "--part", f"{part}/{self._parts}", *identity]
            identity = ["--cluster-id", run_beach(self.beach, "backup", "restore", *words)["cluster_id"]]
        peer_ports = free_ports(self._parts)
        peers = ",".join(f"{HOST}:{port}" for port in peer_ports)
        for peer_port in peer_ports:
            self._start_beachd("--peer-port", str(peer_port), "--cluster", "join", "--cluster-peers", peers)
