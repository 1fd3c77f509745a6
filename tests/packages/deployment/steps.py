"""Runs programs, and reports the outcome of checks."""

import shlex
import subprocess
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
BUILD = ROOT / "build/deployment"
WAIT_SECONDS_MAX = 180
# An object from JSON, such as a manifest of Kubernetes.
Json = dict[str, Any]


class Failure(Exception):
    """A check has failed, or a program that it needs."""


def run(*command: str | Path, env: Mapping[str, str] | None = None) -> str:
    """Returns the standard output of a command. Raises Failure with all of its output if it fails."""
    done = subprocess.run(command, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        words = shlex.join(map(str, command))
        raise Failure(f"{words} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def wait_until(what: str, condition: Callable[[], object], seconds: float = WAIT_SECONDS_MAX) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"waited {seconds} seconds in vain until {what}")
        time.sleep(0.2)


def check(what: str, found: object, expected: object = True) -> None:
    if found != expected:
        raise Failure(f"{what}: expected {expected!r}, found {found!r}")
    print(f"ok: {what}", flush=True)
