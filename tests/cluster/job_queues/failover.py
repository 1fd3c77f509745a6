"""Counts the jobs that several job queues lose while the leader is killed repeatedly. See README.md."""

import argparse
import os
import shutil
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

from command_line import CommandLine, built_program, data_folder, prepare_run
from job_queue import JobQueue, scaled
from processes import BenchError, NotReadyError, await_result
from report import Table, progress
from resp import Client
from sentinel_clusters import BeachDbWithSentinel, SentinelCluster, ValkeyWithSentinel

HERE = Path(__file__).parent
BEACHD = built_program("beachd")
SERVERS = {"beachdb": BEACHD, "valkey": os.environ.get("VALKEY") or "build/conda/valkey-server/bin/valkey-server"}
MODULES = os.environ.get("BULLMQ_MODULES") or "build/job-queues/node_modules"
ARQ = [os.environ.get("ARQ_PYTHON") or "build/arq/bin/python", str(HERE / "arq_jobs.py")]
CLIENTS = {
    "bullmq": ["node", str(HERE / "node_jobs.cjs")],
    "stream": ["node", str(HERE / "node_jobs.cjs")],
    "celery": [os.environ.get("CELERY_PYTHON") or "build/conda/celery/bin/python", str(HERE / "celery_jobs.py")],
    "arq": ARQ,
    "arq-sentinel": ARQ,
}
# The other queues lose jobs on any server, because of how their libraries handle a lost connection.
LOSSLESS = ("bullmq", "stream", "arq")
ENVIRONMENT = """environment (the defaults are the programs that `make job-queues` installs into build):
  BEACHDB_BIN_DIR  the folder of beachd (bin)
  VALKEY           the program valkey-server
  BULLMQ_MODULES   a node_modules folder with bullmq and ioredis
  CELERY_PYTHON    a Python interpreter with celery and redis-py
  ARQ_PYTHON       a Python interpreter with arq
  DIR              the folder for the data and the logs, which are kept if the run fails (build)"""
LEAD_JOBS = 20  # Each producer adds this many jobs after the first fifth of a share, before the leader is killed.
# Celery looks for unacknowledged jobs ten seconds after it connects, so a shorter wait would count them as lost.
QUIET_SECONDS = 15


def parse_arguments() -> argparse.Namespace:
    parser = CommandLine(
        "scripts/check/job-queue-failover",
        "Fails if BeachDB loses an acknowledged job of bullmq, stream or arq. Prints a Markdown table.",
        ENVIRONMENT,
    )
    parser.add_numbers(
        ("jobs", 20_000, "jobs of each queue; arq gets a tenth of the jobs and of the rate"),
        ("kills", 10, "number of times that the leader is killed"),
        ("rate", 300, "highest number of jobs per second that a producer adds"),
    )
    parser.add_argument("--systems", nargs="+", choices=list(SERVERS), default=list(SERVERS), help="(all)")
    parser.add_argument("--queues", nargs="+", choices=list(CLIENTS), default=list(CLIENTS), help="(all)")
    parser.add_argument("--keep", action="store_true", help="keep the data and the logs of a successful run")
    return parser.parse()


def await_jobs(cluster: SentinelCluster, queues: list[JobQueue], acknowledged: int, processed: int = 0) -> None:
    """Waits until each queue has at least the given numbers of acknowledged and processed jobs."""

    def check() -> None:
        for queue in queues:
            queue.update()
        for queue in queues:
            if len(queue.acknowledged) < scaled(queue.name, acknowledged) or len(queue.processed) < processed:
                counts = f"{len(queue.acknowledged)} acknowledged and {len(queue.processed)} processed jobs"
                raise NotReadyError(f"{queue.name} has only {counts}")

    await_result(check, [*cluster.nodes, *(client for queue in queues for client in queue.clients)], 600, pause=0.05)


def await_workers(cluster: SentinelCluster, queues: list[JobQueue]) -> None:
    """Waits until each queue has processed all jobs, or has processed none for QUIET_SECONDS."""
    start = time.monotonic()
    while any(q.missing() and time.monotonic() < max(start, q.last_progress) + QUIET_SECONDS for q in queues):
        time.sleep(0.1)
        await_jobs(cluster, queues, 0)


