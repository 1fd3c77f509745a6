"""Starts the servers of the archive's benchmark and drill, and leads them to the local bucket."""

import os
from collections.abc import Sequence
from pathlib import Path

from local_bucket import LocalBucket
from processes import FREE_PORTS, HOST, Node
from systems import BeachDb, Cluster, call


def use_bucket(bucket: LocalBucket, *, direct: bool) -> None:
    """Makes the programs that start from now on use the bucket's proxy, or with `direct` the store itself."""
    environment = bucket.environment(direct=direct)
    os.environ.clear()
    os.environ.update(environment, no_proxy="*")


class Standalone(Cluster):
    """One beachd. A second instance with the same `directory` serves the same data."""

    name = "standalone"
    protocol = "resp"

    def __init__(self, program: str, directory: Path, options: Sequence[str]) -> None:
        super().__init__(program, directory)
        self._options = options

    @classmethod
    def data_directory(cls, directory: Path) -> Path:
        return directory / f"{cls.name}-1"

    def _start_nodes(self) -> None:
        port = next(FREE_PORTS)
        self._start_node(port, "--dir", ["--bind", HOST, "--port", str(port), "--http-port", "off", *self._options])

    def _find_leader(self) -> Node:
        call(self.nodes[0], "PING")
        return self.nodes[0]


def make_system(system: str, program: str, directory: Path, options: Sequence[str]) -> Cluster:
    """Returns a standalone server or a cluster of three nodes, which runs for the duration of a `with` block."""
    return Standalone(program, directory, options) if system == "standalone" else BeachDb(program, directory, options)
