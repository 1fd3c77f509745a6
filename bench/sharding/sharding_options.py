"""Defines the command line of scripts/bench/bench-sharding."""

import os
from dataclasses import dataclass

from harness.command_line import CommandLine, built_program, data_folder

SECTIONS = {
    "scaling": "the bytes and the CPU time of the busiest of six nodes, compared with three",
    "pauses": "the longest pause of a client in a move, in a split and in a backup",
    "failover": "the time from kill -9 of a shard's leader until a node without a replica completes a write",
    "large-key": "the errors and the longest pause of clients while a shard with one large key moves",
    "throughput": "the write rate of four shards on three nodes, compared with a cluster without sharding",
    "commands": "the same for six loads of redis-benchmark, and the share of each thread",
    "idle": "the CPU time and the threads of an idle node with 64 replicas, and the failover of a sleeping shard",
    "valkey": "throughput, a resharding and failovers, compared with Valkey's cluster",
}

ENVIRONMENT = """environment:
  BEACHDB_BIN_DIR  the folder of beachd, beach and bench_load (bin)
  VALKEY           valkey-server 9, with valkey-cli in its folder (the one that `make bench WHAT=sharding` installs)
  REDIS_BENCHMARK  redis-benchmark (the one that `make bench WHAT=sharding` installs)
  DIR              the folder for the data, which needs about 15 GB for the large key (build)
  ROUNDS, MS       the defaults of --rounds and --ms"""


@dataclass(frozen=True)
class ShardingOptions:
    sections: list[str]
    rounds: int
    ms: int
    keys: int
    failovers: int
    large_key_mb: int
    beachd_options: list[str]
    beachd: str
    bench_load: str
    valkey: str
    redis_benchmark: str
    directory: str


def parse_sharding_options() -> ShardingOptions:
    parser = CommandLine(
        "scripts/bench/bench-sharding",
        "Measures sharded clusters on loopback. Prints Markdown to stdout, and progress to stderr.",
        ENVIRONMENT,
        SECTIONS,
    )
    parser.add_numbers(
        ("rounds", os.environ.get("ROUNDS", "3"), "number of rounds of each load, and of moves, splits and backups"),
        ("ms", os.environ.get("MS", "3000"), "length of one load"),
        ("keys", "1000000", "number of keys that a cluster holds"),
        ("failovers", "10", "number of times that a leader is killed"),
        ("large-key-mb", "1000", "megabytes of the large key"),
    )
    return ShardingOptions(
        **vars(parser.parse()),
        beachd=built_program("beachd"),
        bench_load=built_program("bench_load"),
        valkey=os.environ.get("VALKEY") or "build/conda/valkey-server/bin/valkey-server",
        redis_benchmark=os.environ.get("REDIS_BENCHMARK") or "build/conda/clients/bin/redis-benchmark",
        directory=data_folder(),
    )
