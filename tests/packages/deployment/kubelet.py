"""Plays the kubelet without containers. It runs the updater's script, and lets the test decide how each node fares."""

import http.server
import os
import signal
import socketserver
import subprocess
import threading
from collections.abc import Callable
from typing import Any, Literal

from control_plane import ControlPlane, is_stopping
from harness.processes import HOST
from release import expand
from steps import Json, wait_until

# A "silent" node is down, but Kubernetes has not noticed. A "needed" node is ready, but refuses to be stopped.
State = Literal["ready", "down", "silent", "needed"]


class Node(socketserver.TCPServer):
    """Answers the probes of one pod. Its port is fixed, so it has a loopback address of its own."""

    allow_reuse_address = True

    def __init__(self, ordinal: int, test_number: int) -> None:
        self.address = f"127.{test_number // 256}.{test_number % 256}.{ordinal + 1}"
        self.state: State = "ready"
        node = self

        class Probes(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                if node.state != "silent":
                    passing = {"/ready": ("ready", "needed"), "/ready?to=stop": ("ready",)}[self.path]
                    self.send_response(200 if node.state in passing else 503)
                    self.end_headers()

            def log_message(self, *_: Any) -> None:
                pass

        super().__init__((self.address, 8379), Probes)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Updater:
    """Runs the command of an updater's pod, with that pod's variables and rights."""

    def __init__(self, plane: ControlPlane, pod: Json) -> None:
        (container,) = pod["spec"]["containers"]
        folder = plane.account_folder(pod)
        self.ready_file = folder / "ready"
        self.log = folder / "log"
        env = {entry["name"]: entry["value"] for entry in container["env"]}
        self.checksum = env["VALUES_CHECKSUM"]
        env |= {"KUBERNETES_SERVICE_HOST": HOST, "KUBERNETES_SERVICE_PORT": str(plane.port), "PAUSE_SECONDS": "0.2"}
        env |= {"ACCOUNT_FOLDER": str(folder), "READY_FILE": str(self.ready_file), "PATH": os.environ["PATH"]}
        command = [expand(word, env) for word in container["command"]]
        with self.log.open("w") as log:
            self._process = subprocess.Popen(command, env=env, stdout=log, stderr=log, start_new_session=True)

    def kill(self) -> None:
        os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()


class Kubelet:
    def __init__(self, plane: ControlPlane, size: int) -> None:
        self.nodes = [Node(ordinal, plane.port) for ordinal in range(size)]
        self.pods: dict[int, Json] = {}  # by ordinal
        self.updaters: dict[str, Updater] = {}  # by the names of their pods
        self._plane = plane

    def step(self) -> None:
        self.pods = {int(name.rpartition("-")[2]): pod for name, pod in self._plane.pods("beachdb").items()}
        for ordinal, pod in self.pods.items():
            self._plane.report(pod, self.nodes[ordinal].address, ready=self.nodes[ordinal].state != "down")
        for name, pod in self._plane.pods("beachdb-updater").items():
            if is_stopping(pod):
                if name in self.updaters:
                    self.updaters.pop(name).kill()
                self._plane.remove(name)
            elif name in self.updaters:
                self._plane.report(pod, HOST, ready=self.updaters[name].ready_file.exists())
            elif not pod["spec"]["containers"][0]["image"].endswith(":missing"):
                self.updaters[name] = Updater(self._plane, pod)

    def run_until(self, what: str, condition: Callable[[], object]) -> None:
        def step_and_test() -> object:
            self.step()
            return condition()

        wait_until(what, step_and_test)

    def stopping(self) -> list[int]:
        return sorted(ordinal for ordinal, pod in self.pods.items() if is_stopping(pod))

    def close(self) -> None:
        """Kills the updaters. The next step would start them again."""
        while self.updaters:
            self.updaters.popitem()[1].kill()
