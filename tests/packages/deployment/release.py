"""Translates the rendered manifests into pods, as the kubelet would. A real control plane directs each upgrade."""

import base64
import contextlib
import os
import re
import signal
import tempfile
from collections.abc import Iterator
from pathlib import Path

from container import ContainerSpec, Mount
from control_plane import ControlPlane, is_stopping
from deployment import Deployment
from helm import CHART, NAMESPACE, Helm, of_kind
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
        self._projections: list[tuple[Json, Path]] = []  # the volumes of Secrets and ConfigMaps, with their folders
        self.apply(values)

    def apply(self, changes: Json) -> None:
        """Renders the chart with changed values. Existing pods see only the changes of their mounted files."""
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
        self._project_files()

    def change_secret(self, name: str, data: dict[str, str]) -> None:
        self._secrets[name] = data
        self._project_files()

    def _project_files(self) -> None:
        for volume, folder in self._projections:
            self._project(volume, folder)

    def _project(self, volume: Json, folder: Path) -> None:
        """Replaces all files of a volume at once, by changing the link ..data."""
        if source := volume.get("secret"):
            data = self._secrets[source["secretName"]]
        else:
            source = volume["configMap"]
            data = of_kind(self._manifests, "ConfigMap")[source["name"]]["data"]
        group = self._pod["securityContext"]["fsGroup"]
        version = Path(tempfile.mkdtemp(prefix="..", dir=folder))
        version.chmod(0o755)
        paths = {item["key"]: item["path"] for item in source.get("items", [])} or {key: key for key in data}
        for key, path in paths.items():
            (version / path).write_text(data[key])
            give_to_group(version / path, group, source.get("defaultMode", 0o644))
            if not (folder / path).is_symlink():
                (folder / path).symlink_to(f"..data/{path}")
        (folder / "..next").symlink_to(version.name)
        (folder / "..next").replace(folder / "..data")

    def _port(self, name: str) -> int:
        return next(int(port["containerPort"]) for port in self.server["ports"] if port["name"] == name)

    def probe(self, name: str) -> HttpProbe:
        request = self.server[name]["httpGet"]
        return HttpProbe(self._port(request["port"]), request["path"], request["scheme"] == "HTTPS")

    def volume(self, ordinal: int) -> Path:
        (claim,) = self._set["volumeClaimTemplates"]
        return self.host.folder / f"{claim['metadata']['name']}-{self.name}-{ordinal}"

    def _claim_volume(self, ordinal: int) -> dict[str, Path]:
        claimed = self.volume(ordinal)
        if not claimed.exists():
            claimed.mkdir()
            (claimed / "lost+found").mkdir(mode=0o700)
            give_to_group(claimed, self._pod["securityContext"]["fsGroup"], 0o2775)
        return {self._set["volumeClaimTemplates"][0]["metadata"]["name"]: claimed}

    def _create_volumes(self, pod: Json) -> dict[str, Path]:
        folders = {}
        for volume in pod["volumes"]:
            folder = folders[volume["name"]] = Path(tempfile.mkdtemp(prefix="volume-", dir=self.host.folder))
            give_to_group(folder, pod["securityContext"]["fsGroup"], 0o2775)
            if "emptyDir" not in volume:
                self._project(volume, folder)
                self._projections.append((volume, folder))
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
        volumes = self._claim_volume(ordinal) | self._create_volumes(self._pod)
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

    def _template_of(self, kind: str) -> Json:
        (manifest,) = of_kind(self._manifests, kind).values()
        template: Json = manifest["spec"]["template"]
        return template

    @contextlib.contextmanager
    def _tool_pod(self, template: Json) -> Iterator[Pod]:
        """Provides a pod that is not a node. Its container starts with its first step."""
        (container,) = template["spec"]["containers"]
        name = f"{self.name}-{container['name']}"
        spec = self._container_spec(container, name, self._create_volumes(template["spec"]))
        pod = Pod(self.host, PodSpec(name, [spec], None, RESOLVER_LINES), self.host.network.new_address())
        try:
            yield pod
        finally:
            pod.terminate(signal.SIGKILL)
            self.host.network.detach(pod.address)

    def run_job(self) -> None:
        with self._tool_pod(self._template_of("Job")) as job:
            job.step()
            self.wait_until("the Job has ended", lambda: job.exit_code() is not None)
            check("the Job succeeds", job.exit_code(), 0)

    def _obey(self, plane: ControlPlane) -> None:
        """Starts and stops the pods as the control plane says, and reports their readiness to it."""
        for name, listed in plane.pods("beachdb").items():
            ordinal = int(name.rpartition("-")[2])
            pod = self.pods.get(ordinal) or self.create(ordinal)
            if not is_stopping(listed):
                plane.report(listed, pod.address, ready=pod.ready_since is not None)
                continue
            others = [self.pods.get(each) for each in range(self.size) if each != ordinal]
            check(f"all others are ready when {name} stops", all(each and each.ready_since for each in others))
            code = self.stop(ordinal, self._pod["terminationGracePeriodSeconds"])
            check("it stops cleanly within its grace period", code, 0)
            plane.remove(name)

    def _run_updater(self, plane: ControlPlane) -> None:
        template = self._template_of("Deployment")
        with self._tool_pod(template) as updater:
            (spec,) = updater.spec.containers
            host, port = self.host.network.publish(plane.port).split(":")
            spec.env.update(KUBERNETES_SERVICE_HOST=host, KUBERNETES_SERVICE_PORT=port)
            # In the image, /var/run is a link to /run.
            account = "/run/secrets/kubernetes.io/serviceaccount"
            spec.mounts.append(Mount(plane.account_folder(template), account, read_only=True))
            probe = template["spec"]["containers"][0]["readinessProbe"]["exec"]["command"]

            def is_done() -> bool:
                updater.step()
                self._obey(plane)
                return "all pods are current" in updater.log.read_text()

            self.wait_until("the updater is done", is_done)
            check("the updater is ready, and has not failed", (updater.execute(*probe)[0], updater.restarts), (0, 0))

    def upgrade(self, changes: Json) -> None:
        """Installs the running release into a control plane, and upgrades it there."""
        old = set(self.pods.values())
        with ControlPlane(self.host.folder).running() as plane:
            plane.helm("install", self._release, CHART, "--no-hooks", "--values", self._helm.values_file(self.values))
            self.wait_until("Kubernetes knows the pods", lambda: len(plane.pods("beachdb")) == self.size)
            self._obey(plane)
            self.apply(changes)
            plane.helm("upgrade", self._release, CHART, "--no-hooks", "--values", self._helm.values_file(self.values))
            self._run_updater(plane)
        check("every pod is replaced", old.isdisjoint(self.pods.values()))
