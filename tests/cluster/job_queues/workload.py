"""Keeps a backlog of jobs in several queues, restarts their workers, and notes which fault each job has met."""

import os
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Self

from harness.processes import Node, NotReadyError, await_result
from harness.report import progress
from job_queue import JobQueue
from libraries import LIBRARIES

BACKLOG = 20
JOB_MS = 100
RATE = 200  # A producer adds jobs faster than its two workers run them.
WAIT_SECONDS = 180
# An unconfirmed receipt returns its job after 20 seconds, and arq repeats an unfinished job after 12.
QUIET_SECONDS = 30
NO_FAULT = "none"


class Workload:
    """The clients run for the duration of a `with` block."""

    def __init__(self, names: Sequence[str], directory: Path, servers: Sequence[int | str], nodes: list[Node]) -> None:
        os.environ["JOB_MS"] = str(JOB_MS)
        self.queues = {name: JobQueue(name, LIBRARIES[name].program, directory, servers, RATE) for name in names}
        self.fault_of_job: dict[str, dict[int, str]] = {name: {} for name in names}
        self.exits: Counter[tuple[str, str]] = Counter()  # by queue and fault
        self.faults = 0
        self._latest_fault = NO_FAULT
        self._nodes = nodes
        self._lead = dict.fromkeys(names, BACKLOG)  # A producer may be this many jobs ahead of its workers.
        self._lock = threading.Lock()  # protects the records of the queues
        self._stop_feeding = threading.Event()
        self._feeder = threading.Thread(target=self._feed, daemon=True)

    def __enter__(self) -> Self:
        for name, queue in self.queues.items():
            queue.start(LIBRARIES[name].workers)
        self._feeder.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop_feeding.set()
        self._feeder.join()
        for queue in self.queues.values():
            queue.stop()

    @contextmanager
    def fault(self, name: str) -> Iterator[None]:
        """Waits until all queues are working. The jobs from then until the end of the block count for this fault."""
        self.await_progress()
        self._latest_fault = name
        self.faults += 1
        progress(f"  {time.strftime('%T')} fault {self.faults}: {name}")
        yield
        with self._lock:
            for queue in self.queues.values():
                queue.update()
                known = self.fault_of_job[queue.name]
                known |= dict.fromkeys(queue.acknowledged - known.keys(), name)

    def redeploy(self) -> None:
        """Stops all workers gracefully, and starts them again."""
        for name, queue in self.queues.items():
            for worker in queue.workers:
                os.kill(worker.pid, LIBRARIES[name].stop_signal)
        self._await("stopped", lambda queue: all(worker.has_exited for worker in queue.workers), supervise=False)
        for queue in self.queues.values():
            for worker in queue.workers:
                worker.start()

    def grow_backlog(self, name: str, jobs: int) -> None:
        self._lead[name] += jobs
        self._await("grown its backlog", lambda queue: queue.name != name or len(queue.missing()) >= jobs)

    def await_drained(self, name: str, meanwhile: Callable[[], object]) -> int:
        """Waits until the present backlog of a queue has run, and returns its size. No worker is restarted."""
        with self._lock:
            self._lead[name] = BACKLOG
            backlog = self.queues[name].missing()

        def check() -> None:
            meanwhile()
            with self._lock:
                if left := backlog & self.queues[name].missing():
                    raise NotReadyError(f"{name} has not drained {len(left)} of {len(backlog)} jobs")

        await_result(check, self._nodes, WAIT_SECONDS, pause=0.2)
        return len(backlog)

    def finish(self) -> None:
        """Checks that all queues still work, stops adding jobs, and waits until none has run for QUIET_SECONDS."""
        self.await_progress()
        self._stop_feeding.set()
        self._await("become quiet", lambda queue: time.monotonic() > queue.last_run + QUIET_SECONDS)

    def await_progress(self, jobs: int = BACKLOG) -> None:
        """Waits until each queue has run this many new jobs."""
        with self._lock:
            newest = {name: max(queue.acknowledged, default=0) for name, queue in self.queues.items()}

        def has_progressed(queue: JobQueue) -> bool:
            # A queue is roughly in order, so a job that has been overtaken is lost or delayed, and is no backlog.
            # The same may be true of any job from before this call.
            front = max([newest[queue.name], *queue.processed])
            self._lead[queue.name] = BACKLOG + sum(job <= front for job in queue.missing())
            return sum(job > newest[queue.name] for job in queue.processed) >= jobs

        self._await("run new jobs", has_progressed)

    def _await(self, what: str, condition: Callable[[JobQueue], bool], supervise: bool = True) -> None:
        def check() -> None:
            if supervise:
                self._restart_workers()
            with self._lock:
                for queue in self.queues.values():
                    queue.update()
                if late := [name for name, queue in self.queues.items() if not condition(queue)]:
                    raise NotReadyError(f"{', '.join(late)} has not {what}")

        producers = [queue.clients[0] for queue in self.queues.values()]
        await_result(check, [*self._nodes, *producers], WAIT_SECONDS, pause=0.2)

    def _restart_workers(self) -> None:
        for name, queue in self.queues.items():
            for worker in queue.workers:
                if worker.has_exited:
                    self.exits[name, self._latest_fault] += 1
                    last_line = worker.log_tail().strip().rpartition("\n")[2]
                    progress(f"    {worker.directory.name} has exited: {last_line:.150}")
                    worker.start()

    def _feed(self) -> None:
        while not self._stop_feeding.wait(0.1):
            with self._lock:
                for name, queue in self.queues.items():
                    queue.update()
                    queue.allow(len(queue.acknowledged) - len(queue.missing()) + self._lead[name])
