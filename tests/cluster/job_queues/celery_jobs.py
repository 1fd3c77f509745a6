"""Runs a producer or a worker of Celery. README.md describes the arguments.

python celery_jobs.py celery produce|work SENTINEL_PORTS RECORD_FILE LIMIT_FILE RATE
"""

import os
import sys
import time
from pathlib import Path

from celery import Celery
from kombu.exceptions import OperationalError
from redis.backoff import NoBackoff
from redis.exceptions import RedisError
from redis.retry import Retry

_, role, ports, record_file, limit_file, rate = sys.argv[1:]
records = os.open(record_file, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)

app = Celery("jobs", broker=";".join(f"sentinel://127.0.0.1:{port}" for port in ports.split(",")))
app.conf.update(
    broker_transport_options={
        "master_name": "mymaster",
        "visibility_timeout": 2,
        # A lock that a worker could not release during a failover would otherwise stop redelivery for five minutes.
        "unacked_mutex_expire": 2,
        # Without this setting, redis-py retries a dead Sentinel for about ten seconds.
        "sentinel_kwargs": {"retry": Retry(NoBackoff(), 0)},
    },
    broker_connection_max_retries=None,
    task_acks_late=True,
    task_ignore_result=True,
    worker_enable_remote_control=False,
)


@app.task(name="record")
def record(number: int) -> None:
    os.write(records, b"%d\n" % number)


def produce() -> None:
    number = 0
    while True:
        next_start = time.monotonic() + 1 / int(rate)
        if number < int(Path(limit_file).read_text()):
            try:
                record.delay(number)
            except (OperationalError, RedisError) as error:
                print(error, file=sys.stderr)
                next_start += 0.1
            else:
                os.write(records, b"%d\n" % number)
                number += 1
        time.sleep(max(0, next_start - time.monotonic()))


if role == "produce":
    produce()
else:
    app.worker_main(["--quiet", "worker", "--pool=solo", "--without-gossip", "--without-mingle", "--without-heartbeat"])
