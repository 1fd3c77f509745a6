"""Lets Compose validate and expand the Compose file, and translates its services into pods."""

import json
import os
import secrets
import shutil
from pathlib import Path

from container import ContainerSpec, Mount
from deployment import Deployment
from load import Access
from pod import Host, HttpProbe, Pod, PodSpec
from steps import ROOT, Failure, Json, run

COMPOSE = os.environ.get("COMPOSE") or str(ROOT / "build/conda/compose/bin/docker-compose")
# The pods run in this way, so the file must ask for exactly that.
SECURITY = {"read_only": True, "cap_drop": ["ALL"], "security_opt": ["no-new-privileges:true"]}


def expand(file: Path, folder: Path) -> Json:
    """Copies a Compose file into a folder, and returns the project as Compose understands it there."""
    # The command `config` needs no Docker engine. The environment holds none of the user's AWS variables.
    environment = {"HOME": str(folder), "PATH": os.environ["PATH"], "DOCKER_HOST": f"unix://{folder}/absent"}
    text = run(COMPOSE, "--file", shutil.copy(file, folder), "config", "--format", "json", env=environment)
    project: Json = json.loads(text.replace("$$", "$"))  # The output escapes each dollar sign again.
    return project


class ComposeProject(Deployment):
    def __init__(self, host: Host) -> None:
        self._folder = host.folder / "compose"
        (self._folder / "secrets").mkdir(parents=True, mode=0o700)
        for name in ("password", "peer-secret"):
            (self._folder / "secrets" / name).write_text(secrets.token_hex(32) + "\n")
        self._project = expand(ROOT / "packaging/container/compose.yaml", self._folder)
        self._names = sorted(self._project["services"])
        super().__init__(host, len(self._names))

    def _service(self, ordinal: int) -> Json:
        service: Json = self._project["services"][self._names[ordinal]]
        return service

    def health_check(self, ordinal: int) -> list[str]:
        return list(self._service(ordinal)["healthcheck"]["test"][1:])

    def volume(self, ordinal: int) -> Path:
        (volume,) = self._service(ordinal)["volumes"]
        return self._folder / f"volume-{volume['source']}"

    def pod_spec(self, ordinal: int) -> PodSpec:
        service, image = self._service(ordinal), self.host.image
        if {name: service.get(name) for name in SECURITY} != SECURITY:
            raise Failure(f"the test can run only services with {SECURITY}")
        target = service["volumes"][0]["target"]
        if not self.volume(ordinal).exists():
            # Docker fills a new volume from the image, which gives it its owner.
            run("cp", "--archive", image.files + target, self.volume(ordinal))
        temporary = self._folder / f"tmp-{ordinal}"
        run("install", "--directory", "--mode=1777", temporary)
        mounts = [Mount(self.volume(ordinal), target, read_only=False)]
        mounts += [Mount(temporary, each, read_only=False) for each in service["tmpfs"]]
        for secret in service["secrets"]:
            source = Path(self._project["secrets"][secret["source"]]["file"])
            path = Path("/run/secrets", secret.get("target", secret["source"]))
            mounts.append(Mount(source, str(path), read_only=True))
        env = {name: value for name, value in service["environment"].items() if value is not None}
        server = ContainerSpec(image.entrypoint + service["command"], env, image.user, mounts)
        return PodSpec(self._names[ordinal], [server], HttpProbe(8379, "/ready", uses_tls=False))

    def dns_names(self, pod: Pod) -> list[str]:
        return [pod.spec.name]

    def access(self) -> Access:
        return Access(self._service(0)["ports"][0]["target"], (self._folder / "secrets/password").read_text().strip())

    def connect_options(self, pod: Pod) -> list[str]:
        return ["--connect", f"{pod.spec.name}:6379"]
