"""The steps of the drill. Each returns a sentence for the report, or raises BenchError. See README.md."""

import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import pairwise
from pathlib import Path
from typing import Any

from harness.archive_tool import Archive, now_ms
from harness.faulty_proxy import Faults
from harness.processes import BenchError, Node, NotReadyError, await_result
from harness.resp import Client
from harness.systems import Standalone
from identical_nodes import IdenticalNodes
from job_queue import JobQueue
from stored_jobs import acknowledgements, stored_jobs

# The producer has fewer jobs than this in flight, so all higher numbers are sent later.
JOBS_IN_FLIGHT_MAX = 50
WAIT_SECONDS = 300


@dataclass(frozen=True)
class Plan:
    name: str
    jobs: int  # that are acknowledged between two steps
    outage_seconds: int
    store_hangs: bool  # If true, the store accepts requests during its outage, but answers none.
    faults: Faults
    missing_seconds_max: float | None
    beachd_options: list[str]


class Drill:
    def __init__(
        self, plan: Plan, beachd: str, cluster: IdenticalNodes, queue: JobQueue, archive: Archive, directory: Path
    ) -> None:
        self._plan = plan
        self._beachd = beachd
        self._cluster = cluster
        self._queue = queue
        self._archive = archive
        self._directory = directory
        self._first_job = 0  # The jobs with lower numbers may have been flushed.
        self._restores = 0

    def steps(self) -> dict[str, Callable[[], str]]:
        return {
            "start": self._start,
            "kill the leader": self._kill_leader,
            "wipe a node": self._wipe_node,
            "stop the store": self._stop_store,
            "download a backup": self._download_backup,
            "FLUSHALL": self._undo_flush,
            "destroy all nodes": self._destroy_nodes,
            "start a new cluster": self._start_new_cluster,
            "verify": self._verify,
        }

    def _start(self) -> str:
        self._queue.start()
        self._queue.allow(10**9)
        self._work()
        self._catch_up()
        return "Three nodes have formed a cluster, and the archive has its first base."

    def _kill_leader(self) -> str:
        start_ms = now_ms()
        self._cluster.fail_over()
        self._work()
        self._catch_up()
        return f"The longest pause between two jobs was {self._longest_pause(start_ms):.1f} s."

    def _wipe_node(self) -> str:
        start = time.monotonic()
        self._cluster.wipe(self._cluster.follower())
        seconds = time.monotonic() - start
        self._work()
        return f"The empty node has replaced its predecessor after {seconds:.1f} s."

    def _stop_store(self) -> str:
        bucket, seconds = self._archive.bucket, self._plan.outage_seconds
        start_ms = now_ms()
        if self._plan.store_hangs:
            bucket.proxy.pause()
        else:
            bucket.proxy.stop()
            bucket.store.stop()
        time.sleep(seconds)
        pause, lag = self._longest_pause(start_ms), self._cluster.archive_lag_seconds()
        if self._plan.store_hangs:
            bucket.proxy.resume()
        else:
            bucket.store.start()
            bucket.proxy.start()
        if pause > max(seconds / 2, 3):
            raise BenchError(f"no job was acknowledged for {pause:.1f} s while the store was down")
        if lag < seconds / 2:
            raise BenchError(f"the status reported a lag of only {lag:.1f} s after an outage of {seconds} s")
        start = time.monotonic()
        self._catch_up()
        return (
            f"During {seconds} s, the longest pause between two jobs was {pause:.1f} s, and the lag reached "
            f"{lag:.0f} s. The archive then caught up in {time.monotonic() - start:.1f} s."
        )

    def _download_backup(self) -> str:
        start_ms = now_ms()
        made = self._archive.run("create", "--connect", self._cluster.follower().address)
        timeline = self._archive.logs("backups")[0]["timeline"]
        stored = self._restore("--timeline", timeline, "--id", str(made["id"]))
        count = self._check_has_jobs(stored, start_ms - 1)
        made = self._archive.run("create", "--db", str(Standalone.data_directory(self._restored_server())))
        if self._restore("--timeline", timeline, "--id", str(made["id"])) != stored:
            raise BenchError("a backup of the closed, restored database has other jobs than that database")
        return f"A backup from a follower holds all {count:,} earlier jobs, and so does a backup of its restore."

    def _undo_flush(self) -> str:
        self._work()
        sent_ms = now_ms()
        with Client(self._cluster.leader().port) as client:
            client.call("FLUSHALL")
        answered_ms = now_ms()
        first_later_job = len(acknowledgements(self._directory)) + JOBS_IN_FLIGHT_MAX
        self._work()
        self._catch_up()
        flush = self._find_flush()
        if not sent_ms - 1000 <= flush["time_ms"] <= answered_ms + 1000:
            raise BenchError(f"the flush is listed at {flush['time_ms']}, but ran from {sent_ms} to {answered_ms}")

        second_ms = (flush["time_ms"] - 1) // 1000 * 1000
        second = datetime.fromtimestamp(second_ms / 1000, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        counts = []
        for at, at_ms in [(second, second_ms), (flush["before"], flush["time_ms"] - 1)]:
            stored = self._restore("--at", at)
            counts.append(self._check_has_jobs(stored, at_ms))
            if (newest_ms := max(stored.values())) > at_ms + 100:
                raise BenchError(f"the restore to {at} has a job that was created {newest_ms - at_ms} ms later")
        self._first_job = first_later_job
        return (
            f"The restore to the second before it holds all {counts[0]:,} jobs that were acknowledged by then. "
            f"The restore to the listed position holds all {counts[1]:,}."
        )

    def _destroy_nodes(self) -> str:
        archived_ms = self._catch_up()
        self._work()
        self._cluster.destroy()
        stored = self._restore()
        self._check_has_jobs(stored, archived_ms - 100)
        times = acknowledgements(self._directory)
        missing = [time_ms for job, time_ms in times.items() if job >= self._first_job and job not in stored]
        seconds = (max(times.values()) - min(missing)) / 1000 if missing else 0
        result = f"The latest state lacks the last {seconds:.2f} s of acknowledged writes ({len(missing):,} jobs)."
        if self._plan.missing_seconds_max is not None and seconds > self._plan.missing_seconds_max:
            raise BenchError(f"{result} At most {self._plan.missing_seconds_max:g} s may be missing.")
        return result

    def _start_new_cluster(self) -> str:
        self._cluster.start_again()
        self._cluster.await_refusal()
        self._cluster.destroy()
        restored = self._archive.run("restore", str(self._cluster.nodes[0].directory))
        self._cluster.start_again()
        self._cluster.leader()
        self._work()

        def await_new_timeline() -> None:
            if self._archive.newest_log()["timeline"] == restored["timeline"]:
                raise NotReadyError("the new cluster has no timeline of its own")

        await_result(await_new_timeline, self._processes(), WAIT_SECONDS, pause=0.25)
        self._catch_up()
        # The new timeline must hold the restored jobs, and the first ones that the new cluster has acknowledged.
        stored = self._restore()
        count = self._check_has_jobs(stored, restored["time_ms"] - 100)
        if max(stored.values()) <= restored["time_ms"]:
            raise BenchError("the new timeline has no job of the new cluster")
        return f"Empty nodes refuse to start. With the restore, they keep all {count:,} jobs, and archive new ones."

    def _verify(self) -> str:
        self._queue.stop()
        report = self._archive.run("verify", "--temp-dir", str(self._directory))
        return f"The archive is intact. It has {report['bases']} bases and {report['segments']:,} segments."

    def _processes(self) -> list[Node]:
        return [*self._cluster.nodes, *self._queue.clients]

    def _work(self) -> None:
        """Waits until the producer has added a share of jobs, and the workers have processed some more."""
        queue = self._queue
        queue.update()
        acknowledged, processed = len(queue.acknowledged) + self._plan.jobs, len(queue.processed) + 1

        def check() -> None:
            queue.update()
            if len(queue.acknowledged) < acknowledged or len(queue.processed) < processed:
                raise NotReadyError(f"{len(queue.acknowledged)} jobs are added, and {len(queue.processed)} processed")

        await_result(check, self._processes(), WAIT_SECONDS, pause=0.1)

    def _catch_up(self) -> int:
        """Waits until the archive reaches the present time without a gap, and returns that time."""
        time_ms = now_ms()
        self._archive.await_time(time_ms, self._processes(), WAIT_SECONDS)
        self._archive.check_has_no_gap()
        return time_ms

    def _longest_pause(self, start_ms: int) -> float:
        """Returns the longest time since `start_ms` in which no job was acknowledged, in seconds."""
        times = [time_ms for time_ms in acknowledgements(self._directory).values() if time_ms > start_ms]
        return max(later - earlier for earlier, later in pairwise([start_ms, *sorted(times), now_ms()])) / 1000

    def _find_flush(self) -> dict[str, Any]:
        # A mistaken flush is easy to find only if BullMQ's own deletions do not fill the list. Each new
        # leader may list them once, because it does not know their usual rate yet.
        events: list[dict[str, Any]] = self._archive.newest_log()["events"]
        others = [event for event in events if event["kind"] != "mass-delete"]
        if [event["kind"] for event in others] != ["flushall"] or len(events) - 1 > self._cluster.term():
            raise BenchError(f"beach backup list should show little but the flush, yet shows {events[-10:]}")
        return others[0]

    def _restored_server(self) -> Path:
        """Returns the folder of the server of the latest restore."""
        return self._directory / f"restore-{self._restores}"

    def _restore(self, *arguments: str) -> dict[int, int]:
        """Restores the archive, serves the result with a standalone server, and returns its jobs."""
        self._restores += 1
        directory = self._restored_server()
        report = self._archive.run("restore", str(Standalone.data_directory(directory)), *arguments)
        if report["warnings"]:
            raise BenchError(f"the restore warns: {report['warnings']}")
        with Standalone(self._beachd, directory, []) as server:
            return stored_jobs(server.leader().port, len(acknowledgements(self._directory)) + JOBS_IN_FLIGHT_MAX)

    def _check_has_jobs(self, stored: dict[int, int], until_ms: int) -> int:
        """Checks that every job that was acknowledged by that time is stored, and returns their number."""
        times = acknowledgements(self._directory)
        wanted = {job for job, time_ms in times.items() if job >= self._first_job and time_ms <= until_ms}
        if not wanted:
            raise BenchError("no job was acknowledged by the time of the restore: raise --jobs")
        if missing := sorted(wanted - stored.keys()):
            early_ms = until_ms - min(times[job] for job in missing)
            raise BenchError(
                f"{len(missing)} acknowledged jobs are missing, such as {missing[:10]}. "
                f"The first was acknowledged {early_ms} ms before the restored time."
            )
        return len(wanted)
