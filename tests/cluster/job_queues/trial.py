"""Starts the servers and the clients for one scenario on one system, and stops them afterwards."""

import random
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypeVar

from harness.resp import Client
from harness.sharded_cluster import Shard, ShardedBeachDb
from harness.systems import Cluster
from job_counts import Counts, count_jobs
from sentinel_clusters import BeachDbWithSentinel, SentinelCluster, ValkeyWithSentinel
from server_links import ServerLinks
from workload import Workload

C = TypeVar("C", bound=Cluster)


class ShardedWithSentinel(BeachDbWithSentinel, ShardedBeachDb):
    def queue_shard(self) -> Shard:
        """Waits until no shard is changing, and returns the one with the queues."""
        self.await_balanced()
        return next(shard for shard in self.shards() if 0 in shard.whole_databases)


@dataclass
class Trial:
    system: str
    program: str
    beachd_options: Sequence[str]
    queues: Sequence[str]
    rounds: int
    random: random.Random
    directory: Path
    running: ExitStack = field(default_factory=ExitStack)
    counts: Counts = field(default_factory=dict)
    faults: int = 0

    def start(self, cluster: C) -> C:
        self.running.enter_context(cluster)
        return cluster

    def start_cluster(self, links: ServerLinks | None = None) -> SentinelCluster:
        cluster: SentinelCluster
        if self.system == "valkey":
            cluster = ValkeyWithSentinel(self.program, self.directory)
        else:
            cluster = BeachDbWithSentinel(self.program, self.directory, self.beachd_options)
        cluster.links = links
        return self.start(cluster)

    def start_shards(self) -> ShardedWithSentinel:
        """Starts four nodes, so that each shard has a node to move to. Database 0 stays whole."""
        # Each split adds a replica, and a node needs 32 MiB for each one.
        options = ["--memory", "1gb", *self.beachd_options]
        cluster = self.start(ShardedWithSentinel(self.program, self.directory, options).with_http())
        cluster.shard(hashed_database=1)
        cluster.grow_to(4)
        cluster.operate("balance", "off")
        return cluster

    def start_clients(self, cluster: Cluster, servers: Sequence[int | str]) -> Workload:
        with Client(cluster.leader().port) as client:
            client.call("XGROUP", "CREATE", "stream", "group", 0, "MKSTREAM")
        return self.running.enter_context(Workload(self.queues, self.directory, servers, cluster.nodes))

    def finish(self, cluster: Cluster, workload: Workload) -> None:
        """Waits for the remaining jobs, and sets `counts` and `faults`."""
        workload.finish()
        with Client(cluster.leader().port) as client:
            self.counts = count_jobs(workload, client)
        self.faults = workload.faults
