"""Defines the command line of scripts/bench/bench-archive."""

from dataclasses import dataclass

from harness.command_line import CommandLine, built_program, data_folder

SECTIONS = {
    "throughput": "durable writes per second with the archive, relative to the rate without it",
    "requests": "the requests per hour of an idle and of a busy server",
    "restore": "the rate of a restore beside a plain download, and the peak memory at two sizes",
}
SYSTEMS = ["standalone", "cluster"]
ENVIRONMENT = """environment:
  BEACHDB_BIN_DIR  the folder of beachd, beach and bench_load (bin)
  WEED             the program of SeaweedFS (the one that `make bench WHAT=archive` installs into build)
  DIR              the folder for the data, with space for several copies of the larger database (build)"""


@dataclass(frozen=True)
class ArchiveOptions:
    sections: list[str]
    systems: list[str]
    store: str
    rounds: int
    ms: int
    request_seconds: int
    rate: int
    mb: int
    scale: int
    restores: int
    beachd_options: list[str]
    beachd: str
    beach: str
    bench_load: str
    directory: str


def parse_archive_options() -> ArchiveOptions:
    parser = CommandLine(
        "scripts/bench/bench-archive",
        "Measures the cost of the archive. Prints Markdown to stdout, and progress to stderr.",
        ENVIRONMENT,
        SECTIONS,
    )
    parser.add_argument(
        "--systems", nargs="+", choices=SYSTEMS, default=SYSTEMS, help="for throughput and requests (all)"
    )
    parser.add_argument(
        "--store",
        choices=["seaweedfs", "directory"],
        default="seaweedfs",
        help="for throughput; a directory leaves out the CPU time of the store (seaweedfs)",
    )
    parser.add_numbers(
        ("rounds", 5, "number of rounds of each load"),
        ("ms", 10_000, "length of one system's load in a round"),
        ("request-seconds", 120, "time for which the requests of each state are counted"),
        ("rate", 1000, "writes per second of the busy server whose requests are counted"),
        ("mb", 200, "megabytes of the smaller database that is restored"),
        ("scale", 10, "size of the larger database, as a multiple of the smaller one"),
        ("restores", 3, "number of restores and of plain downloads of each archive"),
    )
    arguments = parser.parse()
    return ArchiveOptions(
        **vars(arguments),
        beachd=built_program("beachd"),
        beach=built_program("beach"),
        bench_load=built_program("bench_load"),
        directory=data_folder(),
    )
