"""Measures the section restore: its rate, and the peak memory of a restore and of a base upload."""

import json
import os
import shutil
import subprocess
import time
from pathlib import Path
from statistics import median

from archive_options import ArchiveOptions
from harness.archive_tool import Archive
from harness.load import LoadGenerator
from harness.local_bucket import LocalBucket, use_bucket
from harness.processes import END_WITH_PARENT, BenchError, await_idle
from harness.report import Table, progress
from harness.resp import Client, expect
from harness.systems import Standalone
from peak_memory import PeakMemory
from plain_download import download, list_objects

VALUE_BYTES = 1000
KEYS_PER_MB = 1_000_000 // VALUE_BYTES


def archive_as_segments(options: ArchiveOptions, archive: Archive, directory: Path, mb: int) -> None:
    """Fills an empty server that has an archive, so that all of its data is in the archive's segments."""
    server_options = ["--archive", archive.url, "--archive-buffer", f"{2 * mb + 1024}mb", *options.beachd_options]
    with Standalone(options.beachd, directory, server_options) as server:
        archive.catch_up(server)
        load = {"keys": mb * KEYS_PER_MB, "value_bytes": VALUE_BYTES, "connections": 16, "pipeline": 16}
        LoadGenerator(options.bench_load).run(server.leader(), **load, set=1, order="once")
        archive.catch_up(server)
        archive.check_has_no_gap()
        # The next start then has no log to replay and no tables to compact, which would both need memory.
        with Client(server.leader().port) as client:
            client.call("BEACH.FLUSH")
        await_idle(server.nodes, seconds=600)


def archive_as_base(options: ArchiveOptions, archive: Archive, directory: Path) -> PeakMemory:
    """Starts the filled server with a new archive. Returns its peak memory until the first base is complete."""
    with (
        Standalone(options.beachd, directory, ["--archive", archive.url, *options.beachd_options]) as server,
        PeakMemory(server.nodes[0].pid) as memory,
    ):
        archive.catch_up(server)
    return memory


def restore_once(options: ArchiveOptions, archive: Archive, target: Path) -> PeakMemory:
    command = [*END_WITH_PARENT, options.beach, "backup", "restore", archive.url, str(target)]
    with (
        subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process,
        PeakMemory(process.pid) as memory,
    ):
        errors = process.communicate()[1]
    if process.returncode != 0:
        raise BenchError(f"the restore exited with code {process.returncode}: {errors.decode().strip()}")
    return memory


def count_records(options: ArchiveOptions, database: Path) -> int:
    command = [options.beach, "--db", str(database), "count", "--json"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise BenchError(f"cannot read the restored database: {done.stderr.strip()}")
    return int(json.loads(done.stdout)["records"])


def compare_with_download(
    options: ArchiveOptions, bucket: LocalBucket, prefix: str, target: Path, keys: int
) -> list[str]:
    """Restores and downloads an archive in turns, and returns the cells of its row."""
    archive = Archive(options.beach, bucket.url(prefix), bucket)
    sizes = list_objects(bucket, prefix)
    restores: list[float] = []
    downloads: list[float] = []
    peaks: list[PeakMemory] = []
    for _ in range(options.restores):
        os.sync()
        start = time.monotonic()
        peaks.append(restore_once(options, archive, target))
        restores.append(time.monotonic() - start)
        # Archive.catch_up has added one key.
        expect("the number of restored keys", count_records(options, target), keys + 1)
        shutil.rmtree(target)

        os.sync()
        start = time.monotonic()
        download(bucket, sizes, target)
        downloads.append(time.monotonic() - start)
        shutil.rmtree(target)
        progress(f"{prefix}: restored in {restores[-1]:.1f} s, downloaded in {downloads[-1]:.1f} s")
    mb = sum(sizes.values()) / 1e6
    return [
        f"{len(sizes):,}",
        *(f"{mb / median(seconds):.0f}" for seconds in (restores, downloads)),
        f"{median(downloads) / median(restores):.2f}",
        max(peaks, key=lambda peak: peak.resident).text(),
    ]


def measure_restores(options: ArchiveOptions, bucket: LocalBucket, directory: Path, tables: list[Table]) -> None:
    memory = "peak MiB, resident / anonymous"
    restores = Table(["restore of", "objects", "MB a second", "plain download", "ratio", memory])
    uploads = Table(["server that uploads", memory])
    tables += [restores, uploads]
    use_bucket(bucket, direct=True)
    for mb in sorted({options.mb, options.mb * options.scale}):
        progress(f"archiving {mb} MB")
        server = directory / "server"
        archive_as_segments(options, Archive(options.beach, bucket.url(f"segments-{mb}"), bucket), server, mb)
        peak = archive_as_base(options, Archive(options.beach, bucket.url(f"base-{mb}"), bucket), server)
        uploads.rows.append([f"a base of {mb:,} MB", peak.text()])
        shutil.rmtree(server)
        for kind, label in [("base", "a base"), ("segments", "segments")]:
            cells = compare_with_download(options, bucket, f"{kind}-{mb}", directory / "target", mb * KEYS_PER_MB)
            restores.rows.append([f"{label} of {mb:,} MB", *cells])
