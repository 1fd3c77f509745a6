"""Injects the faults of each scenario. A sleep in this file is the duration of a fault."""

import json
import re
import shutil
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from harness.processes import BenchError, Node
from harness.report import progress
from harness.resp import Client, ReplyError, expect
from harness.systems import NODES, BeachDb, Standalone, call
from inspection import inspector
from job_counts import TWICE, total_of
from namespaces import run_tool
from sentinel_clusters import ValkeyWithSentinel
from server_links import ServerLinks
from trial import Trial

PARTITION_SECONDS = 4  # A node of BeachDB fails its requests after three seconds without a leader.
LAG_SECONDS = 0.05
OUTAGE_SECONDS = 60
DISK_MB = 1024
LOW_SPACE_MB = 96  # With the default options, a cluster refuses writes below this much free space.
MARGIN_MB = 16
DISK_BACKLOG = 300
FILLER_BYTES = 256 << 10
MOST_SPLITS = 10  # The first shards have 4,096 slots, and each split halves them.


def failovers(trial: Trial) -> None:
    links = trial.running.enter_context(ServerLinks())
    cluster = trial.start_cluster(links)
    workload = trial.start_clients(cluster, cluster.sentinel_ports)

    def partition(leader: Node) -> None:
        links.cut(leader)
        time.sleep(PARTITION_SECONDS)
        leader.kill()

    def lag(leader: Node) -> None:
        links.delay(leader, LAG_SECONDS)
        time.sleep(trial.random.uniform(0.5, 1))
        links.cut(leader)
        leader.kill()

    faults: list[tuple[str, Callable[[Node], None]]]
    faults = [("kill", Node.kill), ("graceful stop", Node.stop), ("partition", partition), ("lagging link", lag)]
    for _ in range(trial.rounds):
        for name, strike in trial.random.sample(faults, len(faults)):
            with workload.fault(name):
                leader = cluster.leader()
                strike(leader)
                links.heal()
                cluster.replace(leader)
    trial.finish(cluster, workload)
    if isinstance(cluster, ValkeyWithSentinel):
        # A further failover, as on an overloaded machine, would make the comparison unfair.
        expect("the number of Valkey's failovers", cluster.promotions(), workload.faults)


def resharding(trial: Trial) -> None:
    cluster = trial.start_shards()
    workload = trial.start_clients(cluster, cluster.sentinel_ports)
    for number in range(trial.rounds):
        if number < MOST_SPLITS:
            with workload.fault("split"):
                cluster.operate("split", cluster.queue_shard().number)
        with workload.fault("move"):
            shard = cluster.queue_shard()
            assert shard.leader is not None, "the cluster is balanced"
            cluster.operate("move", shard.number, shard.leader.address, cluster.outsider(shard).address)
        with workload.fault("kill of the shard's leader"):
            leader = cluster.queue_shard().leader
            assert leader is not None, "the cluster is balanced"
            leader.kill()
            cluster.await_leaders()
            leader.start()
            cluster.await_balanced()
        with workload.fault("kill of the clients' node"):
            cluster.fail_over()
    trial.finish(cluster, workload)


def _expect_no_second_run(trial: Trial, queues: Sequence[str]) -> None:
    for name in queues:
        expect(f"the number of jobs of {name} that ran twice", total_of(trial.counts, name, TWICE), 0)


def _returned_receipts(node: Node) -> int:
    """Returns the number of receipts that the node has returned since its start."""
    if match := re.search(r"^receipts_returned:(\d+)", call(node, "INFO") or "", re.MULTILINE):
        return int(match[1])
    raise BenchError("INFO has no field receipts_returned")


def rolling_restart(trial: Trial) -> None:
    cluster = trial.start_cluster()
    workload = trial.start_clients(cluster, cluster.sentinel_ports)
    returned = 0
    for _ in range(trial.rounds):
        for node in trial.random.sample(cluster.nodes, NODES):
            with workload.fault("restart"):
                returned += _returned_receipts(node)
                node.stop()
                node.start()
                cluster.leader()
    trial.finish(cluster, workload)
    returned += sum(_returned_receipts(node) for node in cluster.nodes)
    expect("the number of returned receipts", returned, 0)
    _expect_no_second_run(trial, ["celery-defaults"])


