"""Runs a producer or a worker of arq. README.md describes the arguments.

python arq_jobs.py arq|arq-sentinel produce|work SENTINEL_PORTS RECORD_FILE LIMIT_FILE RATE
"""

import asyncio
import json
import os
import sys
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any, TypeVar

from arq import ArqRedis, Worker, create_pool
from arq.connections import RedisSettings
from redis.exceptions import RedisError

T = TypeVar("T")

CONCURRENCY = 10

kind, role, ports, record_file, limit_file, rate = sys.argv[1:]
records = os.open(record_file, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
sentinels = [("127.0.0.1", int(port)) for port in ports.split(",")]
sentinel_settings = RedisSettings(host=sentinels, sentinel=True, sentinel_master="mymaster")


async def retry(action: Callable[[], Awaitable[T]]) -> T:
    while True:
        try:
            return await action()
        except (RedisError, OSError) as error:
            print(repr(error), file=sys.stderr)
            await asyncio.sleep(0.1)


async def connect_producer() -> ArqRedis:
    """Connects in Sentinel mode for the queue arq-sentinel, and otherwise to a current follower."""
    leader = await create_pool(sentinel_settings)
    if kind == "arq-sentinel":
        return leader
    status = json.loads(await leader.execute_command("BEACH.CLUSTER", "STATUS", "JSON"))
    await leader.aclose(close_connection_pool=True)
    follower = next(member for member in status["members"] if not member["leader"])
    return await create_pool(RedisSettings.from_dsn(f"redis://{follower['client_address']}"))


async def add_jobs(pool: ArqRedis, numbers: Iterator[int], lane: int) -> None:
    # The lanes start at different times, so that jobs arrive evenly.
    await asyncio.sleep(lane / int(rate))
    for number in numbers:
        pause = asyncio.create_task(asyncio.sleep(CONCURRENCY / int(rate)))
        # arq gives each attempt a new random job ID, so None never means that the job exists.
        job = await retry(lambda number=number: pool.enqueue_job("record", number, _queue_name=kind))
        os.write(records, b"%d\n" % number if job else b"%d dropped\n" % number)
        await pause


async def produce() -> None:
    added = 0
    while True:
        limit = int(Path(limit_file).read_text())
        if limit == added:
            await asyncio.sleep(0.01)
            continue
        # The limit rises only while the cluster is complete, so the next kill spares this follower.
        pool = await retry(connect_producer)
        numbers = iter(range(added, limit))
        await asyncio.gather(*(add_jobs(pool, numbers, lane) for lane in range(CONCURRENCY)))
        await pool.aclose(close_connection_pool=True)
        added = limit


async def record(_context: dict[str, Any], number: int) -> None:
    os.write(records, b"%d\n" % number)


async def work() -> None:
    pool = await retry(lambda: create_pool(sentinel_settings))
    # An arq worker ends at its first error, so it is replaced, as a process supervisor would do.
    options = {"max_jobs": CONCURRENCY, "job_timeout": 2, "max_tries": 100, "poll_delay": 0.05}
    await retry(lambda: Worker([record], queue_name=kind, redis_pool=pool, handle_signals=False, **options).async_run())


asyncio.run(produce() if role == "produce" else work())
