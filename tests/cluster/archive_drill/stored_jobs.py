"""Reads the times at which the server acknowledged BullMQ's jobs, and the jobs that a database holds."""

from collections import Counter
from pathlib import Path

from harness.processes import BenchError
from harness.resp import Client, encode

QUEUE = "bull:jobs"
JOBS_PER_PIPELINE = 1000


def acknowledgements(directory: Path) -> dict[int, int]:
    """Returns the time of each job's acknowledgement in Unix milliseconds, by the job's number."""
    text = next(directory.glob("bullmq-produce-*.times")).read_text()
    lines = text[: text.rfind("\n") + 1].splitlines()
    return {int(number): int(time_ms) for number, time_ms in map(str.split, lines)}


def stored_jobs(port: int, end: int, database: int = 0) -> dict[int, int]:
    """Returns the time at which the producer created each stored job, by the job's number, which is below `end`.

    BullMQ changes a job's hash and its place in the queue with one script. Raises an error if they disagree,
    because the database then holds half of a script's writes.
    """
    created: dict[int, int] = {}
    with Client(port) as client:
        client.call("SELECT", database)
        for first in range(0, end, JOBS_PER_PIPELINE):
            numbers = range(first, min(first + JOBS_PER_PIPELINE, end))
            times = client.pipeline([encode("HGET", f"{QUEUE}:job-{number}", "timestamp") for number in numbers])
            created |= {number: int(text) for number, text in zip(numbers, times, strict=True) if text is not None}
        states = [encode("LRANGE", f"{QUEUE}:{state}", 0, -1) for state in ("wait", "active")]
        states += [encode("ZRANGE", f"{QUEUE}:{state}", 0, -1) for state in ("completed", "failed")]
        places = Counter(int(job.removeprefix(b"job-")) for jobs in client.pipeline(states) for job in jobs)
    if torn := sorted(job for job in places.keys() | created.keys() if places[job] != 1 or job not in created):
        raise BenchError(f"{len(torn)} jobs lack their data or are not in exactly one state, such as {torn[:10]}")
    return created
