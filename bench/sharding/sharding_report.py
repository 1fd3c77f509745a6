"""Collects the results of the sharding benchmark, and formats them as Markdown."""

import math
from collections.abc import Sequence
from statistics import median

from harness.report import Table, Target, progress


def spread(values: Sequence[float], unit: str = "s") -> str:
    return f"median of {len(values)}, from {min(values):.2f} to {max(values):.2f} {unit}"


class ShardingReport:
    def __init__(self) -> None:
        self._figures = Table(["measurement", "measured", "required", "goal", "meets", "details"])
        self.comparison = Table(["measurement", "system", "result"])

    def add(self, name: str, measured: float, target: Target | None, details: str) -> None:
        """Adds a figure. An infinite required value means that the figure has only a goal."""
        if target is None:
            self._figures.rows.append([name, f"{measured:.2f}", "-", "-", "-", details])
            return
        required, verdict = f"{target.required:g}{target.unit}", target.verdict(measured)
        if math.isinf(target.required):
            required, verdict = "-", verdict.replace("required", "-")
        goal = f"{target.goal:g}{target.unit}"
        self._figures.rows.append([name, f"{measured:.2f}{target.unit}", required, goal, verdict, details])
        progress(f"{name}: {measured:.2f}{target.unit} ({details})")

    def add_median(self, name: str, seconds: Sequence[float], target: Target) -> None:
        self.add(name, median(seconds), target, spread(seconds))

    def compare(self, name: str, system: str, result: str) -> None:
        self.comparison.rows.append([name, system, result])
        progress(f"{name}: {system}: {result}")

    def markdown(self) -> str:
        self.comparison.rows.sort(key=lambda row: row[0])
        return "\n\n".join(table.markdown() for table in (self._figures, self.comparison) if table.rows)
