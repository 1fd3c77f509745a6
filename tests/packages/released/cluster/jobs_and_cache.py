"""Keeps receipts and eviction in use while upgrade.py replaces the programs of a cluster."""
import contextlib
import itertools
import socket
import struct
import threading

import nodes  # also makes the modules of server/ importable

# isort: split
from beachd import Resp, Wrong
from contents import plain, same
from nodes import soon

CACHE, QUEUES = 2, 3  # These databases stay whole in a sharded cluster.
CACHE_VALUES = 200
FLAGS = ["--job-queues", "key:jobs", "--job-queues-hold", "2s", "--maxmemory", f"{CACHE_VALUES}kb",
         "--maxmemory-policy", "allkeys-lru", "--maxmemory-databases", str(CACHE)]


class Load(threading.Thread):
    """Repeats `step` with a new connection each time, through the nodes of the cluster in turn."""

    database = 0

    def __init__(self, cluster: nodes.Cluster):
        super().__init__(daemon=True)
        self.cluster, self.done = cluster, threading.Event()

    @contextlib.contextmanager
    def connect(self, node):
        with Resp(node.port) as connection:
            plain(connection("SELECT", self.database))
            yield connection

    def run(self):
        for number in itertools.count():
            if self.done.wait(0.05):
                return
            members = self.cluster.nodes
            with contextlib.suppress(OSError, Wrong), self.connect(members[number % len(members)]) as connection:
                self.step(connection, number)


class Jobs(Load):
    """Pushes and pops jobs. It resets the connection of every fifth pop, so that only a receipt has that job."""

    database = QUEUES

    def __init__(self, cluster):
        super().__init__(cluster)
        self.pushed, self.abandoned, self.processed = set(), set(), set()

    def step(self, connection, number):
        plain(connection("LPUSH", "jobs", number))
        self.pushed.add(number)
        if number % 5 > 0:
            self.work(connection)
        elif job := plain(connection("RPOP", "jobs")):
            connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.abandoned.add(int(job))

    def work(self, connection):
        while job := plain(connection("RPOP", "jobs")):
            self.processed.add(int(job))

    def finish(self):
        def has_all_jobs():
            with self.connect(self.cluster.nodes[0]) as connection:
                self.work(connection)
            same("the lost jobs", sorted(self.pushed - self.processed), [])
            return True

        same("some jobs were abandoned", bool(self.abandoned), True)
        soon("the return of all jobs", has_all_jobs)


class Cache(Load):
    """Writes many times as much as `maxmemory` allows."""

    database = CACHE

    def __init__(self, cluster):
        super().__init__(cluster)
        self.written = 0

    def step(self, connection, number):
        plain(connection("MSET", *(word for i in range(5) for word in (f"page:{number}:{i}", "x" * 1024))))
        self.written += 5

    def finish(self):
        def is_bounded():
            with self.connect(self.cluster.nodes[0]) as connection:
                size = plain(connection("DBSIZE"))
            same(f"the cache with {size} values is near its limit", CACHE_VALUES / 2 < size < CACHE_VALUES * 1.1, True)
            return True

        same("the writes have exceeded the limit", self.written > 2 * CACHE_VALUES, True)
        soon("the eviction", is_bounded)
