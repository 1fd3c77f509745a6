"""Measures the section valkey, in which BeachDB and Valkey's cluster get the same loads from the same clients."""

import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from statistics import median

from cluster_clients import Writers, run_cluster_load
from harness.load import LoadGenerator, LoadResult
from harness.processes import await_idle
from harness.report import kilo, progress
from harness.sharded_cluster import ShardedBeachDb
from sharding_costs import CONNECTIONS, fill, median_rates
from sharding_options import ShardingOptions
from sharding_report import ShardingReport
from valkey_cluster import ValkeyCluster

System = ShardedBeachDb | ValkeyCluster
CLI_SLOTS = 48  # valkey-cli would take minutes for a quarter of the slots.


def _compare_rates(
    options: ShardingOptions, beachdb: ShardedBeachDb, valkey: ValkeyCluster, report: ShardingReport
) -> None:
    generator = LoadGenerator(options.bench_load)
    to_valkey = partial(run_cluster_load, generator, valkey.cluster_ports()[0])
    loads: dict[str, Callable[..., LoadResult]] = {
        "BeachDB": partial(run_cluster_load, generator, beachdb.cluster_ports()[0]),
        "Valkey, without waiting for the replica": to_valkey,
        "Valkey, with WAITAOF": partial(to_valkey, protocol="resp-waitaof"),
        "Valkey, with WAIT and WAITAOF": partial(to_valkey, protocol="resp-wait-twice"),
    }
    rates = median_rates(options, loads, beachdb.nodes + valkey.nodes)
    for name, rate in rates.items():
        result = f"{kilo(rate)} a second, {rate / rates['BeachDB']:.2f} times BeachDB"
        report.compare(f"writes of {CONNECTIONS} cluster clients", name, result)


def _reshard(system: System, name: str, change: Callable[[], object], report: ShardingReport) -> None:
    await_idle(system.nodes, seconds=10)
    with Writers(system.cluster_ports()) as writers:
        begin = time.monotonic()
        change()
        seconds, pause = time.monotonic() - begin, writers.take_longest_pause()
    result = (
        f"{seconds:.1f} s; longest pause {pause:.2f} s; of {len(writers.acknowledged):,} writes, "
        f"{len(writers.errors):,} got an error, {writers.redirections:,} a redirection, "
        f"and {writers.count_lost():,} are lost"
    )
    report.compare("resharding from three to four", name, result)


def _kill_leader(beachdb: ShardedBeachDb, number: int) -> None:
    shards = beachdb.shards()
    leader = shards[number % len(shards)].leader
    assert leader is not None, "the cluster is balanced"
    leader.kill()
    beachdb.await_leaders()
    leader.start()
    beachdb.await_balanced()


def _fail_over(options: ShardingOptions, system: System, kill: Callable[[int], None], report: ShardingReport) -> None:
    pauses = []
    with Writers(system.cluster_ports()) as writers:
        for number in range(options.failovers):
            kill(number)
            pauses.append(writers.take_longest_pause())
            progress(f"{system.name}, failover {number + 1}: {pauses[-1]:.2f} s")
    result = (
        f"median pause {median(pauses):.2f} s; of {len(writers.acknowledged):,} writes, "
        f"{len(writers.errors):,} got an error, and {writers.count_lost():,} are lost"
    )
    report.compare(f"{options.failovers} failovers", system.name, result)


def compare_with_valkey(options: ShardingOptions, directory: Path, report: ShardingReport) -> None:
    with ShardedBeachDb(options.beachd, directory, options.beachd_options) as beachdb:
        beachdb.shard()
        with ValkeyCluster(options.valkey, directory) as valkey:
            fill(options, beachdb.cluster_ports()[0])
            fill(options, valkey.cluster_ports()[0])
            _compare_rates(options, beachdb, valkey, report)
            _fail_over(options, valkey, valkey.fail_over, report)
            new = valkey.add_primary()
            _reshard(valkey, "Valkey, with MIGRATESLOTS", partial(valkey.move_slots_to, new), report)
            name = f"Valkey, only {CLI_SLOTS} further slots with valkey-cli"
            _reshard(valkey, name, partial(valkey.move_keys_to, new, CLI_SLOTS), report)
        _fail_over(options, beachdb, partial(_kill_leader, beachdb), report)
        _reshard(beachdb, "BeachDB", partial(beachdb.grow_to, 4), report)
