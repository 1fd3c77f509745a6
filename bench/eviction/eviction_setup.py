"""Defines the command line of scripts/bench/bench-eviction, and the servers that it describes."""

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from harness.command_line import CommandLine, built_program, data_folder
from harness.processes import Node
from harness.systems import call, running_server

SECTIONS = {
    "hits": "the hit rates of LRU and LFU, beside Redis with as many keys",
    "peak": "the largest size under unthrottled writers",
    "growth": "the disk space and the memory while fifty times the limit is written",
    "rate": "the rate of SET at the limit, beside a server without eviction",
}
ENVIRONMENT = """environment:
  BEACHDB_BIN_DIR  the folder of beachd and bench_load (bin)
  REDIS            redis-server (the one that `make bench WHAT=eviction` installs into build)
  DIR              the folder for the data (build)"""
VALUE_BYTES = 1024
KEY_OVERHEAD_BYTES = 24  # Each key counts with this size, besides its name and its value.


@dataclass(frozen=True)
class EvictionSetup:
    sections: list[str]
    keys: int
    mb: int
    rounds: int
    ms: int
    seed: int
    beachd_options: list[str]
    beachd: str
    bench_load: str
    redis: str
    directory: str

    @property
    def limit(self) -> int:
        return self.mb * 2**20

    def beachd_command(self, policy: str, limit: int) -> list[str]:
        eviction = ["--maxmemory-policy", policy, "--maxmemory", str(limit), "--maxmemory-databases", "0"]
        return [self.beachd, "--http-port", "off", *eviction, *self.beachd_options]

    @contextmanager
    def serve(self, command: list[str]) -> Iterator[Node]:
        """Runs beachd or redis-server in a new directory, for the duration of a `with` block."""
        with (
            tempfile.TemporaryDirectory(prefix="bench-eviction.", dir=self.directory) as name,
            running_server(command, Path(name).resolve() / "server") as node,
        ):
            yield node


def parse_eviction_setup() -> EvictionSetup:
    parser = CommandLine(
        "scripts/bench/bench-eviction",
        "Measures beachd as a bounded cache. Prints Markdown to stdout, and progress to stderr.",
        ENVIRONMENT,
        SECTIONS,
    )
    parser.add_numbers(
        ("keys", 100_000, "number of distinct keys in the section hits, of which a tenth fit"),
        ("mb", 32, "maxmemory in the other sections, in MiB"),
        ("rounds", 5, "number of rounds of the section rate"),
        ("ms", 5000, "length of one server's load in a round"),
        ("seed", 1, "seed of the random keys"),
    )
    return EvictionSetup(
        **vars(parser.parse()),
        beachd=built_program("beachd"),
        bench_load=built_program("bench_load"),
        redis=os.environ.get("REDIS") or "build/conda/redis-server/bin/redis-server",
        directory=data_folder(),
    )


def info_number(node: Node, field: str) -> int:
    return int((call(node, "INFO") or "").partition(f"\n{field}:")[2].split()[0])


def verdict(*, meets: bool) -> str:
    return "yes" if meets else "**no**"
