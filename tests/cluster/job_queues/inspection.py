"""Checks what the inspector's route `queues` shows while Sidekiq and RQ fill and drain their queues."""

import os
import time
from collections.abc import Callable
from typing import Any

from harness.inspector import inspect
from harness.processes import BenchError, Node, NotReadyError, await_result
from harness.report import progress
from harness.resp import expect
from harness.systems import BeachDb, Standalone
from job_queue import WORKERS, JobQueue
from libraries import LIBRARIES
from trial import Trial

BACKLOG = 5
RATE = 100
CLOCK_MARGIN_MS = 10
# Each queue has the key that its producer fills, the event of its jobs' time, and the keys on which its workers wait.
KEYS = {
    "sidekiq": ("queue:sidekiq", "enqueued", ["queue:sidekiq"]),
    "sidekiq-scheduled": ("schedule", "due", ["queue:sidekiq-scheduled"]),
    "rq": ("rq:queue:high", "enqueued", ["rq:queue:high", "rq:queue:low"]),
    "rq-one-queue": ("rq:queue:only", "enqueued", ["rq:queue:only"]),
}
SCHEDULE_DELAY_MS = 100

Rows = dict[str, dict[str, Any]]


def _start_servers(trial: Trial) -> tuple[BeachDb, Node, dict[str, int]]:
    """Returns the servers, the node to use, and the route's parameters. A cluster's node lacks the queues' shard."""
    if trial.system == "standalone":
        server = trial.start(Standalone(trial.program, trial.directory, trial.beachd_options).with_http())
        return server, server.nodes[0], {}
    cluster = trial.start_shards()
    shard = cluster.queue_shard()
    return cluster, cluster.outsider(shard), {"shard": shard.number}


def _check_queue(queue: JobQueue, read_rows: Callable[[], Rows], servers: list[Node]) -> None:
    filled, event, awaited = KEYS[queue.name]

    def await_rows(keys: list[str], **fields: int) -> Rows:
        def check() -> Rows:
            rows = read_rows()
            if any(rows.get(key, {}).get(name) != value for key in keys for name, value in fields.items()):
                raise NotReadyError(f"{keys} must have {fields}, but the inspector shows {rows}")
            return rows

        return await_result(check, [*servers, *queue.clients], pause=0.1)

    began = time.time()
    queue.start(workers=0)
    queue.allow(1)
    await_rows([filled], length=1)
    first_seen = time.time()
    queue.allow(BACKLOG)
    await_rows([filled], length=BACKLOG)
    asked = time.time()
    row = read_rows()[filled]
    # The age must be that of the first job, which was added between `began` and `first_seen`.
    delay_ms = SCHEDULE_DELAY_MS if event == "due" else 0
    lowest, highest = 1000 * (asked - first_seen) - delay_ms, 1000 * (time.time() - began) - delay_ms
    job = row["oldest_job"]
    if job is None or not lowest - CLOCK_MARGIN_MS <= job["age_ms"] <= highest + CLOCK_MARGIN_MS:
        raise BenchError(f"the oldest job of {filled} must be {lowest:.0f} to {highest:.0f} ms old: {row}")
    expect(f"the state of {filled}", [job["since"], row["protection"], row["waiters"]], [event, "jobs", 0])

    for _ in range(WORKERS):
        queue.add_worker()

    def check_drained() -> None:
        queue.update()
        if len(queue.processed) < BACKLOG:
            raise NotReadyError(f"{queue.name} has run only {len(queue.processed)} jobs")

    await_result(check_drained, [*servers, *queue.clients])
    rows = await_rows(awaited, length=0, waiters=WORKERS, receipts=0, returns=0)
    progress(f"  {queue.name}: the oldest job was {job['age_ms']} ms old; the rows are now {', '.join(rows)}")


def inspector(trial: Trial) -> None:
    names = [name for name in trial.queues if name in KEYS]
    if not names:
        raise BenchError(f"this scenario needs one of the queues {', '.join(KEYS)}")
    os.environ["JOB_MS"] = "10"
    cluster, node, parameters = _start_servers(trial)

    def read_rows() -> Rows:
        return {row["key"]: row for row in inspect(cluster.http_ports[node], "queues", **parameters)["queues"]}

    for name in names:
        queue = JobQueue(name, LIBRARIES[name].program, trial.directory, [f"{node.port}/0"], RATE)
        try:
            _check_queue(queue, read_rows, cluster.nodes)
        finally:
            queue.stop()
