"""Gives the test a network and mounts of its own, so that its firewall rules and small disks affect nothing else."""

import ctypes
import os
import subprocess
from pathlib import Path

from harness.processes import BenchError

CLONE_NEWNS, CLONE_NEWUSER, CLONE_NEWNET = 0x20000, 0x10000000, 0x40000000


def run_tool(*words: str) -> None:
    environment = {"PATH": f"{os.environ['PATH']}:/usr/sbin"}
    done = subprocess.run(words, capture_output=True, text=True, check=False, env=environment)
    if done.returncode != 0:
        raise BenchError(f"{' '.join(words)} failed: {done.stderr}")


def enter_namespaces() -> None:
    """Moves this process into new namespaces. It must not have started a thread."""
    user, group = os.geteuid(), os.getegid()
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET | (CLONE_NEWUSER if user else 0)) != 0:
        reason = os.strerror(ctypes.get_errno())
        raise BenchError(f"cannot create namespaces ({reason}): allow user namespaces, or run the test as root")
    if user:
        for name, text in (("setgroups", "deny"), ("uid_map", f"0 {user} 1"), ("gid_map", f"0 {group} 1")):
            Path("/proc/self", name).write_text(text)
    run_tool("mount", "--make-rprivate", "/")
    run_tool("ip", "link", "set", "lo", "up")
