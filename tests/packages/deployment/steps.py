"""Runs programs, and reports the outcome of checks."""

import shlex
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
BUILD = ROOT / "build/deployment"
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


def check(what: str, found: object, expected: object = True) -> None:
    if found != expected:
        raise Failure(f"{what}: expected {expected!r}, found {found!r}")
    print(f"ok: {what}", flush=True)
