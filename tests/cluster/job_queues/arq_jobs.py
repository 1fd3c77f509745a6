"""Runs a producer or a worker of arq. README.md describes the arguments.

python arq_jobs.py arq produce|work SERVERS RECORD_FILE LIMIT_FILE RATE
"""

import asyncio
import itertools
import os
import sys
from pathlib import Path
from typing import Any

from arq import Worker, create_pool
from arq.connections import RedisSettings
from redis.exceptions import RedisError

_, role, servers, record_file, limit_file, rate = sys.argv[1:]
records = os.open(record_file, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
if "/" in servers:
    settings = RedisSettings.from_dsn(f"redis://127.0.0.1:{servers}")
else:
    sentinels = [("127.0.0.1", int(port)) for port in servers.split(",")]
    settings = RedisSettings(host=sentinels, sentinel=True, sentinel_master="mymaster")


async def produce() -> None:
    pool = await create_pool(settings)
    numbers = itertools.count()
    acknowledged = 0
    while True:
        await asyncio.sleep(1 / int(rate))
        if acknowledged >= int(Path(limit_file).read_text()):
            continue
        try:
            # arq returns None if the connection is lost during EXEC. Such a job is not acknowledged.
            if await pool.enqueue_job("job", number := next(numbers)):
                os.write(records, b"%d\n" % number)
                acknowledged += 1
        except (RedisError, OSError) as error:
            print(repr(error), file=sys.stderr)
            await asyncio.sleep(0.1)


async def job(_context: dict[str, Any], number: int) -> None:
    os.write(records, b"%d\n" % number)
    await asyncio.sleep(int(os.environ["JOB_MS"]) / 1000)


if role == "produce":
    asyncio.run(produce())
else:
    options = {"max_jobs": 2, "job_timeout": 2, "max_tries": 100, "poll_delay": 0.1, "job_completion_wait": 5}
    Worker([job], redis_settings=settings, **options).run()
