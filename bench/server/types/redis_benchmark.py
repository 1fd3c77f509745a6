"""Runs redis-benchmark against one server."""

import csv
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass

from harness.processes import HOST, BenchError, Node
from settings import Settings


@dataclass(frozen=True)
class Timing:
    seconds: float
    p99_us: int


def run(settings: Settings, node: Node, requests: int, options: str, command: Sequence[str]) -> Timing:
    """Sends one command or built-in test `requests` times. Raises an error if a reply is an error."""
    words = [settings.redis_benchmark, *f"-h {HOST} -p {node.port} -n {requests} {options} --csv".split(), *command]
    result = subprocess.run(words, capture_output=True, text=True, check=False, timeout=600)
    lines = list(csv.DictReader(result.stdout.splitlines()))
    if result.returncode != 0 or len(lines) != 1:
        raise BenchError(f"{' '.join(command):.60} failed on {node.directory.name}: {result.stdout} {result.stderr}")
    # redis-benchmark measures whole milliseconds, and reports a rate of 0 or infinity for a shorter run.
    rate = float(lines[0]["rps"])
    return Timing(max(requests / rate, 0.001) if rate > 0 else 0.001, round(float(lines[0]["p99_latency_ms"]) * 1000))
