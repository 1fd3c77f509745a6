"""Runs a producer or a worker of a Python library. README.md describes the arguments.

python python_jobs.py QUEUE produce|work SERVERS RECORD_FILE LIMIT_FILE RATE
"""

import asyncio
import itertools
import os
import signal
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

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


def job_id(number: int) -> str:
    return f"job-{kind}-{number}"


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
        task_default_queue=kind,
        task_ignore_result=True,
        worker_enable_remote_control=False,
    )
    if kind == "celery":
        app.conf.update(broker_connection_max_retries=None, task_acks_late=True)

    @app.task(name="job")
    def task(number: int) -> None:
        # Celery marks the tasks that it repeats itself, so only a receipt can repeat a tag in this file.
        if not task.request.delivery_info["redelivered"]:
            with Path(record_file).with_suffix(".tags").open("a") as tags:
                print(task.request.properties["delivery_tag"], file=tags)
        job(number)

    def add(number: int) -> None:
        try:
            task.apply_async([number], task_id=job_id(number))
        except OperationalError as error:
            raise RedisError(error) from error

    arguments = ["--quiet", "worker", "--pool=solo", "--without-gossip", "--without-mingle", "--without-heartbeat"]
    return add, lambda: app.worker_main(arguments)


def load_huey() -> Library:
    from huey import RedisHuey

    app = RedisHuey(kind, connection_pool=connect().connection_pool, results=False)
    return app.task()(job), lambda: app.create_consumer(periodic=False).run()


def load_rq() -> Library:
    from rq import Queue, SimpleWorker

    sys.modules["jobs"] = sys.modules["__main__"]  # RQ refuses the functions of __main__.
    # A worker with several queues takes its jobs with BLPOP, and otherwise with BLMOVE.
    names = ["high", "low"] if kind == "rq" else ["only"]
    queue = Queue(names[0], connection=connect())

    def work() -> None:
        SimpleWorker(names, connection=connect()).work(logging_level="WARNING")

    return lambda number: queue.enqueue("jobs.job", number, job_id=job_id(number)), work


def repeat_until_stopped(step: Callable[[], object]) -> None:
    stops = []
    signal.signal(signal.SIGTERM, lambda *_: stops.append(True))
    while not stops:
        try:
            step()
        except RedisError as error:
            print(repr(error), file=sys.stderr)
            time.sleep(0.1)


def load_lock() -> Library:
    """The holder of the lock takes its job from a counter in a file, so two holders run the same job."""
    from redis_lock import AlreadyAcquired, Lock, NotAcquired

    counter = Path(limit_file).with_suffix(".next")
    counter.touch()
    # The lock never expires, and the fixed ID lets a worker find out that it holds it after a lost reply.
    lock = Lock(connect(), "jobs", id=record_file)

    def step() -> None:
        with suppress(AlreadyAcquired):
            if not lock.acquire(timeout=1):
                return
        number = int(counter.read_text() or 0)
        if number < int(Path(limit_file).read_text()):
            job(number)
            counter.write_text(str(number + 1))
        with suppress(NotAcquired):
            lock.release()
        time.sleep(0.01)  # The other worker gets its turn.

    return lambda _: None, lambda: repeat_until_stopped(step)


def async_pool_options() -> dict[str, Any]:
    """Returns the address in the form of channels_redis. Its pools never repeat a command."""
    if database:
        return {"host": HOST, "port": ports[0], "db": int(database)}
    sentinels = [(HOST, port) for port in ports]
    return {"master_name": "mymaster", "sentinels": sentinels, "sentinel_kwargs": {"retry": None}}


def load_semaphore() -> Library:
    """Each job is a new token, which is released once. A token with two holders therefore runs twice."""
    import redis.asyncio

    sys.modules["aioredis"] = redis.asyncio  # That package has moved into redis-py, and fails on Python 3.11.
    from aioredis_semaphore import NotAvailable, Semaphore
    from channels_redis.utils import create_pool

    run = asyncio.Runner().run
    semaphore = Semaphore(redis.asyncio.Redis(connection_pool=create_pool(async_pool_options())), count=1)

    def add(number: int) -> None:
        # The latest token is taken first, so the workload could not measure a longer backlog.
        while run(semaphore.available_count()) > 0:
            time.sleep(0.01)
        run(semaphore.signal(number + 1))

    def step() -> None:
        with suppress(NotAvailable):
            if token := int(run(semaphore.acquire(timeout=1))):  # The library creates the token 0 itself.
                job(token - 1)

    return add, lambda: repeat_until_stopped(step)


def load_channels() -> Library:
    from channels_redis.core import RedisChannelLayer

    run = asyncio.Runner().run
    layer = RedisChannelLayer([async_pool_options()], expiry=3600, capacity=100_000)

    async def receive() -> None:
        # The library repeats the messages in this key by itself, which would hide a repeat by the server.
        await layer.connection(0).delete("asgijobs$inflight")
        with suppress(TimeoutError):
            job((await asyncio.wait_for(layer.receive("jobs"), 6))["number"])
        await asyncio.gather(*layer.receive_cleaners)

    def add(number: int) -> None:
        run(layer.send("jobs", {"number": number}))

    return add, lambda: repeat_until_stopped(lambda: run(receive()))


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


LOADERS = (load_celery, load_huey, load_rq, load_lock, load_semaphore, load_channels)
add_job, run_worker = {load.__name__: load for load in LOADERS}["load_" + kind.partition("-")[0]]()
if role == "produce":
    produce(add_job)
else:
    run_worker()
