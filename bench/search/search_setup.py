"""Defines the command line of scripts/bench/bench-search, and the servers and texts that its sections share."""

import os
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from random import Random

from harness.command_line import CommandLine, built_program, data_folder
from harness.processes import Node
from harness.systems import KVROCKS_OPTIONS, running_server

SECTIONS = {
    "documents": "JSON.SET and JSON.GET of 1 KB, beside SET and GET and beside Kvrocks",
    "queries": "tag and range queries, beside Kvrocks",
    "checkpoints": "LangGraph's latest checkpoint among many and among few, and the restart with and without its index",
    "vectors": "the ten nearest vectors beside NumPy, and the latency of GET and SET during these queries",
    "recall": "the recall of HNSW after skewed insertions and replacements, and with filters",
    "peers": "the CPU time and memory of HNSW beside an exact scan, Redis's vector sets and pgvector",
    "millions": "HNSW with ten times as many synthetic vectors",
    "memory": "the peak memory with indexed data of ten times the option memory",
    "churn": "a query for a tag whose documents are constantly replaced",
    "expiry": "a query after many indexed keys have expired together",
}
ENVIRONMENT = """environment (the defaults are what `make bench-search` installs into build):
  BEACHDB_BIN_DIR  the folder of beachd and bench_load (bin)
  KVROCKS          the program kvrocks
  REDIS            the program redis-server
  POSTGRES         the folder of the programs of PostgreSQL with pgvector
  CORPUS           the folder of the texts and embeddings (build/search-corpus)
  DIR              the folder for the data (build)"""


@dataclass(frozen=True)
class SearchSetup:
    sections: list[str]
    rounds: int
    ms: int
    keys: int
    checkpoints: int
    vectors: int
    embeddings: int
    memory: int
    expiring: int
    beachd_options: list[str]
    beachd: str
    bench_load: str
    kvrocks: str
    redis: str
    postgres: str
    corpus: Path
    directory: str

    @cached_property
    def _prose(self) -> str:
        """Returns ASCII text that needs no escaping in JSON, and of which no part looks like an error reply."""
        texts = (self.corpus / "texts.txt").read_text().splitlines()
        Random(1).shuffle(texts)
        return ". ".join(texts).replace("-", " ")

    def text(self, number: int, size: int) -> str:
        """Returns `size` bytes of English that depend only on `number`."""
        start = number * 1_000_003 % (len(self._prose) - size)
        return self._prose[start : start + size]


class Servers(ExitStack):
    """Starts servers that sync each write, and kills them at the end of a `with` block."""

    def __init__(self, setup: SearchSetup, directory: Path) -> None:
        super().__init__()
        self._setup = setup
        self._directory = directory

    def beachdb(self, *options: str) -> Node:
        return self._start(self._setup.beachd, ["--http-port", "off", *options, *self._setup.beachd_options])

    def kvrocks(self) -> Node:
        return self._start(self._setup.kvrocks, KVROCKS_OPTIONS)

    def redis(self) -> Node:
        durable = ["--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0", "--save", ""]
        return self._start(self._setup.redis, durable)

    def _start(self, program: str, options: Sequence[str]) -> Node:
        directory = Path(tempfile.mkdtemp(prefix=f"{Path(program).name}-", dir=self._directory))
        return self.enter_context(running_server([program, *options], directory))


def parse_search_setup() -> SearchSetup:
    parser = CommandLine(
        "scripts/bench/bench-search",
        "Measures JSON documents and search on one beachd. Prints Markdown to stdout, and progress to stderr.",
        ENVIRONMENT,
        SECTIONS,
    )
    parser.add_numbers(
        ("rounds", 3, "number of rounds"),
        ("ms", 1000, "length of one load in a round"),
        ("keys", 20_000, "documents, queries: number of keys"),
        ("checkpoints", 1_000_000, "checkpoints: size of the large database, of which the small one has a hundredth"),
        ("vectors", 100_000, "vectors: number of stored vectors"),
        ("embeddings", 300_000, "recall, peers, millions: number of real embeddings"),
        ("memory", 32, "memory: the option memory in MiB"),
        ("expiring", 1_000_000, "expiry: number of keys that expire together"),
    )
    arguments = parser.parse()
    if min(arguments.keys, arguments.checkpoints, arguments.vectors) < 100:
        parser.error("--keys, --checkpoints and --vectors must be at least 100")
    return SearchSetup(
        **vars(arguments),
        beachd=built_program("beachd"),
        bench_load=built_program("bench_load"),
        kvrocks=os.environ.get("KVROCKS") or "build/conda/kvrocks/bin/kvrocks",
        redis=os.environ.get("REDIS") or "build/conda/redis-server/bin/redis-server",
        postgres=os.environ.get("POSTGRES") or "build/conda/postgres/bin",
        corpus=Path(os.environ.get("CORPUS") or "build/search-corpus"),
        directory=data_folder(),
    )
