"""Runs a producer or a worker of Celery, Huey or RQ. README.md describes the arguments.

python python_jobs.py celery|huey|rq produce|work SERVERS RECORD_FILE LIMIT_FILE RATE
"""

import itertools
import os
import sys
import time
from collections.abc import Callable
from pathlib import Path

from redis import Redis, RedisError, Sentinel
from redis.backoff import NoBackoff
from redis.retry import Retry

# A library has one function that adds a job, and one that runs a worker.
Library = tuple[Callable[[int], object], Callable[[], object]]

HOST = "127.0.0.1"
# Without this setting, redis-py retries a dead Sentinel for about ten seconds.
SENTINEL_OPTIONS = {"retry": Retry(NoBackoff(), 0)}

kind, role, servers, record_file, limit_file, rate = sys.argv[1:]
port_list, _, database = servers.partition("/")
ports = [int(port) for port in port_list.split(",")]
records = os.open(record_file, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)


def job(number: int) -> None:
    os.write(records, b"%d\n" % number)
    time.sleep(int(os.environ["JOB_MS"]) / 1000)


def connect() -> Redis:
    plain = Redis(HOST, ports[0], int(database or 0))
    if database:
        return plain
    # Sentinel mode has no retries by default, so it gets those of a plain connection.
    sentinel = Sentinel([(HOST, port) for port in ports], sentinel_kwargs=SENTINEL_OPTIONS)
    return sentinel.master_for("mymaster", retry=plain.get_retry())


def load_celery() -> Library:
    from celery import Celery
    from kombu.exceptions import OperationalError

    sentinels = ";".join(f"sentinel://{HOST}:{port}" for port in ports)
    app = Celery("jobs", broker=f"redis://{HOST}:{servers}" if database else sentinels)
    app.conf.update(
        broker_transport_options={"master_name": "mymaster", "sentinel_kwargs": SENTINEL_OPTIONS},
        broker_connection_max_retries=None,
        task_acks_late=True,
        task_ignore_result=True,
        worker_enable_remote_control=False,
    )
    task = app.task(name="job")(job)

    def add(number: int) -> None:
        try:
            task.apply_async([number], task_id=f"job-{number}")
        except OperationalError as error:
            raise RedisError(error) from error

    arguments = ["--quiet", "worker", "--pool=solo", "--without-gossip", "--without-mingle", "--without-heartbeat"]
    return add, lambda: app.worker_main(arguments)


def load_huey() -> Library:
    from huey import RedisHuey

    app = RedisHuey("jobs", connection_pool=connect().connection_pool, results=False)
    return app.task()(job), lambda: app.create_consumer(periodic=False).run()


def load_rq() -> Library:
    from rq import Queue, SimpleWorker

    sys.modules["jobs"] = sys.modules["__main__"]  # RQ refuses the functions of __main__.
    queue = Queue("high", connection=connect())

    def work() -> None:
        # A worker with several queues takes its jobs with BLPOP.
        SimpleWorker(["high", "low"], connection=connect()).work(logging_level="WARNING")

    return lambda number: queue.enqueue("jobs.job", number, job_id=f"job-{number}"), work


def produce(add: Callable[[int], object]) -> None:
    numbers = itertools.count()
    acknowledged = 0
    while True:
        next_start = time.monotonic() + 1 / int(rate)
        if acknowledged < int(Path(limit_file).read_text()):
            try:
                add(number := next(numbers))
            except RedisError as error:
                print(repr(error), file=sys.stderr)
                next_start += 0.1
            else:
                os.write(records, b"%d\n" % number)
                acknowledged += 1
        time.sleep(max(0, next_start - time.monotonic()))


add_job, run_worker = {"celery": load_celery, "huey": load_huey, "rq": load_rq}[kind]()
if role == "produce":
    produce(add_job)
else:
    run_worker()