def redeployment(trial: Trial) -> None:
    cluster = trial.start_cluster()
    workload = trial.start_clients(cluster, cluster.sentinel_ports)
    for _ in range(trial.rounds):
        with workload.fault("redeployment"):
            workload.redeploy()
    trial.finish(cluster, workload)
    _expect_no_second_run(trial, ["celery-defaults", "rq", "rq-one-queue"])
    # RQ drops a job if SIGTERM arrives just after its pop, so that receipt must return.
    logs = "".join(node.directory.with_suffix(".log").read_text() for node in cluster.nodes)
    expect("the queues to which jobs returned", re.findall(r"unconfirmed receipts? to '(?!rq:)(.*)'", logs), [])


def _take_down(nodes: list[Node]) -> None:
    for node in nodes:
        node.kill()
    time.sleep(OUTAGE_SECONDS)
    for node in nodes:
        node.start()


def no_quorum(trial: Trial) -> None:
    cluster = trial.start_cluster()
    workload = trial.start_clients(cluster, cluster.sentinel_ports)
    with workload.fault("no quorum"):
        _take_down(cluster.majority())
        cluster.leader()
    trial.finish(cluster, workload)


def no_shard_leader(trial: Trial) -> None:
    cluster = trial.start_shards()
    shard = cluster.queue_shard()
    workload = trial.start_clients(cluster, [f"{cluster.outsider(shard).port}/0"])
    with workload.fault("no leader"):
        _take_down(trial.random.sample(shard.voters, 2))
        cluster.await_healthy()
    trial.finish(cluster, workload)


def _drain_disk(trial: Trial, queue: str, filler: Callable[[str], str], free_mb: int) -> None:
    """Shrinks the disks to `free_mb` of free space, and keeps them filled until `queue` has drained.

    The server must soon refuse the elements that `filler` makes of random text, because the backlog shrinks meanwhile.
    """
    if queue not in trial.queues:
        raise BenchError(f"this scenario needs the queue {queue}")
    kind, nodes = (Standalone, 1) if trial.system == "standalone" else (BeachDb, NODES)
    disks = [str(trial.directory / f"{kind.name}-{number + 1}") for number in range(nodes)]
    for disk in disks:
        run_tool("mount", "--mkdir", "-t", "tmpfs", "-o", f"size={DISK_MB}m,mode=700", "tmpfs", disk)
        trial.running.callback(run_tool, "umount", disk)
    cluster = trial.start(kind(trial.program, trial.directory, trial.beachd_options))
    port = cluster.leader().port
    workload = trial.start_clients(cluster, [f"{port}/0"])

    def fill() -> None:
        with Client(port) as client:
            try:
                while True:
                    client.call("LPUSH", "filler", filler(trial.random.randbytes(FILLER_BYTES).hex()))
            except ReplyError as error:
                if "no space" not in error.text:
                    raise

    with workload.fault("no space"):
        workload.grow_backlog(queue, DISK_BACKLOG)
        for disk in disks:
            run_tool("mount", "-o", f"remount,size={shutil.disk_usage(disk).used + (free_mb << 20)}", disk)
        fill()
        drained = workload.await_drained(queue, meanwhile=fill)
        progress(f"    {queue} has drained {drained} jobs")
        if drained < DISK_BACKLOG // 3:
            raise BenchError(f"only {drained} jobs were left when the disk became full, which proves too little")
        for disk in disks:
            run_tool("mount", "-o", f"remount,size={DISK_MB}m", disk)
    trial.finish(cluster, workload)


def full_disk(trial: Trial) -> None:
    _drain_disk(trial, "sidekiq", str, MARGIN_MB + (0 if trial.system == "standalone" else LOW_SPACE_MB))


def nearly_full_disk(trial: Trial) -> None:
    # The server refuses new jobs before other writes. No worker takes these.
    _drain_disk(
        trial, "celery", lambda text: json.dumps({"class": "Fill", "args": [text]}), MARGIN_MB + 2 * LOW_SPACE_MB
    )


@dataclass(frozen=True)
class Scenario:
    run: Callable[[Trial], None]
    systems: tuple[str, ...] = ("beachdb",)


SCENARIOS = {
    "failovers": Scenario(failovers, ("beachdb", "valkey")),
    "resharding": Scenario(resharding),
    "rolling-restart": Scenario(rolling_restart),
    "redeployment": Scenario(redeployment),
    "no-quorum": Scenario(no_quorum, ("beachdb", "valkey")),
    "no-shard-leader": Scenario(no_shard_leader),
    "full-disk": Scenario(full_disk, ("beachdb", "standalone")),
    "nearly-full-disk": Scenario(nearly_full_disk, ("beachdb", "standalone")),
    "inspector": Scenario(inspector, ("beachdb", "standalone")),
}
