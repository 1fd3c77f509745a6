"""Gives BeachDB, the vector sets of Redis and pgvector one interface, and measures their queries. All are durable."""

import os
import shutil
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

import psycopg  # type: ignore[import]
from harness.processes import END_WITH_PARENT, BenchError, Node, Process, await_idle, run_program
from harness.resp import Client, encode
from search_load import create_index, pipelines, send

DIMENSIONS = 384
NEAREST = 10
Rows = Iterable[tuple[int, Any]]  # numbers with their vectors


class VectorStore(Protocol):
    def nearest(self, vector: Any, effort: int) -> list[int]:
        """Returns the numbers of the ten nearest vectors. An effort of 0 is the store's default."""

    def cpu_seconds(self) -> float: ...


@dataclass(frozen=True)
class QueryResult:
    recall: float
    cpu_ms: float  # for one query


def measure_queries(store: VectorStore, queries: Any, truth: Any, effort: int = 0, seconds: float = 0) -> QueryResult:
    """Runs all queries to find the recall, and repeats them for `seconds` of CPU time, which is what it measures."""
    found = [store.nearest(query, effort) for query in queries]
    if any(len(set(numbers)) != NEAREST for numbers in found):
        raise BenchError(f"a query has not returned {NEAREST} vectors")
    hits = sum(len(set(numbers) & set(right)) for numbers, right in zip(found, truth.tolist(), strict=True))
    start, count = store.cpu_seconds(), 0
    while store.cpu_seconds() - start < seconds:
        for query in queries:
            store.nearest(query, effort)
        count += len(queries)
    return QueryResult(hits / truth.size, (store.cpu_seconds() - start) * 1000 / max(count, 1))


class BeachStore:
    def __init__(self, node: Node, client: Client, algorithm: str) -> None:
        self.node = node
        self.filter = "*"
        self._client = client
        self.cpu_seconds = node.cpu_seconds
        field = f"v VECTOR {algorithm} 6 TYPE FLOAT32 DIM {DIMENSIONS} DISTANCE_METRIC COSINE"
        create_index(node, f"vectors ON HASH SCHEMA {field} tags TAG")

    def add(self, rows: Rows, tags: list[str] | None = None) -> None:
        """Stores the vectors in their order. `tags` has an entry for each number."""
        commands = (encode("HSET", n, "v", row.tobytes(), *(["tags", tags[n]] if tags else [])) for n, row in rows)
        send(self.node, pipelines(commands, 100), 2)
        await_idle([self.node], 300)

    def nearest(self, vector: Any, effort: int) -> list[int]:
        query = f"{self.filter}=>[KNN {NEAREST} @v $v EF_RUNTIME {effort} AS distance]"
        options = ["SORTBY", "distance", "NOCONTENT", "DIALECT", "2", "PARAMS", "2", "v"]
        return [int(key) for key in self._client.call("FT.SEARCH", "vectors", query, *options, vector.tobytes())[1:]]


class RedisStore:
    def __init__(self, node: Node, client: Client) -> None:
        self.node = node
        self._client = client
        self.cpu_seconds = node.cpu_seconds

    def add(self, rows: Rows) -> None:
        send(self.node, pipelines((encode("VADD", "vectors", "FP32", row.tobytes(), n) for n, row in rows), 100), 2)

    def nearest(self, vector: Any, effort: int) -> list[int]:
        options = ["COUNT", str(NEAREST), "EF", str(effort), "NOTHREAD"]
        return [int(name) for name in self._client.call("VSIM", "vectors", "FP32", vector.tobytes(), *options)]


class PostgresStore:
    """Uses one backend process. The index is built after the load, which is its fastest way."""

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._effort = 0
        connection.execute(f"CREATE EXTENSION vector; CREATE TABLE vectors (n int, v vector({DIMENSIONS}))")
        # The class sends a query's vector in binary, as the clients of pgvector do.
        attributes = {"format": psycopg.pq.Format.BINARY, "dump": lambda _, vector: self._encode(vector)}
        attributes["oid"] = psycopg.types.TypeInfo.fetch(connection, "vector").oid
        connection.adapters.register_dumper("numpy.ndarray", type("Dumper", (psycopg.adapt.Dumper,), attributes))

    def add(self, rows: Rows) -> None:
        with self._connection.cursor().copy("COPY vectors FROM STDIN (FORMAT BINARY)") as copy:
            copy.set_types(["int4", "bytea"])
            for n, row in rows:
                copy.write_row((n, self._encode(row)))
        self._connection.execute("CREATE INDEX ON vectors USING hnsw (v vector_cosine_ops); ANALYZE; CHECKPOINT")

    def nearest(self, vector: Any, effort: int) -> list[int]:
        if effort != self._effort:
            self._connection.execute(f"SET hnsw.ef_search = {effort}")
            self._effort = effort
        query = f"SELECT n FROM vectors ORDER BY v <=> %b LIMIT {NEAREST}"
        return [n for (n,) in self._connection.execute(query, [vector], prepare=True)]

    def cpu_seconds(self) -> float:
        fields = Path(f"/proc/{self._connection.info.backend_pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    @staticmethod
    def _encode(vector: Any) -> bytes:
        return DIMENSIONS.to_bytes(2, "big") + bytes(2) + bytes(vector.astype(">f4").tobytes())


@contextmanager
def running_postgres(programs: Path) -> Iterator[PostgresStore]:
    """Runs PostgreSQL on a Unix socket, with buffers for all data. It refuses to run as root."""
    as_user = ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"] if os.geteuid() == 0 else []
    with tempfile.TemporaryDirectory(prefix="bench-postgres.") as folder:
        if as_user:
            shutil.chown(folder, 65534, 65534)
        data = f"{folder}/data"
        if (created := run_program([*as_user, str(programs / "initdb"), "-U", "bench", data], 60)).returncode != 0:
            raise BenchError(f"initdb has failed: {created.stderr}")
        settings = ["listen_addresses=", "shared_buffers=2GB", "maintenance_work_mem=2GB", "max_wal_size=8GB"]
        settings += ["max_parallel_workers=0", f"unix_socket_directories={folder}"]
        command = [*as_user, *END_WITH_PARENT, str(programs / "postgres"), "-D", data, *(f"--{s}" for s in settings)]
        server = Process(command, Path(folder) / "log")
        server.start()
        try:
            while run_program([str(programs / "pg_isready"), "-h", folder, "-U", "bench"], 60).returncode != 0:
                server.check()
            with psycopg.connect(host=folder, user="bench", dbname="postgres", autocommit=True) as connection:
                yield PostgresStore(connection)
        finally:
            server.stop()