def run(
    arguments: argparse.Namespace, names: list[str], cluster: SentinelCluster, directory: Path, table: Table
) -> dict[str, int]:
    """Runs the queues on a started cluster, and adds their rows. Returns the number of lost jobs of each queue."""
    with Client(cluster.leader().port) as client:
        client.call("XGROUP", "CREATE", "stream", "group", 0, "MKSTREAM")
    ports = cluster.sentinel_ports
    queues = [JobQueue(name, CLIENTS[name], directory, ports, arguments.rate) for name in names]
    kills_under_load: Counter[str] = Counter()
    with ExitStack() as stack:
        for queue in queues:
            stack.callback(queue.stop)
            queue.start()
            queue.allow(1)
        for queue in queues:
            await_jobs(cluster, [queue], 1, 1)
            progress(f"{cluster.name}: {queue.name} has processed its first job")

        start = time.monotonic()
        for kill in range(arguments.kills):
            first, end = (max(1, arguments.jobs * share // arguments.kills) for share in (kill, kill + 1))
            # The producers wait for each other first. A fast one would otherwise finish its share before the kill.
            fifth = first + (end - first) // 5
            for allowed, awaited in [(fifth, fifth), (end, min(fifth + LEAD_JOBS, end))]:
                for queue in queues:
                    queue.allow(allowed)
                await_jobs(cluster, queues, awaited)
            kills_under_load.update(q.name for q in queues if len(q.acknowledged) < scaled(q.name, end))
            cluster.fail_over()
            await_jobs(cluster, queues, end)
            done = ", ".join(f"{q.name} {len(q.processed)} of {scaled(q.name, end)}" for q in queues)
            progress(f"{cluster.name}, kill {kill + 1}, {time.monotonic() - start:.0f} s: processed {done}")

        await_workers(cluster, queues)
        # The server may still have a job that the workers no longer fetch. Such a job is not lost.
        stuck = {queue.name: len(queue.missing()) for queue in queues}
        for queue in queues:
            if stuck[queue.name]:
                queue.add_worker()
        await_workers(cluster, queues)

    lost = {queue.name: len(queue.lost()) for queue in queues}
    for queue in queues:
        twice = sum(count > 1 for count in queue.processed.values())
        counts = [len(queue.acknowledged), lost[queue.name], twice, stuck[queue.name] - len(queue.missing())]
        counts += [kills_under_load[queue.name], round(queue.last_progress - start)]
        table.rows.append([cluster.name, queue.name, *(f"{count:,}" for count in counts)])
        if lost[queue.name]:
            progress(f"{cluster.name}, {queue.name}: the first lost jobs are {sorted(queue.lost())[:20]}")
        if queue.dropped:
            progress(f"{cluster.name}, {queue.name}: {len(queue.dropped)} enqueues of a new job ID returned None")
    if lost.get("celery"):
        with Client(cluster.leader().port) as client:
            stored = client.call("LLEN", "celery") + client.call("HLEN", "unacked")
        progress(f"{cluster.name}, celery: {stored} jobs are still queued or unacknowledged on the server")
    return lost


def run_system(arguments: argparse.Namespace, system: str, directory: Path, table: Table) -> bool:
    """Returns whether the run was complete, and BeachDB lost no job of a queue in LOSSLESS."""
    # The producer of arq writes through a follower, which Valkey does not allow.
    names = [name for name in arguments.queues if system == "beachdb" or name != "arq"]
    if not names:
        return True
    cluster: SentinelCluster
    if system == "beachdb":
        cluster = BeachDbWithSentinel(SERVERS[system], directory, arguments.beachd_options)
    else:
        cluster = ValkeyWithSentinel(SERVERS[system], directory)
    try:
        with cluster:
            lost = run(arguments, names, cluster, directory, table)
    except (BenchError, OSError) as error:
        progress(f"job-queue-failover: the run on {cluster.name} failed: {error}")
        return False
    if system == "beachdb" and any(lost.get(name) for name in LOSSLESS):
        progress("job-queue-failover: BeachDB lost acknowledged jobs")
        return False
    return True


def main() -> int:
    arguments = parse_arguments()
    parent = data_folder()
    programs = [*(SERVERS[name] for name in arguments.systems), *(CLIENTS[name][0] for name in arguments.queues)]
    folders = [parent, *([f"{MODULES}/bullmq"] if "node" in programs else [])]
    prepare_run("job-queue-failover", "job-queues", programs, folders)
    os.environ["NODE_PATH"] = os.path.abspath(MODULES)

    counts = ["acknowledged", "lost", "processed twice", "needed a new worker", "kills under load", "seconds"]
    table = Table(["system", "queue", *counts])
    passed = True
    for system in arguments.systems:
        directory = Path(tempfile.mkdtemp(prefix=f"job-queues.{system}.", dir=parent)).resolve()
        succeeded = run_system(arguments, system, directory, table)
        passed &= succeeded
        if succeeded and not arguments.keep:
            shutil.rmtree(directory)
        else:
            progress(f"job-queue-failover: the logs and the records are in {directory}")
    print(table.markdown())
    if passed and "beachdb" in arguments.systems:
        jobs = sum(scaled(name, arguments.jobs) for name in arguments.queues)
        print(f"\nPROOF job-queues jobs={jobs} kills={arguments.kills}")
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
