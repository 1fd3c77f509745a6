"""Runs `beach backup` on an archive, and waits for the archive to reach a time."""

import json
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from harness.local_bucket import LocalBucket
from harness.processes import BenchError, Node, NotReadyError, await_result, run_program
from harness.systems import Cluster, call

TIMEOUT_SECONDS = 1200


def now_ms() -> int:
    return time.time_ns() // 1_000_000


@dataclass(frozen=True)
class Archive:
    beach: str  # the program
    url: str
    bucket: LocalBucket
    direct: bool = True  # If false, the program's requests pass the bucket's proxy.

    def run(self, subcommand: str, *arguments: str, exit_code: int = 0) -> dict[str, Any]:
        """Runs `beach backup SUBCOMMAND URL ARGUMENTS`, and returns its JSON report."""
        command = [self.beach, "--json", "backup", subcommand, self.url, *arguments]
        done = run_program(command, TIMEOUT_SECONDS, self.bucket.environment(direct=self.direct))
        if done.returncode != exit_code:
            kind = NotReadyError if "holds no archive" in done.stderr else BenchError
            raise kind(f"beach backup {subcommand} exited with code {done.returncode}: {done.stderr}{done.stdout}")
        report: dict[str, Any] = json.loads(done.stdout)
        return report

    def logs(self, *sources: str) -> list[dict[str, Any]]:
        """Returns the logs that have one of the sources, oldest first."""
        return [log for log in self.run("list")["logs"] if log["source"] in sources]

    def newest_log(self) -> dict[str, Any]:
        """Returns the newest log of a server or a cluster, or raises NotReadyError if it has no base yet."""
        logs = self.logs("server", "cluster")
        if not logs or not logs[-1]["ranges"]:
            raise NotReadyError(f"{self.url} has no base yet")
        return logs[-1]

    def await_time(self, time_ms: int, nodes: Sequence[Node], seconds: float = TIMEOUT_SECONDS) -> None:
        """Waits until the archive can restore that time. A server must write something after it."""

        def check() -> None:
            if (end_ms := self.newest_log()["ranges"][-1]["to_ms"]) < time_ms:
                raise NotReadyError(f"{self.url} ends {time_ms - end_ms} ms before the awaited time")

        await_result(check, nodes, seconds, pause=0.25)

    def catch_up(self, system: Cluster) -> None:
        """Waits until the archive has all earlier writes. It writes one key for that, which is always the same."""
        time_ms = now_ms()
        time.sleep(0.05)  # A cluster's times may differ slightly from the system clock.
        call(system.leader(), "SET", "archive-marker", str(time_ms))
        self.await_time(time_ms, system.nodes)

    def check_has_no_gap(self) -> None:
        log = self.newest_log()
        if log["gaps"] or len(log["ranges"]) != 1:
            raise BenchError(f"{self.url} has a gap, and can restore only {log['ranges']}")
