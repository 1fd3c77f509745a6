"""Creates and deletes the pods of one cluster, and keeps their DNS records current."""

import json
import shutil
import signal
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from pathlib import Path

from load import Access
from pod import Host, Pod, PodSpec
from steps import WAIT_SECONDS_MAX, Json, wait_until


class Deployment(ABC):
    """A subclass translates the manifests of Kubernetes or Compose. Pods run only during `wait_until`."""

    def __init__(self, host: Host, size: int) -> None:
        self.host = host
        self.size = size
        self.pods: dict[int, Pod] = {}  # by ordinal
        self.endpoints: list[str] = []  # the addresses of the ready pods; clients read it on their threads

    @abstractmethod
    def pod_spec(self, ordinal: int) -> PodSpec: ...

    @abstractmethod
    def volume(self, ordinal: int) -> Path: ...

    @abstractmethod
    def dns_names(self, pod: Pod) -> list[str]: ...

    @abstractmethod
    def access(self) -> Access: ...

    @abstractmethod
    def connect_options(self, pod: Pod) -> list[str]:
        """Returns the options with which beach reaches the server from within its pod."""

    def _publish(self) -> None:
        records: dict[str, list[str]] = {}
        for pod in self.pods.values():
            for name in self.dns_names(pod):
                records.setdefault(name, []).append(pod.address)
        self.host.network.records = records
        self.endpoints = [pod.address for pod in self.pods.values() if pod.ready_since is not None]

    def wait_until(self, what: str, condition: Callable[[], object], seconds: float = WAIT_SECONDS_MAX) -> None:
        def step_and_test() -> object:
            for pod in self.pods.values():
                pod.step()
            self._publish()
            return condition()

        wait_until(what, step_and_test, seconds)

    def create(self, ordinal: int, address: str | None = None) -> Pod:
        self.pods[ordinal] = Pod(self.host, self.pod_spec(ordinal), address or self.host.network.new_address())
        return self.pods[ordinal]

    def create_missing(self) -> None:
        for ordinal in sorted(set(range(self.size)) - set(self.pods)):
            self.create(ordinal)

    def _delete(self, ordinals: list[int], number: signal.Signals, seconds: float) -> list[int | None]:
        pods = [self.pods[ordinal] for ordinal in ordinals]
        for pod in pods:
            pod.terminate(number)
        self.wait_until("the pods have ended", lambda: all(pod.exit_code() is not None for pod in pods), seconds)
        for ordinal in ordinals:
            self.host.network.detach(self.pods.pop(ordinal).address)
        self._publish()
        return [pod.exit_code() for pod in pods]

    def stop(self, ordinal: int, grace_seconds: float) -> int | None:
        """Deletes a pod gracefully, and returns the exit code of its server."""
        return self._delete([ordinal], signal.SIGTERM, grace_seconds)[0]

    def kill(self, ordinals: Iterable[int]) -> None:
        self._delete(list(ordinals), signal.SIGKILL, WAIT_SECONDS_MAX)

    def lose_volume(self, ordinal: int) -> None:
        self.kill([ordinal])
        shutil.rmtree(self.volume(ordinal))

    def status(self, ordinal: int) -> Json:
        """Returns the report of `beach cluster status` in a pod, or an empty one if the server is silent."""
        pod = self.pods[ordinal]
        _, output = pod.execute("beach", *self.connect_options(pod), "cluster", "status", "--json")
        report: Json = json.loads(output) if output.startswith("{") else {}
        return report

    def await_health(self) -> Json:
        """Waits until all pods are ready, and are exactly the voters. Returns the first pod's report."""
        report: Json = {}

        def is_healthy() -> bool:
            nonlocal report
            report = self.status(0) if len(self.endpoints) == self.size else {}
            voters = [member["voter"] for member in report.get("members", [])]
            return bool(report.get("healthy")) and voters == [True] * self.size

        self.wait_until("the cluster is healthy", is_healthy)
        return report
