"""Measures how many jobs BullMQ adds and processes per second, beside Redis."""

import os
import subprocess
from contextlib import ExitStack
from pathlib import Path

import servers
from harness.processes import END_WITH_PARENT, BenchError, Node, await_idle
from harness.report import Rounds, Table, Target, progress, rounds_header, target_row, target_table
from settings import Settings


def _run(settings: Settings, node: Node) -> float:
    """Returns the seconds from the first added job to the last completed job."""
    command = [*END_WITH_PARENT, "node", str(Path(__file__).with_suffix(".cjs")), str(node.port), str(settings.jobs)]
    environment = {**os.environ, "NODE_PATH": os.path.abspath(settings.bullmq_modules)}
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False, timeout=600)
    if result.returncode != 0:
        raise BenchError(f"BullMQ failed on {node.directory.name}: {result.stderr}")
    return float(result.stdout.splitlines()[-1])


def bullmq(settings: Settings, directory: Path) -> list[Table]:
    with ExitStack() as stack:
        nodes = {"BeachDB": stack.enter_context(servers.beachdb(settings, directory / "BeachDB"))}
        if not settings.no_peers:
            nodes["Redis"] = stack.enter_context(servers.redis(settings, directory / "Redis"))
        results = {name: Rounds() for name in nodes}
        for _ in range(settings.rounds):
            for name, node in nodes.items():
                cpu_before = node.cpu_seconds()
                seconds = _run(settings, node)
                await_idle([node], 2)
                results[name].add(settings.jobs, seconds, node.cpu_seconds() - cpu_before)
                progress(f"BullMQ on {name}: {settings.jobs / seconds:.0f} jobs per second")
    costs = Table(["load", *rounds_header(list(nodes))])
    costs.rows.append([f"{settings.jobs:,} jobs", *(cell for rounds in results.values() for cell in rounds.cells())])
    targets = target_table()
    if not settings.no_peers:
        ratio = results["BeachDB"].rate() / results["Redis"].rate()
        targets.rows.append(target_row("jobs per second, times Redis", ratio, Target(0.8, 1.3)))
    return [targets, costs]
