"""Collects the results of benchmarks and drills, and formats them as Markdown."""

import sys
from collections.abc import Sequence
from dataclasses import dataclass, field
from statistics import median


def progress(message: str) -> None:
    print(message, file=sys.stderr, flush=True)


def kilo(number: float) -> str:
    return f"{number / 1000:.{2 if number < 1000 else 1 if number < 100_000 else 0}f}k"


@dataclass(frozen=True)
class Target:
    """The required value and the goal of a measurement. Lower is better if the goal is below the required value."""

    required: float
    goal: float
    unit: str = ""

    def verdict(self, measured: float) -> str:
        sign = 1 if self.goal > self.required else -1
        if sign * measured >= sign * self.goal:
            return "goal"
        return "required" if sign * measured >= sign * self.required else "**neither**"


@dataclass
class Table:
    header: Sequence[str]
    rows: list[Sequence[str]] = field(default_factory=list)

    def markdown(self) -> str:
        lines = [self.header, ["---", *["---:"] * (len(self.header) - 1)], *self.rows]
        return "\n".join(f"| {' | '.join(line)} |" for line in lines)


class Report:
    def __init__(self) -> None:
        self._targets = Table(["measurement", "measured", "required", "goal", "meets", "details"])
        self.costs = Table(["load", "system", "per second", "p99, us", "servers' CPU, us", "client's CPU, us"])

    def add(self, name: str, measured: float, target: Target, details: str) -> None:
        values = [f"{measured:.2f}", f"{target.required:g}", f"{target.goal:g}"]
        self._targets.rows.append([name, *(v + target.unit for v in values), target.verdict(measured), details])

    def markdown(self) -> str:
        parts = [self._targets.markdown()] if self._targets.rows else []
        if self.costs.rows:
            parts += ["CPU times are per request. The servers' time is the sum of all three.", self.costs.markdown()]
        return "\n\n".join(parts)


@dataclass
class Rounds:
    """The rate and the server's CPU time per operation, for each round of one system."""

    rates: list[float] = field(default_factory=list)
    cpu_us: list[float] = field(default_factory=list)

    def add(self, operations: int, seconds: float, cpu_seconds: float) -> None:
        self.rates.append(operations / seconds)
        self.cpu_us.append(cpu_seconds / operations * 1e6)

    def rate(self) -> float:
        return median(self.rates)

    def cells(self) -> list[str]:
        """Returns the median rate with its range, and the median CPU time."""
        return [f"{kilo(self.rate())} ({kilo(min(self.rates))}-{kilo(max(self.rates))})", f"{median(self.cpu_us):.1f}"]


def rounds_header(systems: list[str]) -> list[str]:
    return [cell for system in systems for cell in (f"{system}, per second", "CPU, us")]


def target_table() -> Table:
    return Table(["measurement", "measured", "required", "goal", "meets"])


def target_row(name: str, measured: float, target: Target) -> list[str]:
    return [name, f"{measured:.2f}", f"{target.required:g}", f"{target.goal:g}", target.verdict(measured)]
