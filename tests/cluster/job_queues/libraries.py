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
# The other libraries take a job without removing it from the server, so they need no receipts.
RECEIPT_OPTIONS = ("--job-queues", "celery,sidekiq,huey,rq")


@dataclass(frozen=True)
class Library:
    title: str
    program: tuple[str, str]
    stop_signal: signal.Signals = signal.SIGTERM  # After this signal, a worker finishes its job and exits.
    # These commands list the jobs that the library will run again, or report as failed, after a long timeout.
    redelivered: tuple[str, ...] = ()
    reported: tuple[str, ...] = ()


LIBRARIES = {
    "celery": Library("Celery", PYTHON, redelivered=("HVALS unacked",)),
    "sidekiq": Library("Sidekiq", RUBY),
    "sidekiq-scheduled": Library("Sidekiq, scheduled jobs", RUBY),
    "huey": Library("Huey", PYTHON, stop_signal=signal.SIGINT),
    "rq": Library("RQ", PYTHON, reported=("ZRANGE rq:wip:high 0 -1", "ZRANGE rq:failed:high 0 -1")),
    "bullmq": Library("BullMQ", NODE),
    "stream": Library("Stream consumer group", NODE),
    "arq": Library("arq", ARQ),
}
