"""Runs a process as a container runtime would, but without seccomp and control groups.

The process is PID 1, and cannot gain privileges. By default it has a read-only root and no capabilities.
"""

import contextlib
import os
import shlex
import signal
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

from image import Image


@dataclass(frozen=True)
class Mount:
    source: Path
    target: str
    read_only: bool


@dataclass(frozen=True)
class ContainerSpec:
    command: list[str]
    env: dict[str, str]
    user: str  # UID:GID
    mounts: list[Mount]
    groups: tuple[int, ...] = ()
    capabilities: tuple[str, ...] = ()  # Only root can use them.
    has_writable_root: bool = False


def setup_script(image: Image, spec: ContainerSpec, hostname: str) -> str:
    """Returns a shell script that prepares the mounts in new namespaces, and then becomes the process."""
    devices = [Mount(Path(path), path, read_only=False) for path in ("/dev/null", "/dev/random", "/dev/urandom")]
    root = image.files
    commands = [["hostname", hostname], ["mount", "--bind", root, root]]
    commands.append(["mount", "-t", "proc", "proc", f"{root}/proc"])
    for mount in devices + spec.mounts:
        target = Path(root + mount.target)
        if not target.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            if mount.source.is_dir():
                target.mkdir()
            else:
                target.touch()
        commands.append(["mount", "--bind", "-o", "ro" if mount.read_only else "rw", str(mount.source), str(target)])
    if not spec.has_writable_root:
        commands.append(["mount", "-o", "remount,bind,ro", root])
    user, group = spec.user.split(":")
    groups = f"--groups={','.join(map(str, spec.groups))}" if spec.groups else "--clear-groups"
    bounds = "--bounding-set=-all" + "".join(f",+{name.lower()}" for name in spec.capabilities)
    variables = image.env | {"HOSTNAME": hostname, "HOME": image.directory} | spec.env
    commands.append(
        ["exec", "unshare", f"--root={root}", f"--wd={image.directory}"]
        + ["/usr/bin/setpriv", f"--reuid={user}", f"--regid={group}", groups, "--no-new-privs", "--inh-caps=-all", bounds]
        + ["/usr/bin/env", "-i", *(f"{name}={value}" for name, value in variables.items()), *spec.command]
    )
    return "\n".join(shlex.join(command) for command in commands)


def child_of(parent: int) -> int | None:
    for status in Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(OSError):  # The process may have ended.
            if f"\nPPid:\t{parent}\n" in status.read_text():
                return int(status.parent.name)
    return None


class Container:
    def __init__(self, image: Image, spec: ContainerSpec, hostname: str, network: Path, log: Path) -> None:
        isolated = ["nsenter", f"--net={network}", "unshare", "--mount", "--uts", "--ipc", "--pid", "--fork"]
        with log.open("a") as output:
            self._parent = subprocess.Popen(
                [*isolated, "sh", "-ec", setup_script(image, spec, hostname)],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def exit_code(self) -> int | None:
        return self._parent.poll()

    def user(self) -> int:
        """Returns the effective user of the container's first process, which must be running."""
        status = Path(f"/proc/{child_of(self._parent.pid)}/status").read_text()
        return int(status.partition("\nUid:")[2].split()[1])

    def send(self, number: signal.Signals) -> None:
        """Sends a signal to the container's first process, unless that has ended."""
        while self.exit_code() is None:
            if (child := child_of(self._parent.pid)) is not None:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(child, number)
                return
            time.sleep(0.01)

    def wait(self, seconds: float) -> int:
        return self._parent.wait(seconds)
