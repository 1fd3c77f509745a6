"""Runs one service of a Compose file, with Docker's defaults for what the service leaves open."""

import signal
import subprocess
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from container import Container, ContainerSpec, Mount
from pod import Host
from steps import Failure, Json, run, wait_until

# These are the default capabilities of Docker that concern files and processes.
DOCKER_CAPABILITIES = {"CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "SETGID", "SETPCAP", "SETUID"}
KNOWN_FIELDS = {"cap_add", "cap_drop", "command", "configs", "entrypoint", "environment", "healthcheck", "image"}
KNOWN_FIELDS |= {"networks", "read_only", "secrets", "user", "volumes", "working_dir"}
# The name of a bind mount states its owner.
OWNERS = {
    "folder-of-root": "0:0",
    "folder-of-debian": "999:999",
    "folder-of-alpine": "999:1000",
    "folder-of-host-user": "1000:1000",
}
GRACE_SECONDS = 10  # Docker then kills the container.
START_SECONDS_MAX = 60


class ComposeService:
    """Each instance has its own volumes, address and root file system, which outlast its containers."""

    def __init__(self, host: Host, project: Json, name: str, fields: Json) -> None:
        if unknown := set(fields) - KNOWN_FIELDS:
            raise Failure(f"{name}: the test cannot run a service with {sorted(unknown)}")
        self.name = name
        self.fields = dict(fields)  # A change of the command or the environment applies to the next container.
        self.address = host.network.new_address()
        self.volumes: dict[str, Path] = {}  # by their paths in the container
        self._folder = host.folder / name
        self._folder.mkdir()
        self.log = self._folder / "server.log"
        self._network = host.network.attach(self.address)
        directory = fields.get("working_dir", host.image.directory)
        self._image = replace(host.image, files=self._overlay(host.image.files), directory=directory)
        self._mounts = self._create_volumes() + self._create_files(project)
        self._server: Container

    def _overlay(self, files: str) -> str:
        layer = self._folder / "layer"
        layer.mkdir()
        run("mount", "-t", "tmpfs", "tmpfs", layer)
        for name in ("upper", "work", "root"):
            (layer / name).mkdir()
        options = f"lowerdir={files},upperdir={layer}/upper,workdir={layer}/work"
        run("mount", "-t", "overlay", "-o", options, "overlay", layer / "root")
        return str(layer / "root")

    def _create_volumes(self) -> list[Mount]:
        # The image declares /data, which therefore gets an anonymous volume by default.
        wanted = {"/data": {"type": "volume"}} | {each["target"]: each for each in self.fields.get("volumes", [])}
        for target, volume in wanted.items():
            path = self.volumes[target] = self._folder / f"volume{target.replace('/', '-')}"
            if volume["type"] == "volume":
                run("cp", "--archive", self._image.files + target, path)
            else:
                path.mkdir()
                run("chown", OWNERS[Path(volume["source"]).name], path)
        return [Mount(path, target, read_only=False) for target, path in self.volumes.items()]

    def _create_files(self, project: Json) -> list[Mount]:
        texts = {"/etc/hosts": f"127.0.0.1 localhost\n{self.address} {self.name}\n", "/etc/resolv.conf": ""}
        for config in self.fields.get("configs", []):
            texts[config["target"]] = project["configs"][config["source"]]["content"]
        mounts = [Mount(self._folder / Path(target).name, target, read_only=True) for target in texts]
        for mount in mounts:
            mount.source.write_text(texts[mount.target])
        for secret in self.fields.get("secrets", []):
            source = Path(project["secrets"][secret["source"]]["file"])
            mounts.append(Mount(source, f"/run/secrets/{secret['source']}", read_only=True))
        return mounts

    def _user(self) -> str:
        user: str = self.fields.get("user", self._image.user)
        for account in Path(self._image.files, "etc/passwd").read_text().splitlines():
            name, _, number, group, *_ = account.split(":")
            if user in (name, number):
                return f"{number}:{group}"
        return user if ":" in user else f"{user}:0"

    def _launch(self, command: Sequence[str], log: Path, mounts: Sequence[Mount] = ()) -> Container:
        dropped = set(self.fields.get("cap_drop", []))
        kept = set() if "ALL" in dropped else DOCKER_CAPABILITIES - dropped
        spec = ContainerSpec(
            list(command),
            self.fields.get("environment", {}),
            self._user(),
            [*self._mounts, *mounts],
            capabilities=(*kept, *self.fields.get("cap_add", [])),
            has_writable_root=not self.fields.get("read_only"),
        )
        log.write_text("")
        return Container(self._image, spec, self.name, self._network, log)

    def _command(self) -> list[str]:
        if self.fields.get("entrypoint"):
            return [*self.fields["entrypoint"], *(self.fields.get("command") or [])]
        return [*self._image.entrypoint, *(self.fields.get("command") or self._image.command)]

    def execute(self, *command: str) -> tuple[int, str]:
        """Runs a command beside the server, without the entry point. Returns its exit code and output."""
        output = self._folder / "command.out"
        try:
            return self._launch(command, output).wait(START_SECONDS_MAX), output.read_text().strip()
        except subprocess.TimeoutExpired:
            raise Failure(f"{self.name}: {command} does not end:\n{output.read_text()}") from None

    def run_to_end(self, *command: str) -> tuple[int, str]:
        """Acts like `docker compose run`, which by default runs the service's own command."""
        return self.execute(*([*self._image.entrypoint, *command] if command else self._command()))

    def is_healthy(self) -> bool:
        form, *words = self.fields["healthcheck"]["test"]
        return self.execute(*(words if form == "CMD" else ["/bin/sh", "-c", *words]))[0] == 0

    def start(self, *mounts: Mount) -> None:
        """Starts the server with additional mounts, and waits until the health check passes."""
        self._server = self._launch(self._command(), self.log, mounts)

        def has_started() -> bool:
            if (code := self._server.exit_code()) is not None:
                raise Failure(f"{self.name} has exited with {code}:\n{self.log.read_text()}")
            return self.is_healthy()

        wait_until(f"{self.name} is healthy", has_started, START_SECONDS_MAX)

    def stop(self, number: signal.Signals = signal.SIGTERM) -> int:
        """Sends a signal to the container's first process, and returns its exit code."""
        self._server.send(number)
        wait_until(f"{self.name} has obeyed {number.name}", lambda: self._server.exit_code() is not None, GRACE_SECONDS)
        return self._server.wait(0)

    def server_user(self) -> int:
        return self._server.user()

    def open_ports(self) -> set[int]:
        sockets = run("nsenter", f"--net={self._network}", "ss", "--listening", "--tcp", "--numeric", "--no-header")
        return {int(line.split()[3].rpartition(":")[2]) for line in sockets.splitlines()}
