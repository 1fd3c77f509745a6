"""Defines the command line of scripts/bench/bench-types."""

import os
from dataclasses import dataclass

from harness.command_line import CommandLine, built_program, data_folder

SECTIONS = {
    "rates": "the rows of redis-benchmark with pipelines of 16, beside Redis and Kvrocks",
    "everyday": "the rate, CPU time, latency and syncs of common commands, beside Redis and Valkey",
    "restart": "the memory with much data, and the time until the server serves again after kill -9, beside Redis",
    "bullmq": "BullMQ's jobs per second, beside Redis",
    "scale": "the time of commands on a large collection, relative to a small one",
    "queues": "the rate, memory and disk space of a list, a sorted set and a stream that are used as queues",
    "receipts": "the rate of BRPOP and the memory by default, relative to a server with job-queues off",
    "cold": "the memory and the write latency with collections of ten times the memory budget",
}

ENVIRONMENT = """environment (the defaults are the programs that `make bench-types` installs into build):
  BEACHDB_BIN_DIR   the folder of beachd and bench_load (bin)
  REDIS, VALKEY, KVROCKS
                    the peers' programs
  REDIS_BENCHMARK   the program redis-benchmark
  BULLMQ_MODULES    a node_modules folder with bullmq and ioredis
  CC                the C compiler for the library that counts the peers' syncs (cc)
  DIR               the folder for the data (build)"""


@dataclass(frozen=True)
class Settings:
    sections: list[str]
    rounds: int
    requests: int
    ms: int
    only: list[str]
    no_peers: bool
    before: str | None
    members: int
    keys: int
    jobs: int
    small: int
    large: int
    seconds: int
    interval: int
    rate: int | None
    memory: int
    cold_ms: int
    beachd_options: list[str]
    beachd: str
    bench_load: str
    redis: str
    valkey: str
    kvrocks: str
    redis_benchmark: str
    bullmq_modules: str
    compiler: str
    directory: str


def parse_settings(rows: list[str]) -> Settings:
    """Returns the settings. `rows` holds the names that --only accepts."""
    parser = CommandLine(
        "scripts/bench/bench-types",
        "Measures the collections of one beachd. Prints Markdown to stdout, and progress to stderr.",
        ENVIRONMENT,
        SECTIONS,
    )
    parser.add_numbers(
        ("rounds", 3, "number of rounds"),
        ("requests", 100_000, "rates, receipts: requests of one row in a round"),
        ("ms", 800, "everyday: length of a round; rates: a system gets fewer requests if they would take longer"),
        ("members", 400_000, "everyday: elements of each collection"),
        ("keys", 2_500_000, "restart: keys, each with a value of 1,000 bytes"),
        ("jobs", 10_000, "bullmq: jobs in a round"),
        ("small", 100_000, "scale: elements of the small collections"),
        ("large", 10_000_000, "scale: elements of the large collections"),
        ("seconds", 600, "queues: length of the run"),
        ("interval", 30, "queues: seconds for each row of the table"),
        ("rate", None, "queues: highest number of elements per second for each queue"),
        ("memory", 32, "cold, and GET-UNCACHED of everyday: the memory budget in MiB"),
        ("cold-ms", 3000, "cold: length of one load in a round"),
    )
    parser.add_argument(
        "--only",
        type=lambda text: text.upper().split(","),
        default=rows,
        metavar="ROW,...",
        help="rates, everyday: rows (all)",
    )
    parser.add_argument("--before", metavar="PROGRAM", help="everyday, restart: another beachd to measure as well")
    parser.add_argument("--no-peers", action="store_true", help="measure beachd alone")
    arguments = parser.parse()
    parser.check_names("row", arguments.only, rows)
    if min(arguments.small, arguments.large) < 64 * arguments.rounds:
        parser.error("--small and --large must be at least 64 times --rounds, because each round pops elements")
    if arguments.members < 10_000:
        parser.error("--members must be at least 10000, so that pops always find an element")
    return Settings(
        **vars(arguments),
        beachd=built_program("beachd"),
        bench_load=built_program("bench_load"),
        redis=os.environ.get("REDIS") or "build/conda/redis-server/bin/redis-server",
        valkey=os.environ.get("VALKEY") or "build/conda/valkey-server/bin/valkey-server",
        kvrocks=os.environ.get("KVROCKS") or "build/conda/kvrocks/bin/kvrocks",
        redis_benchmark=os.environ.get("REDIS_BENCHMARK") or "build/conda/redis-server/bin/redis-benchmark",
        bullmq_modules=os.environ.get("BULLMQ_MODULES") or "build/job-queues/node_modules",
        compiler=os.environ.get("CC") or "cc",
        directory=data_folder(),
    )
