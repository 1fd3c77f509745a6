"""Defines the command line of scripts/bench/bench-types."""

import os
from dataclasses import dataclass

from command_line import CommandLine, built_program, data_folder

SECTIONS = {
    "rates": "the rows of redis-benchmark with pipelines of 16, beside Redis and Kvrocks",
    "bullmq": "BullMQ's jobs per second, beside Redis",
    "scale": "the time of commands on a large collection, relative to a small one",
    "queues": "the rate, memory and disk space of a list, a sorted set and a stream that are used as queues",
    "receipts": "the rate of BRPOP and the memory with job-queues, relative to a server without it",
    "cold": "the memory and the write latency with collections of ten times the memory budget",
}

ENVIRONMENT = """environment (the defaults are the programs that `make bench-types` installs into build):
  BEACHDB_BIN_DIR   the folder of beachd (bin)
  REDIS, KVROCKS    the peers' programs
  REDIS_BENCHMARK   the program redis-benchmark
  BULLMQ_MODULES    a node_modules folder with bullmq and ioredis
  DIR               the folder for the data (build)"""


@dataclass(frozen=True)
class Settings:
    sections: list[str]
    rounds: int
    requests: int
    ms: int
    only: list[str]
    no_peers: bool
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
    redis: str
    kvrocks: str
    redis_benchmark: str
    bullmq_modules: str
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
        ("ms", 800, "rates: a system gets fewer requests if they would take longer than this"),
        ("jobs", 10_000, "bullmq: jobs in a round"),
        ("small", 100_000, "scale: elements of the small collections"),
        ("large", 10_000_000, "scale: elements of the large collections"),
        ("seconds", 600, "queues: length of the run"),
        ("interval", 30, "queues: seconds for each row of the table"),
        ("rate", None, "queues: highest number of elements per second for each queue"),
        ("memory", 32, "cold: the memory budget in MiB"),
        ("cold-ms", 3000, "cold: length of one load in a round"),
    )
    parser.add_argument(
        "--only", type=lambda text: text.upper().split(","), default=rows, metavar="ROW,...", help="rates: rows (all)"
    )
    parser.add_argument("--no-peers", action="store_true", help="measure beachd alone")
    arguments = parser.parse()
    parser.check_names("row", arguments.only, rows)
    if min(arguments.small, arguments.large) < 64 * arguments.rounds:
        parser.error("--small and --large must be at least 64 times --rounds, because each round pops elements")
    return Settings(
        **vars(arguments),
        beachd=built_program("beachd"),
        redis=os.environ.get("REDIS") or "build/conda/redis-server/bin/redis-server",
        kvrocks=os.environ.get("KVROCKS") or "build/conda/kvrocks/bin/kvrocks",
        redis_benchmark=os.environ.get("REDIS_BENCHMARK") or "build/conda/redis-server/bin/redis-benchmark",
        bullmq_modules=os.environ.get("BULLMQ_MODULES") or "build/job-queues/node_modules",
        directory=data_folder(),
    )
