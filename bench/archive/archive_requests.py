"""Measures the section requests, which counts the requests that pass the bucket's proxy."""

import time
from pathlib import Path

from archive_options import ArchiveOptions
from harness.archive_tool import Archive
from harness.load import LoadGenerator
from harness.local_bucket import LocalBucket, use_bucket
from harness.report import Table, progress
from harness.systems import make_system

KINDS = ["PUT", "GET", "LIST", "DELETE"]
# A follower reads the head every ten seconds, until it has seen that its writes are archived.
SETTLE_SECONDS = 15


def requests_per_hour(bucket: LocalBucket, seconds: int) -> list[str]:
    before, start = bucket.proxy.requests(), time.monotonic()
    time.sleep(seconds)
    counts = bucket.proxy.requests() - before
    hours = (time.monotonic() - start) / 3600
    return [f"{count / hours:,.0f}" for count in [*(counts[kind] for kind in KINDS), counts.total()]]


def measure_requests(options: ArchiveOptions, bucket: LocalBucket, directory: Path, tables: list[Table]) -> None:
    tables.append(Table(["requests per hour", *KINDS, "all"]))
    use_bucket(bucket, direct=False)
    seconds = options.request_seconds
    for name in options.systems:
        archive = Archive(options.beach, bucket.url(name), bucket)
        server_options = ["--archive", archive.url, *options.beachd_options]
        with make_system(name, options.beachd, directory / name, server_options) as system:
            archive.catch_up(system)
            progress(f"counting the requests of a busy and an idle {name} for {seconds} s each")
            generator = LoadGenerator(options.bench_load)
            with generator.start(system.leader(), set=1, connections=16, rate=options.rate, ms=2000 * seconds) as load:
                busy = requests_per_hour(bucket, seconds)
                written = load.stop()
            tables[-1].rows.append([f"{name}, {written.per_second:,} writes a second", *busy])
            archive.catch_up(system)
            time.sleep(SETTLE_SECONDS)
            tables[-1].rows.append([f"{name}, idle", *requests_per_hour(bucket, seconds)])
            archive.check_has_no_gap()
