"""Runs the containers of one node in order, restarts them when they end, and probes the server."""

import http.client
import signal
import ssl
import time
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from container import Container, ContainerSpec, Mount
from image import Image
from network import GATEWAY, Network

RESTART_PAUSE_SECONDS = 1


@dataclass(frozen=True)
class Host:
    """The machine on which all pods run. `folder` holds their volumes and logs."""

    image: Image
    network: Network
    folder: Path


@dataclass(frozen=True)
class HttpProbe:
    port: int
    path: str
    uses_tls: bool

    def passes(self, address: str) -> bool:
        connection = http.client.HTTPConnection(address, self.port, timeout=2)
        if self.uses_tls:
            # Like the kubelet, the probe accepts any certificate.
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
            connection = http.client.HTTPSConnection(address, self.port, timeout=2, context=context)
        try:
            connection.request("GET", self.path)
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()


@dataclass(frozen=True)
class PodSpec:
    name: str
    containers: list[ContainerSpec]  # The last one keeps running. Each of the others must succeed first.
    readiness: HttpProbe | None
    resolver_lines: list[str] = field(default_factory=list)


class Pod:
    def __init__(self, host: Host, spec: PodSpec, address: str) -> None:
        self.spec = spec
        self.address = address
        self.log = host.folder / f"{spec.name}-{address}.log"
        self.ready_since: float | None = None
        self.restarts = 0
        self._host = host
        self._network = host.network.attach(address)
        self._files = self._write_name_files()
        self._stage = 0
        self._container: Container | None = None
        self._start_at = 0.0
        self._is_terminating = False

    def _write_name_files(self) -> list[Mount]:
        lines = {
            "resolv.conf": [f"nameserver {GATEWAY}", *self.spec.resolver_lines],
            "hosts": ["127.0.0.1 localhost", f"{self.address} {self.spec.name}"],
        }
        mounts = []
        for name, content in lines.items():
            mounts.append(Mount(self._host.folder / f"{self.spec.name}.{name}", f"/etc/{name}", read_only=True))
            mounts[-1].source.write_text("\n".join(content) + "\n")
        return mounts

    def _start(self, spec: ContainerSpec, log: Path) -> Container:
        spec = replace(spec, mounts=self._files + spec.mounts)
        return Container(self._host.image, spec, self.spec.name, self._network, log)

    def step(self) -> None:
        """Starts the next container if it is due, and probes the server."""
        if self._is_terminating:
            return
        if self._container is not None and (code := self._container.exit_code()) is not None:
            self._container = None
            if code == 0 and self._stage + 1 < len(self.spec.containers):
                self._stage += 1
            else:
                self.restarts += 1
                self._start_at = time.monotonic() + RESTART_PAUSE_SECONDS
        if self._container is None and time.monotonic() >= self._start_at:
            self._container = self._start(self.spec.containers[self._stage], self.log)
        if self.spec.readiness is None or not self.spec.readiness.passes(self.address):
            self.ready_since = None
        elif self.ready_since is None:
            self.ready_since = time.monotonic()

    def execute(self, *command: str, mounts: Sequence[Mount] = (), container: int = -1) -> tuple[int, str]:
        """Runs a command with a container's environment, user and mounts. Returns its exit code and output."""
        model = self.spec.containers[container]
        output = self._host.folder / "command.out"
        output.write_text("")
        spec = replace(model, command=list(command), mounts=[*model.mounts, *mounts])
        return self._start(spec, output).wait(120), output.read_text()

    def terminate(self, number: signal.Signals) -> None:
        self._is_terminating = True
        self.ready_since = None
        if self._container is not None:
            self._container.send(number)

    def exit_code(self) -> int | None:
        """Returns None while the container of a terminated pod runs."""
        return 0 if self._container is None else self._container.exit_code()
