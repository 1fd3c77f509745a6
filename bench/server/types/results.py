"""Holds the measurements of several rounds, and formats them for the tables."""

from dataclasses import dataclass, field
from statistics import median

from report import Table, Target, kilo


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
