"""Collects the results of the cluster benchmark, and formats them as Markdown."""

import sys
from collections.abc import Sequence
from dataclasses import dataclass, field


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
