"""Runs the selected sections of the benchmark of documents and search, and prints their tables. See bench/README.md."""

import os
import sys
import tempfile
from pathlib import Path

from harness.command_line import prepare_run
from harness.machine import describe_commit, describe_machine, first_line
from harness.processes import BenchError
from search_cells import measure_millions, measure_peers, measure_recall
from search_checkpoints import measure_checkpoints
from search_rates import measure_documents, measure_queries
from search_setup import Servers, parse_search_setup
from search_stress import measure_churn, measure_expiry, measure_memory
from search_vectors import measure_vectors

MEASUREMENTS = {
    "documents": measure_documents,
    "queries": measure_queries,
    "checkpoints": measure_checkpoints,
    "vectors": measure_vectors,
    "recall": measure_recall,
    "peers": measure_peers,
    "millions": measure_millions,
    "memory": measure_memory,
    "churn": measure_churn,
    "expiry": measure_expiry,
}


def main() -> int:
    setup = parse_search_setup()
    programs = [setup.beachd, *([setup.kvrocks] if {"documents", "queries"} & set(setup.sections) else [])]
    programs += [setup.redis, f"{setup.postgres}/postgres"] if "peers" in setup.sections else []
    clients = [setup.bench_load] if "vectors" in setup.sections else []
    prepare_run("bench-search", "bench-search", programs + clients, [setup.directory, str(setup.corpus)])
    print(
        f"- Versions: {'; '.join(first_line(program, '--version') for program in programs)}. {describe_commit()}\n"
        f"- Machine: {describe_machine(setup.directory)}\n- Arguments: {' '.join(sys.argv[1:]) or 'none'}."
    )
    has_failed = False
    for section in setup.sections:
        with (
            tempfile.TemporaryDirectory(prefix="bench-search.", dir=setup.directory) as directory,
            Servers(setup, Path(directory).resolve()) as servers,
        ):
            try:
                parts = [table.markdown() for table in MEASUREMENTS[section](setup, servers)]
            except (BenchError, OSError) as error:
                parts, has_failed = [f"**Failed:** {error}"], True
        print(f"\n## {section}", *parts, sep="\n\n", flush=True)
        os.sync()  # The next section must not pay for writing back this section's files.
    return 1 if has_failed else 0


if __name__ == "__main__":
    sys.exit(main())
