"""Runs etcd, the API server and the controllers of Kubernetes on loopback. The caller plays the kubelet."""

import base64
import contextlib
import http.client
import json
import os
import secrets
import ssl
import tempfile
from collections.abc import Iterator
from pathlib import Path

from harness.processes import HOST, Process, free_ports
from helm import HELM, NAMESPACE
from network import GATEWAY
from steps import ROOT, Failure, Json, run, wait_until

PROGRAMS = Path(os.environ.get("KUBERNETES_BIN") or ROOT / "build/conda/kubernetes/bin")
CORE = f"/api/v1/namespaces/{NAMESPACE}"
APPS = f"/apis/apps/v1/namespaces/{NAMESPACE}"
# A pod that became ready at this time need not wait for minReadySeconds.
LONG_AGO = "2020-01-01T00:00:00Z"


def is_stopping(pod: Json) -> bool:
    return "deletionTimestamp" in pod["metadata"]


class ControlPlane:
    def __init__(self, parent: Path) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="kubernetes-", dir=parent))
        self.port, *self._etcd_ports = free_ports(3)
        self._token = secrets.token_hex(16)
        self._processes: dict[str, Process] = {}
        # With this environment, the programs know none of the user's clusters.
        self._env = {"HOME": str(self.folder), "PATH": os.environ["PATH"], "KUBECONFIG": f"{self.folder}/config"}
        self._certificate = self.folder / "tls.crt"
        self._write_credentials()
        self._tls = ssl.create_default_context(cafile=self._certificate)

    def _write_credentials(self) -> None:
        key = self.folder / "tls.key"
        run("openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key)
        names = ["-subj", "/CN=kubernetes", "-addext", f"subjectAltName=IP:{HOST},IP:{GATEWAY}"]
        run("openssl", "req", "-x509", "-key", key, *names, "-out", self._certificate)
        (self.folder / "tokens").write_text(f"{self._token},admin,1,system:masters\n")
        authority = base64.b64encode(self._certificate.read_bytes()).decode()
        cluster = {"server": f"https://{HOST}:{self.port}", "certificate-authority-data": authority}
        config = {
            "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": NAMESPACE}}],
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self._token}}],
        }
        (self.folder / "config").write_text(json.dumps(config))

    def _start(self, program: str, options: str) -> None:
        command = [str(PROGRAMS / program), *options.split()]
        self._processes[program] = Process(command, self.folder / f"{program}.log", self._env, cwd=self.folder)
        self._processes[program].start()

    def _has(self, path: str) -> bool:
        if ended := [program for program, process in self._processes.items() if process.has_exited]:
            raise Failure(f"{ended} has ended: see its log in {self.folder}")
        try:
            return self._send("GET", path, None)[0] == 200
        except OSError:
            return False

    def _start_all(self) -> None:
        etcd, peer = (f"http://{HOST}:{port}" for port in self._etcd_ports)
        self._start(
            "etcd",
            f"--unsafe-no-fsync --listen-client-urls={etcd} --advertise-client-urls={etcd} "
            f"--listen-peer-urls={peer} --initial-advertise-peer-urls={peer} --initial-cluster=default={peer}",
        )
        self._start(
            "kube-apiserver",
            f"--etcd-servers={etcd} --bind-address={HOST} --advertise-address={HOST} --secure-port={self.port} "
            "--tls-cert-file=tls.crt --tls-private-key-file=tls.key --token-auth-file=tokens "
            "--authorization-mode=RBAC --endpoint-reconciler-type=none --service-cluster-ip-range=198.51.100.0/24 "
            "--service-account-issuer=test --service-account-key-file=tls.key "
            "--service-account-signing-key-file=tls.key",
        )
        wait_until("the API server is ready", lambda: self._has("/readyz"))
        self._start(
            "kube-controller-manager",
            "--kubeconfig=config --leader-elect=false --secure-port=0 "
            "--controllers=statefulset,deployment,replicaset,disruption,serviceaccount",
        )
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        self.request("POST", "/api/v1/namespaces", {"metadata": {"name": NAMESPACE, "labels": labels}})
        wait_until("the controllers run", lambda: self._has(f"{CORE}/serviceaccounts/default"))

    @contextlib.contextmanager
    def running(self) -> Iterator["ControlPlane"]:
        try:
            self._start_all()
            yield self
        finally:
            for process in reversed(self._processes.values()):
                process.kill()

    def _send(self, method: str, path: str, body: Json | None) -> tuple[int, str]:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": kind}
        with contextlib.closing(http.client.HTTPSConnection(HOST, self.port, timeout=60, context=self._tls)) as link:
            link.request(method, path, None if body is None else json.dumps(body), headers)
            response = link.getresponse()
            return response.status, response.read().decode()

    def request(self, method: str, path: str, body: Json | None = None) -> Json:
        status, text = self._send(method, path, body)
        if status >= 300:
            raise Failure(f"{method} {path}: {text}")
        reply: Json = json.loads(text)
        return reply

    def helm(self, *arguments: str | Path) -> str:
        return run(HELM, *arguments, env=self._env)

    def pods(self, application: str) -> dict[str, Json]:
        """Returns the pods of an application by their names. Assigns each to a machine, so that it ends gracefully."""
        listed = self.request("GET", f"{CORE}/pods?labelSelector=app.kubernetes.io/name={application}")
        pods = {pod["metadata"]["name"]: pod for pod in listed["items"]}
        for name, pod in list(pods.items()):
            if "nodeName" not in pod["spec"]:
                binding = {"metadata": {"name": name}, "target": {"name": "machine"}}
                if self._send("POST", f"{CORE}/pods/{name}/binding", binding)[0] >= 300:
                    del pods[name]  # A controller has deleted it meanwhile.
        return pods

    def report(self, pod: Json, address: str, *, ready: bool) -> None:
        """Sets the status of a pod, unless it has that readiness already."""
        condition = {"type": "Ready", "status": str(ready), "lastTransitionTime": LONG_AGO, "lastProbeTime": None}
        if condition not in pod["status"].get("conditions", []):
            status = {"phase": "Running", "podIP": address, "conditions": [condition]}
            self.request("PATCH", f"{CORE}/pods/{pod['metadata']['name']}/status", {"status": status})

    def remove(self, name: str) -> None:
        """Reports that the containers of a pod have ended."""
        self.request("DELETE", f"{CORE}/pods/{name}", {"gracePeriodSeconds": 0})

    def account_folder(self, pod: Json) -> Path:
        """Returns a new folder with the files through which a pod acts as its service account."""
        folder = Path(tempfile.mkdtemp(prefix="account-", dir=self.folder))
        folder.chmod(0o755)
        issued = self.request("POST", f"{CORE}/serviceaccounts/{pod['spec']['serviceAccountName']}/token", {})
        (folder / "token").write_text(issued["status"]["token"])
        (folder / "ca.crt").write_bytes(self._certificate.read_bytes())
        return folder
