"""Lists and downloads the objects of the local bucket with the program curl, which a restore is compared with."""

import os
import subprocess
import urllib.parse
from pathlib import Path
from xml.etree import ElementTree

from harness.local_bucket import LocalBucket
from harness.processes import HOST, BenchError

PARALLEL_REQUESTS = 16  # A restore reads 12 pieces or up to 32 segments at once.


def run_curl(bucket: LocalBucket, lines: list[str]) -> bytes:
    """Runs curl with these lines of a configuration file, and returns its output."""
    variables = bucket.variables(direct=True)
    configuration = [
        f'aws-sigv4 = "aws:amz:{variables["AWS_REGION"]}:s3"',
        f'user = "{variables["AWS_ACCESS_KEY_ID"]}:{variables["AWS_SECRET_ACCESS_KEY"]}"',
        'header = "x-amz-content-sha256: UNSIGNED-PAYLOAD"',
        *lines,
    ]
    command = ["curl", "--disable", "--no-progress-meter", "--fail", "--fail-early", "--noproxy", "*", "--config", "-"]
    done = subprocess.run(command, input="\n".join(configuration).encode(), capture_output=True, check=False)
    if done.returncode != 0:
        raise BenchError(f"curl exited with code {done.returncode}: {done.stderr.decode().strip()}")
    return done.stdout


def url_of(bucket: LocalBucket, name: str) -> str:
    return f"http://{HOST}:{bucket.store.port}/{bucket.store.bucket}/{urllib.parse.quote(name)}"


def list_objects(bucket: LocalBucket, prefix: str) -> dict[str, int]:
    """Returns the size of each object below the prefix, by name."""
    sizes: dict[str, int] = {}
    while True:
        # Older versions of curl sign the query as it is written, so it must be sorted and fully encoded.
        query = {"list-type": "2", "prefix": f"{prefix}/"} | ({"start-after": max(sizes)} if sizes else {})
        url = f"{url_of(bucket, '').removesuffix('/')}?{urllib.parse.urlencode(query)}"
        page = ElementTree.fromstring(run_curl(bucket, [f'url = "{url}"']))
        for entry in page.iterfind("{*}Contents"):
            sizes[entry.findtext("{*}Key", "")] = int(entry.findtext("{*}Size", ""))
        if page.findtext("{*}IsTruncated") != "true":
            return sizes


def download(bucket: LocalBucket, sizes: dict[str, int], directory: Path) -> None:
    """Copies the objects into a new directory, and makes them durable, as a restore does."""
    directory.mkdir()
    lines = ["parallel", "parallel-immediate", f"parallel-max = {PARALLEL_REQUESTS}"]
    for number, name in enumerate(sizes):
        lines += [f'url = "{url_of(bucket, name)}"', f'output = "{directory / str(number)}"']
    run_curl(bucket, lines)
    os.sync()
    if sum(file.stat().st_size for file in directory.iterdir()) != sum(sizes.values()):
        raise BenchError("the downloaded files do not have the listed sizes")
