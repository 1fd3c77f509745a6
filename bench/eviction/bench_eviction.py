"""Runs the selected sections of the benchmark of eviction, and prints their tables. See bench/README.md."""

import sys

from eviction_hits import measure_hits
from eviction_setup import parse_eviction_setup
from eviction_writes import measure_growth, measure_peak, measure_rate
from harness.command_line import prepare_run
from harness.machine import describe_commit, describe_machine, first_line
from harness.processes import BenchError

MEASUREMENTS = {"hits": measure_hits, "peak": measure_peak, "growth": measure_growth, "rate": measure_rate}


def main() -> int:
    setup = parse_eviction_setup()
    servers = [setup.beachd, setup.redis] if "hits" in setup.sections else [setup.beachd]
    clients = [setup.bench_load] if "rate" in setup.sections else []
    prepare_run("bench-eviction", "bench-eviction", servers + clients, [setup.directory])
    print(
        f"- Versions: {'; '.join(first_line(server, '--version') for server in servers)}. {describe_commit()}\n"
        f"- Machine: {describe_machine(setup.directory)}\n"
        f"- Settings: {setup.keys} keys, a limit of {setup.mb} MiB, {setup.rounds} rounds of {setup.ms} ms, "
        f"seed {setup.seed}. Further options of beachd: {' '.join(setup.beachd_options) or 'none'}."
    )
    has_failed = False
    for section in setup.sections:
        try:
            print(f"\n{MEASUREMENTS[section](setup).markdown()}", flush=True)
        except BenchError as error:
            print(f"\n**Failed: {section}:** {error}", flush=True)
            has_failed = True
    return 1 if has_failed else 0


if __name__ == "__main__":
    sys.exit(main())
