"""Starts single servers of BeachDB, Redis, Valkey and Kvrocks that sync each write before they acknowledge it."""

import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path

from harness.processes import Node
from harness.resp import Client
from harness.systems import KVROCKS_OPTIONS, running_server
from settings import Settings

PEERS = ("Redis", "Valkey")
REDIS_OPTIONS = ("--save", "", "--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0")


def beachdb(settings: Settings, directory: Path, *options: str) -> AbstractContextManager[Node]:
    return running_server([settings.beachd, "--http-port", "off", *options, *settings.beachd_options], directory)


def redis(settings: Settings, directory: Path) -> AbstractContextManager[Node]:
    return running_server([settings.redis, *REDIS_OPTIONS], directory)


def kvrocks(settings: Settings, directory: Path) -> AbstractContextManager[Node]:
    return running_server([settings.kvrocks, *KVROCKS_OPTIONS], directory)


@contextmanager
def compared(settings: Settings, directory: Path, peers: Sequence[str], *options: str) -> Iterator[dict[str, Node]]:
    """Runs beachd, the build that --before names, and some of PEERS. Each beachd gets `options`.

    `directory` must not exist, and is removed at the end.
    """
    directory.mkdir()
    with ExitStack() as stack:
        stack.callback(shutil.rmtree, directory)
        starts = {"BeachDB": beachdb(settings, directory / "BeachDB", *options)}
        if settings.before:
            starts["before"] = beachdb(replace(settings, beachd=settings.before), directory / "before", *options)
        if not settings.no_peers:
            library, source = directory / "count_syncs.so", Path(__file__).parent.with_name("count_syncs.c")
            subprocess.run([settings.compiler, "-O2", "-shared", "-fPIC", "-o", library, source], check=True)
            programs = {"Redis": settings.redis, "Valkey": settings.valkey}
            for name in peers:
                counting = ["env", f"LD_PRELOAD={library}", f"SYNC_COUNT_FILE={directory / name}.syncs"]
                starts[name] = running_server([*counting, programs[name], *REDIS_OPTIONS], directory / name)
        yield {name: stack.enter_context(start) for name, start in starts.items()}


def syncs(node: Node) -> int:
    """Returns how often a server that `compared` started has synced. For beachd, only the WAL counts."""
    if node.directory.name in PEERS:
        return int.from_bytes(node.directory.with_suffix(".syncs").read_bytes(), sys.byteorder)
    with Client(node.port) as client:
        return int(client.info("wal_syncs"))
