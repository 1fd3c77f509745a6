"""Starts single servers of BeachDB, Redis, Valkey and Kvrocks that sync each write before they acknowledge it."""

import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path

from processes import FREE_PORTS, HOST, BenchError, Node, await_result
from resp import Client
from settings import Settings
from systems import call

PEERS = ("Redis", "Valkey")
REDIS_OPTIONS = ("--save", "", "--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0")


@contextmanager
def _running(command: Sequence[str], directory: Path, options: Sequence[str]) -> Iterator[Node]:
    port = next(FREE_PORTS)
    node = Node(directory, port, [*command, "--dir", str(directory), "--bind", HOST, "--port", str(port), *options])
    node.start()
    try:
        await_result(lambda: call(node, "PING"), [node])
        yield node
    except (BenchError, OSError):
        print(f"The log of {directory.name} ends with:\n{node.log_tail()}", file=sys.stderr)
        raise
    finally:
        node.kill()


def beachdb(settings: Settings, directory: Path, *options: str) -> AbstractContextManager[Node]:
    return _running([settings.beachd], directory, ["--http-port", "off", *options, *settings.beachd_options])


def redis(settings: Settings, directory: Path) -> AbstractContextManager[Node]:
    return _running([settings.redis], directory, REDIS_OPTIONS)


def kvrocks(settings: Settings, directory: Path) -> AbstractContextManager[Node]:
    return _running([settings.kvrocks], directory, ["--rocksdb.write_options.sync", "yes", "--log-dir", "stdout"])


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
                starts[name] = _running([*counting, programs[name]], directory / name, REDIS_OPTIONS)
        yield {name: stack.enter_context(start) for name, start in starts.items()}


def syncs(node: Node) -> int:
    """Returns how often a server that `compared` started has synced. For beachd, only the WAL counts."""
    if node.directory.name in PEERS:
        return int.from_bytes(node.directory.with_suffix(".syncs").read_bytes(), sys.byteorder)
    with Client(node.port) as client:
        return int(client.info("wal_syncs"))
