"""Starts single servers of BeachDB, Redis and Kvrocks that sync each write before they acknowledge it."""

import sys
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

from processes import FREE_PORTS, HOST, BenchError, Node, await_result
from settings import Settings
from systems import call


@contextmanager
def _running(program: str, directory: Path, options: Sequence[str]) -> Iterator[Node]:
    port = next(FREE_PORTS)
    node = Node(directory, port, [program, "--dir", str(directory), "--bind", HOST, "--port", str(port), *options])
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
    return _running(settings.beachd, directory, ["--http-port", "off", *options, *settings.beachd_options])


def redis(settings: Settings, directory: Path) -> AbstractContextManager[Node]:
    options = ["--save", "", "--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"]
    return _running(settings.redis, directory, options)


def kvrocks(settings: Settings, directory: Path) -> AbstractContextManager[Node]:
    return _running(settings.kvrocks, directory, ["--rocksdb.write_options.sync", "yes", "--log-dir", "stdout"])
