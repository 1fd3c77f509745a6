"""Defines the command line of scripts/bench/bench-cluster."""

import os
from dataclasses import dataclass

from harness.command_line import CommandLine, built_program, data_folder

SECTIONS = {
    "rates": "durable puts and linearizable gets with 1, 64 and 256 clients, compared with etcd",
    "valkey": "durable puts with 64 clients, compared with Valkey",
    "follower": "BeachDB's rates through a follower",
    "latency": "p99 of puts and gets at half of etcd's highest rate",
    "failover": "the time from kill -9 of the leader until a write succeeds",
    "restart": "the time from the restart of a killed node until it answers a linearizable get",
    "fetch": "the write rate while a new node fetches a snapshot",
}

ENVIRONMENT = """environment:
  BEACHDB_BIN_DIR  the folder of beachd and bench_load (bin)
  ETCD, VALKEY     the peers' programs (those that `make bench-cluster` installs into build)
  DIR              the folder for the data, which needs about 20 GB for the fetch (build)
  ROUNDS, MS       the defaults of --rounds and --ms"""


@dataclass(frozen=True)
class Options:
    sections: list[str]
    rounds: int
    ms: int
    keys: int
    failovers: int
    restart_keys: int
    fetch_mb: int
    fetch_timeout: int
    beachd_options: list[str]
    beachd: str
    bench_load: str
    etcd: str
    valkey: str
    directory: str


def parse_options() -> Options:
    parser = CommandLine(
        "scripts/bench/bench-cluster",
        "Measures three nodes on loopback. Prints Markdown to stdout, and progress to stderr.",
        ENVIRONMENT,
        SECTIONS,
    )
    parser.add_numbers(
        ("rounds", os.environ.get("ROUNDS", "3"), "number of rounds, and of restarts"),
        ("ms", os.environ.get("MS", "2000"), "length of one system's load in a round"),
        ("keys", "100000", "number of keys that the clients put and get"),
        ("failovers", "20", "number of times that the leader is killed"),
        ("restart-keys", "1000000", "number of keys of the node that restarts"),
        ("fetch-mb", "2000", "megabytes that the new node fetches"),
        ("fetch-timeout", "180", "seconds after which the fetch counts as failed"),
    )
    arguments = parser.parse()
    return Options(
        **vars(arguments),
        beachd=built_program("beachd"),
        bench_load=built_program("bench_load"),
        etcd=os.environ.get("ETCD") or "build/etcd/etcd",
        valkey=os.environ.get("VALKEY") or "build/conda/valkey-server/bin/valkey-server",
        directory=data_folder(),
    )
