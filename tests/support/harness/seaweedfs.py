"""Runs SeaweedFS as an S3 store with authentication. It listens only on loopback, and sends no telemetry."""

import contextlib
import json
import os
import secrets
import subprocess
import time
import urllib.parse
import xml.etree.ElementTree as ET
from pathlib import Path

from harness.processes import HOST, Process, free_ports

REGION = "us-east-1"
ROOT = Path(__file__).resolve().parents[3]
WEED = Path(os.environ.get("WEED") or ROOT / "build/conda/seaweedfs/bin/weed")
SERVICES = ("master", "volume", "filer", "s3")
START_SECONDS_MAX = 120
ADMIN_KEY = "TESTADMIN"
# Only recent versions have these options. They turn off further listeners, and make a missing bucket an error.
RECENT_OPTIONS = {"s3.port.iceberg": "0", "s3.port.lance": "0", "s3.autoCreateBucket": "false"}


def listening_addresses(pid: int) -> list[str]:
    """Returns the IP addresses on which a process listens, in the hexadecimal form of /proc."""
    own = set()
    for descriptor in Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # The process may have closed it meanwhile.
            own.add(os.readlink(descriptor))
    tables = [path for path in (Path(f"/proc/{pid}/net/tcp"), Path(f"/proc/{pid}/net/tcp6")) if path.exists()]
    rows = [line.split() for table in tables for line in table.read_text().splitlines()[1:]]
    return [row[1].partition(":")[0] for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in own]


class SeaweedFS:
    """One SeaweedFS process with one bucket. Its data and its log are in `directory`, and survive a restart."""

    def __init__(self, directory: Path, bucket: str) -> None:
        if not WEED.exists():
            raise RuntimeError(f"{WEED} is missing: run make drill WHAT=object-store, or set WEED to the program")
        self.directory = directory.resolve()
        self.bucket = bucket
        self.access_key = "TEST" + secrets.token_hex(8).upper()
        self.secret_key = secrets.token_hex(20)
        ports = free_ports(2 * len(SERVICES))
        self._ports = dict(zip(SERVICES, ports[::2], strict=True))
        self._grpc_ports = dict(zip(SERVICES, ports[1::2], strict=True))
        self.port = self._ports["s3"]
        self._process: Process | None = None
        # The program looks for configuration files in its home, and for credentials in its environment.
        self._environment = {"HOME": str(self.directory), "PATH": os.environ["PATH"]}
        self.directory.mkdir(parents=True, exist_ok=True)

    def version(self) -> str:
        return self._output_of("version").splitlines()[0]

    def start(self) -> None:
        """Starts the process, and returns when the bucket accepts objects."""
        # The tests get no right to create buckets, because an upload would then create a missing one.
        users = [("test", self.access_key, ["Read", "List", "Write"]), ("admin", ADMIN_KEY, ["Admin"])]
        identities = [
            {"name": name, "credentials": [{"accessKey": key, "secretKey": self.secret_key}], "actions": actions}
            for name, key, actions in users
        ]
        (self.directory / "identities.json").write_text(json.dumps({"identities": identities}))
        command = [str(WEED), "server", *self._options()]
        process = Process(command, self.directory / "log", self._environment, cwd=self.directory)
        process.start()
        self._process = process
        try:
            self._await_bucket(process)
            if set(listening_addresses(process.pid)) != {"0100007F"}:
                raise RuntimeError(f"SeaweedFS listens on another address than {HOST}: see {self.directory}/log")
        except BaseException:
            self.stop()
            raise

    def stop(self) -> None:
        """Kills the process."""
        if self._process is None:
            return
        self._process.kill()
        self._process = None
        for service, port in self._grpc_ports.items():
            Path(f"/tmp/seaweedfs-{service}-grpc-{port}.sock").unlink(missing_ok=True)

    def sizes(self, prefix: str) -> dict[str, int]:
        """Returns the size of each object whose name starts with `prefix`."""
        sizes: dict[str, int] = {}
        while True:
            query = urllib.parse.urlencode({"list-type": 2, "prefix": prefix, "start-after": max(sizes, default="")})
            command = [*self._curl("GET"), "--fail", f"http://{HOST}:{self.port}/{self.bucket}?{query}"]
            page = ET.fromstring(subprocess.check_output(command))
            for item in page.iterfind("{*}Contents"):
                sizes[item.findtext("{*}Key", "")] = int(item.findtext("{*}Size", ""))
            if page.findtext("{*}IsTruncated") != "true":
                return sizes

    def _output_of(self, *arguments: str) -> str:
        command = [str(WEED), *arguments]
        done = subprocess.run(command, cwd=self.directory, env=self._environment, capture_output=True, check=False)
        return (done.stdout + done.stderr).decode()

    def _options(self) -> list[str]:
        options = {
            "dir": str(self.directory),
            "ip": HOST,
            "ip.bind": HOST,
            "master.telemetry": "false",
            "master.peers": "none",
            "master.volumeSizeLimitMB": "1024",
            "volume.max": "200",
            "volume.minFreeSpace": "200MiB",
            "filer.localSocket": "filer.sock",
            "s3": "true",
            "s3.localSocket": "s3.sock",
            "s3.config": str(self.directory / "identities.json"),
        }
        for service in SERVICES:
            options[f"{service}.port"] = str(self._ports[service])
            options[f"{service}.port.grpc"] = str(self._grpc_ports[service])
        known = self._output_of("server", "-h").split()
        options |= {name: value for name, value in RECENT_OPTIONS.items() if f"-{name}" in known}
        return [f"-{name}={value}" for name, value in options.items()]

    def _await_bucket(self, process: Process) -> None:
        deadline = time.monotonic() + START_SECONDS_MAX
        probe = f"{self.bucket}/ready"
        while not (
            self._request("PUT", self.bucket) in (200, 409)
            and self._request("PUT", probe, "ready") == 200
            # A new store accepts one upload, and then stalls the next ones until it is about 15 seconds old.
            and self._request("PUT", probe, "ready") == 200
            and self._request("DELETE", probe) == 204
        ):
            if process.has_exited or time.monotonic() > deadline:
                raise RuntimeError(f"SeaweedFS has not started: see {self.directory}/log")
            time.sleep(0.2)

    def _curl(self, method: str) -> list[str]:
        """Returns the start of a command that sends a signed request."""
        command = ["curl", "--disable", "--silent", "--noproxy", "*", "--max-time", "20", "--request", method]
        command += ["--aws-sigv4", f"aws:amz:{REGION}:s3", "--user", f"{ADMIN_KEY}:{self.secret_key}"]
        return [*command, "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]

    def _request(self, method: str, path: str, body: str = "") -> int:
        """Sends a signed request. Returns the status, or 0 if there is no reply."""
        command = self._curl(method)
        if body:
            command += ["--header", "Content-Type: text/plain", "--data-binary", body]
        command += ["--output", os.devnull, "--write-out", "%{http_code}", f"http://{HOST}:{self.port}/{path}"]
        return int(subprocess.run(command, capture_output=True, check=False).stdout or b"0")
