"""Measures the sections pauses, failover and large-key. Each uses four nodes, so every shard is missing from one."""

import random
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster_clients import Writers, key_in
from harness.processes import Node, await_idle
from harness.report import Target, progress
from harness.resp import Client, encode, expect
from harness.sharded_cluster import Shard, ShardedBeachDb
from sharding_costs import fill
from sharding_options import ShardingOptions
from sharding_report import ShardingReport

PAUSE_TARGETS = {"move": Target(1, 0.1, " s"), "split": Target(1, 0.3, " s"), "backup": Target(1, 0.3, " s")}
FAILOVER_TARGET = Target(1, 0.5, " s")
FIELD_BYTES = 100_000


@contextmanager
def _four_nodes(options: ShardingOptions, directory: Path) -> Iterator[ShardedBeachDb]:
    with ShardedBeachDb(options.beachd, directory, options.beachd_options) as cluster:
        cluster.shard()
        cluster.grow_to(4)
        cluster.operate("balance", "off")
        yield cluster


def _leader_of(shard: Shard) -> Node:
    assert shard.leader is not None, "the cluster is balanced"
    return shard.leader


def _move_leader(cluster: ShardedBeachDb, shard: Shard) -> None:
    """Moves the replica that leads the shard, which is the move that clients notice most."""
    cluster.operate("move", shard.number, _leader_of(shard).address, cluster.outsider(shard).address)


def _longest_pause(cluster: ShardedBeachDb, node: Node, change: Callable[[], object]) -> float:
    """Returns the longest write of plain clients of the node, until the cluster has finished the change."""
    await_idle(cluster.nodes, seconds=5)
    with Writers([node.port]) as writers:
        change()
        cluster.await_balanced()
        seconds = writers.take_longest_pause()
    writers.check_no_error()
    expect("the number of lost writes", writers.count_lost(), 0)
    return seconds


def measure_pauses(options: ShardingOptions, directory: Path, report: ShardingReport) -> None:
    with _four_nodes(options, directory) as cluster:
        fill(options, cluster.cluster_ports()[0])
        changes: dict[str, Callable[[], object]] = {
            "move": lambda: _move_leader(cluster, cluster.shards()[0]),
            "backup": lambda: cluster.back_up(directory / "backups"),
            "split": lambda: cluster.operate("split", min(shard.number for shard in cluster.shards())),
        }
        for name, change in changes.items():
            nodes = [cluster.nodes[number % len(cluster.nodes)] for number in range(options.rounds)]
            seconds = [_longest_pause(cluster, node, change) for node in nodes]
            report.add_median(f"longest pause of a client in a {name}", seconds, PAUSE_TARGETS[name])


def measure_failover(options: ShardingOptions, directory: Path, report: ShardingReport) -> None:
    seconds = []
    with _four_nodes(options, directory) as cluster:
        for number in range(options.failovers):
            shards = cluster.shards()
            shard = shards[number % len(shards)]
            leader, key = _leader_of(shard), key_in(shard.slots)
            with Client(cluster.outsider(shard).port) as client:
                # This write also resets the election timers, so the followers wait for a whole timeout, as under load.
                count = client.call("INCR", key)
                begin = time.monotonic()
                leader.kill()
                expect("the counter after a failover", client.call("INCR", key), count + 1)
                seconds.append(time.monotonic() - begin)
            progress(f"failover: {seconds[-1]:.3f} s")
            leader.start()
            cluster.await_balanced()
    report.add_median("failover of a shard, seen through a node without a replica", seconds, FAILOVER_TARGET)


def _field_value(number: int) -> bytes:
    return random.Random(number).randbytes(FIELD_BYTES)


def measure_large_key(options: ShardingOptions, directory: Path, report: ShardingReport) -> None:
    fields = options.large_key_mb * 1_000_000 // FIELD_BYTES
    with _four_nodes(options, directory) as cluster:
        shard = cluster.shards()[0]
        key, target = key_in(shard.slots), cluster.outsider(shard)
        progress(f"large-key: writing a hash of {options.large_key_mb} MB")
        with Client(_leader_of(shard).port) as client:
            client.load(encode("HSET", key, number, _field_value(number)) for number in range(fields))
        await_idle(cluster.nodes, seconds=60)
        cluster.await_balanced()
        begin = time.monotonic()
        pause = _longest_pause(cluster, target, lambda: _move_leader(cluster, cluster.shards()[0]))
        seconds = time.monotonic() - begin
        with Client(target.port) as client:
            client.call("READONLY")  # The new replica answers by itself.
            expect("the length of the large key", client.call("HLEN", key), fields)
            for number in range(fields):
                expect(f"field {number} of the large key", client.call("HGET", key, number), _field_value(number))
    name = f"longest pause of a client while a key of {options.large_key_mb / 1000:g} GB moves"
    report.add(name, pause, PAUSE_TARGETS["move"], f"no error in {seconds:.0f} s")
