"""Translates the rendered manifests into pods, as the kubelet and the StatefulSet controller would."""

import base64
import os
import re
import tempfile
import time
from pathlib import Path

from container import ContainerSpec, Mount
from deployment import Deployment
from helm import NAMESPACE, Helm, of_kind
from load import Access
from pod import Host, HttpProbe, Pod, PodSpec
from steps import Failure, Json, check

DOMAIN = f"{NAMESPACE}.svc.cluster.local"
RESOLVER_LINES = [f"search {DOMAIN} svc.cluster.local cluster.local", "options ndots:5"]
# Container runs every process in this way, so the chart must ask for exactly that.
SECURITY = {"allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}}
APPLIED_FIELDS = {"command", "args", "env", "envFrom", "volumeMounts", "securityContext", "ports", "readinessProbe"}
OTHER_FIELDS = {"name", "image", "imagePullPolicy", "terminationMessagePolicy", "resources", "livenessProbe"}
Secrets = dict[str, dict[str, str]]


def expand(text: str, env: dict[str, str]) -> str:
    """Replaces $(NAME) and $$ by the rules of Kubernetes, which leave an unknown name as it is."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda found: "$" if found[0] == "$$" else env.get(found[1], found[0]), text)


def give_to_group(path: Path, group: int, mode: int) -> None:
    os.chown(path, 0, group)
    path.chmod(mode)


class Release(Deployment):
    def __init__(self, host: Host, helm: Helm, name: str, values: Json, existing_secrets: Secrets) -> None:
        super().__init__(host, 0)
        self.values: Json = {}
        self._helm = helm
        self._release = name
        self._secrets = dict(existing_secrets)
        self._manifests: list[Json] = []
        self.apply(values)

    def apply(self, changes: Json) -> None:
        """Renders the chart with changed values. Only pods that are created afterwards use the result."""
        self.values = self.values | changes
        self._manifests = self._helm.render(self._release, self.values, installed=self._manifests)
        (stateful_set,) = of_kind(self._manifests, "StatefulSet").values()
        self.name: str = stateful_set["metadata"]["name"]
        self._set: Json = stateful_set["spec"]
        self._pod: Json = self._set["template"]["spec"]
        self.server: Json = self._pod["containers"][0]
        self.size = self._set["replicas"]
        for name, secret in of_kind(self._manifests, "Secret").items():
            self._secrets[name] = {key: base64.b64decode(value).decode() for key, value in secret["data"].items()}

    def _port(self, name: str) -> int:
        return next(int(port["containerPort"]) for port in self.server["ports"] if port["name"] == name)

    def probe(self, name: str) -> HttpProbe:
        request = self.server[name]["httpGet"]
        return HttpProbe(self._port(request["port"]), request["path"], request["scheme"] == "HTTPS")

    def volume(self, ordinal: int) -> Path:
        (claim,) = self._set["volumeClaimTemplates"]
        return self.host.folder / f"{claim['metadata']['name']}-{self.name}-{ordinal}"

    def _create_volumes(self, ordinal: int) -> dict[str, Path]:
        group = self._pod["securityContext"]["fsGroup"]
        claimed = self.volume(ordinal)
        if not claimed.exists():
            claimed.mkdir()
            (claimed / "lost+found").mkdir(mode=0o700)
            give_to_group(claimed, group, 0o2775)
        folders = {self._set["volumeClaimTemplates"][0]["metadata"]["name"]: claimed}
        for volume in self._pod["volumes"]:
            folder = folders[volume["name"]] = Path(tempfile.mkdtemp(prefix="volume-", dir=self.host.folder))
            give_to_group(folder, group, 0o2775)
            if "emptyDir" in volume:
                continue
            source = volume["secret"]
            data = self._secrets[source["secretName"]]
            paths = {item["key"]: item["path"] for item in source.get("items", [])} or {key: key for key in data}
            (folder / "..data").mkdir()
            for key, path in paths.items():
                (folder / "..data" / path).write_text(data[key])
                give_to_group(folder / "..data" / path, group, source["defaultMode"])
                (folder / path).symlink_to(f"..data/{path}")
        return folders

    def _container_spec(self, container: Json, pod_name: str, volumes: dict[str, Path]) -> ContainerSpec:
        unknown = set(container) - APPLIED_FIELDS - OTHER_FIELDS
        if unknown or container["securityContext"] != SECURITY:
            raise Failure(f"the test cannot run the container {container['name']}: {unknown or 'securityContext'}")
        env: dict[str, str] = {}
        for source in container.get("envFrom", []):
            env |= self._secrets[source["secretRef"]["name"]]
        fields = {"metadata.name": pod_name}
        for entry in container["env"]:
            if "valueFrom" in entry:
                env[entry["name"]] = fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
            else:
                env[entry["name"]] = expand(entry["value"], env)
        command = container.get("command", self.host.image.entrypoint) + container.get("args", [])
        security = self._pod["securityContext"]
        return ContainerSpec(
            command=[expand(word, env) for word in command],
            env=env,
            user=f"{security['runAsUser']}:{security['runAsGroup']}",
            mounts=[
                Mount(volumes[mount["name"]], mount["mountPath"], mount.get("readOnly", False))
                for mount in container["volumeMounts"]
            ],
            groups=(security["fsGroup"],),
        )

    def pod_spec(self, ordinal: int) -> PodSpec:
        name = f"{self.name}-{ordinal}"
        volumes = self._create_volumes(ordinal)
        containers = [*self._pod.get("initContainers", []), self.server]
        specs = [self._container_spec(container, name, volumes) for container in containers]
        return PodSpec(name, specs, self.probe("readinessProbe"), RESOLVER_LINES)

    def dns_names(self, pod: Pod) -> list[str]:
        name = self._set["serviceName"]
        service = of_kind(self._manifests, "Service")[name]["spec"]
        is_published = pod.ready_since is not None or service.get("publishNotReadyAddresses", False)
        if service.get("clusterIP") != "None" or not is_published:
            return []
        return [f"{name}.{DOMAIN}", f"{pod.spec.name}.{name}.{DOMAIN}"]

    def access(self) -> Access:
        (port,) = of_kind(self._manifests, "Service")[self.name]["spec"]["ports"]
        ca = None
        if "tls" in self.values:
            ca = self.host.folder / f"{self.name}-ca.crt"
            ca.write_text(self._secrets[self.values["tls"]["secret"]]["ca.crt"])
        password = self._secrets[f"{self.name}-password"]["password"]
        return Access(self._port(port["targetPort"]), password, ca, f"{self.name}.{DOMAIN}")

    def connect_options(self, pod: Pod) -> list[str]:
        tls = ["--tls-ca", "/etc/beachdb/tls/ca.crt"] if "tls" in self.values else []
        return ["--connect", f"{pod.spec.name}.{self._set['serviceName']}.{DOMAIN}:6379", *tls]

    def _await_all_available(self) -> None:
        def is_available(pod: Pod) -> bool:
            return pod.ready_since is not None and time.monotonic() >= pod.ready_since + self._set["minReadySeconds"]

        self.wait_until("all pods are available", lambda: all(map(is_available, self.pods.values())))

    def upgrade(self, changes: Json) -> None:
        """Scales the release, and then replaces the old pods one by one, starting with the last."""
        old = sorted(self.pods, reverse=True)
        self.apply(changes)
        self.create_missing()
        for ordinal in old:
            if ordinal < self.size:
                self._await_all_available()
            code = self.stop(ordinal, self._pod["terminationGracePeriodSeconds"])
            check(f"{self.name}-{ordinal} stops cleanly within its grace period", code, 0)
            self.create_missing()
