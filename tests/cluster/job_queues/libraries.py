"""Lists the queues of the test, and how each one is started, stopped and inspected."""

import os
import signal
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).parent
NODE = ("node", str(HERE / "node_jobs.cjs"))
RUBY = ("ruby", str(HERE / "sidekiq_jobs.rb"))
PYTHON = (os.environ.get("QUEUES_PYTHON") or "build/python-queues/bin/python", str(HERE / "python_jobs.py"))
ARQ = (os.environ.get("ARQ_PYTHON") or "build/arq/bin/python", str(HERE / "arq_jobs.py"))


@dataclass(frozen=True)
class Library:
    title: str
    program: tuple[str, str]
    stop_signal: signal.Signals = signal.SIGTERM  # After this signal, a worker finishes its job and exits.
    # These commands list the jobs that the library will run again, or report as failed, after a long timeout.
    redelivered: tuple[str, ...] = ()
    reported: tuple[str, ...] = ()
    workers: int = 2
    beachd_options: tuple[str, ...] = ()
    may_lose: bool = False  # The server does not know that the elements are jobs.
    may_repeat: bool = True


LIBRARIES = {
    "celery": Library("Celery", PYTHON, redelivered=("HVALS unacked",)),
    "celery-defaults": Library("Celery, default settings", PYTHON, redelivered=("HVALS unacked",)),
    "sidekiq": Library("Sidekiq", RUBY),
    "sidekiq-scheduled": Library("Sidekiq, scheduled jobs", RUBY),
    "huey": Library("Huey", PYTHON, stop_signal=signal.SIGINT, may_lose=True),
    "rq": Library("RQ", PYTHON, reported=("ZRANGE rq:wip:high 0 -1", "ZRANGE rq:failed:high 0 -1")),
    "rq-one-queue": Library(
        "RQ, one queue",
        PYTHON,
        reported=("LRANGE rq:queue:only:intermediate 0 -1", "ZRANGE rq:wip:only 0 -1", "ZRANGE rq:failed:only 0 -1"),
    ),
    "bullmq": Library("BullMQ", NODE),
    "stream": Library("Stream consumer group", NODE),
    "arq": Library("arq", ARQ),
    "huey-receipts": Library("Huey, with job-queues", PYTHON, signal.SIGINT, beachd_options=("--job-queues", "huey")),
    "lock": Library("python-redis-lock", PYTHON, may_repeat=False),
    "semaphore": Library("aioredis-semaphore", PYTHON, may_lose=True, may_repeat=False),
    "channels": Library("Django Channels", PYTHON, workers=1, may_lose=True, may_repeat=False),
}
# By default, the test runs the job queues that need no option.
DEFAULT_QUEUES = [name for name, library in LIBRARIES.items() if library.may_repeat and not library.beachd_options]
