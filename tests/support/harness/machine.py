"""Describes the machine and the source tree of a measurement."""

import os
import platform
import re
import shutil
import subprocess
from pathlib import Path


def first_line(*command: str) -> str:
    result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)
    return result.stdout.partition("\n")[0].strip() or "unknown"


def describe_commit() -> str:
    commit = first_line("git", "describe", "--always", "--dirty", "--exclude=*") if shutil.which("git") else "unknown"
    return f"The source tree is at commit {commit}."


def describe_machine(directory: str) -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    file_system = first_line("findmnt", "--noheadings", "--output", "FSTYPE", "--target", directory)
    return (
        f"{len(os.sched_getaffinity(0))} CPUs ({model[1] if model else platform.machine()}), "
        f"{memory / 2**30:.0f} GiB of memory, Linux {platform.release()}, {file_system}. "
        f"The load average at the start was {os.getloadavg()[0]:.1f}."
    )
