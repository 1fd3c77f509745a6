"""Measures the approximate vector index: its recall, its cost beside other systems, and a large index."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np  # type: ignore[import]
from harness.processes import BenchError, Node
from harness.report import Table, Target, progress, target_row, target_table
from harness.resp import Client
from search_setup import SearchSetup, Servers
from vector_stores import DIMENSIONS, NEAREST, BeachStore, RedisStore, VectorStore, measure_queries, running_postgres

QUERIES = 1000  # the last embeddings of the corpus, which are never stored
EXACT_QUERIES = 30
TOPICS = 100
RECALL = 0.95
EFFORTS = (10, 14, 20, 28, 40, 56, 80, 112, 160, 224, 320, 448, 640, 1000)
SECONDS = 3
CHUNK = 50_000


def _read(setup: SearchSetup) -> tuple[Any, Any]:
    embeddings = np.fromfile(setup.corpus / "vectors.f32", dtype="<f4").reshape(-1, DIMENSIONS)
    if setup.embeddings > len(embeddings) - QUERIES:
        raise BenchError(f"the corpus has too few embeddings: use at most --embeddings {len(embeddings) - QUERIES}")
    return embeddings[: setup.embeddings], embeddings[-QUERIES:]


class Truth:
    """Keeps the numbers of the nearest vectors of each query. The vectors are normalized."""

    def __init__(self, queries: Any) -> None:
        self._queries = queries
        self._scores = np.empty((len(queries), 0), np.float32)
        self.numbers = np.empty((len(queries), 0), int)

    def add(self, numbers: Any, vectors: Any) -> "Truth":
        for first in range(0, len(numbers), CHUNK):
            scores = np.hstack([self._scores, self._queries @ vectors[first : first + CHUNK].T])
            known = np.hstack([self.numbers, np.tile(numbers[first : first + CHUNK], (len(scores), 1))])
            best = np.argpartition(scores, -NEAREST)[:, -NEAREST:]
            self._scores, self.numbers = np.take_along_axis(scores, best, 1), np.take_along_axis(known, best, 1)
        return self


def _beachdb(servers: Servers, algorithm: str = "HNSW") -> BeachStore:
    node = servers.beachdb()
    return BeachStore(node, servers.enter_context(Client(node.port)), algorithm)


def _megabytes(node: Node) -> float:
    return node.memory_bytes("RssAnon") / 1e6


def measure_recall(setup: SearchSetup, servers: Servers) -> list[Table]:
    vectors, queries = _read(setup)
    queries = queries[: QUERIES // 2]
    numbers = np.arange(len(vectors))
    topics = (vectors @ vectors[:TOPICS].T).argmax(axis=1)
    filters = {"1%": numbers % 100 == 0, "10%": numbers % 10 == 0, "50%": numbers % 2 == 0}
    filters |= {"a tenth of the topics": topics % 10 == 0, "half of the topics": topics % 2 == 0}
    tags = [",".join(f"f{i}" for i, is_kept in enumerate(row) if is_kept) for row in zip(*filters.values(), strict=True)]
    table = Table(["situation", "recall@10", "CPU per query, ms"])

    def report(situation: str, store: BeachStore, kept: Any) -> None:
        progress(situation)
        result = measure_queries(store, queries, Truth(queries).add(numbers[kept], vectors[kept]).numbers, 0, 0.5)
        table.rows.append([situation, f"{result.recall:.3f}", f"{result.cpu_ms:.2f}"])

    store = _beachdb(servers)
    by_topic = np.argsort(topics, kind="stable").tolist()
    store.add(((n, vectors[n]) for n in by_topic), tags)
    report("inserted topic by topic", store, numbers >= 0)
    for i, (name, kept) in enumerate(filters.items()):
        store.filter = f"@tags:{{f{i}}}"
        report(f"the same, with a filter that keeps {name}", store, kept)
    store.node.kill()

    # Half of the keys first hold vectors from another part of the space, and then their own.
    store = _beachdb(servers)
    replaced = numbers[topics % 2 == 0]
    first = vectors.copy()
    first[replaced] = np.roll(vectors[replaced], 1, axis=1)
    store.add(enumerate(first))
    store.add((n, vectors[n]) for n in replaced.tolist())
    report("half of the vectors replaced", store, numbers >= 0)
    return [table]


def _least_effort(store: VectorStore, queries: Any, truth: Any) -> int:
    """Returns the first effort that reaches the recall, or the highest one."""
    return next((e for e in EFFORTS if measure_queries(store, queries, truth, e).recall >= RECALL), EFFORTS[-1])


def measure_peers(setup: SearchSetup, servers: Servers) -> list[Table]:
    vectors, queries = _read(setup)
    truth = Truth(queries).add(np.arange(len(vectors)), vectors).numbers
    redis = servers.redis()
    stores: dict[str, Any] = {
        "BeachDB": _beachdb(servers),
        "BeachDB, exact": _beachdb(servers, "FLAT"),
        "Redis": RedisStore(redis, servers.enter_context(Client(redis.port))),
        "pgvector": servers.enter_context(running_postgres(Path(setup.postgres).resolve())),
    }
    insertion_us, query_ms, megabytes = {}, {}, {}
    table = Table([f"{len(vectors):,} embeddings", "effort", "recall@10", "query, ms", "insertion, us", "memory, MB"])
    for name, store in stores.items():
        progress(f"storing the vectors in {name}")
        start = store.cpu_seconds()
        store.add(enumerate(vectors))
        insertion_us[name] = (store.cpu_seconds() - start) * 1e6 / len(vectors)
    for name, store in stores.items():
        progress(f"querying {name}")
        effort = 0 if isinstance(store, BeachStore) else _least_effort(store, queries, truth)
        count = EXACT_QUERIES if name.endswith("exact") else QUERIES
        result = measure_queries(store, queries[:count], truth[:count], effort, SECONDS)
        query_ms[name] = result.cpu_ms
        megabytes[name] = _megabytes(store.node) if name != "pgvector" else 0
        cells = [str(effort or "default"), f"{result.recall:.3f}", f"{result.cpu_ms:.2f}", f"{insertion_us[name]:,.0f}"]
        table.rows.append([name, *cells, f"{megabytes[name]:,.0f}" if megabytes[name] else ""])
    targets = target_table()
    for name, target in (("BeachDB, exact", Target(10, 50)), ("pgvector", Target(0, 2)), ("Redis", Target(0, 1))):
        targets.rows.append(target_row(f"queries / {name}", query_ms[name] / query_ms["BeachDB"], target))
    targets.rows.append(target_row("insertions / Redis", insertion_us["Redis"] / insertion_us["BeachDB"], Target(2, 10)))
    targets.rows.append(target_row("Redis's memory / ours", megabytes["Redis"] / megabytes["BeachDB"], Target(0, 10)))
    return [targets, table]


def _blend(vectors: Any, count: int, random: Any) -> Any:
    """Returns normalized blends of two random embeddings each."""
    blends = vectors[random.integers(len(vectors), size=count)] + 0.7 * vectors[random.integers(len(vectors), size=count)]
    return (blends / np.linalg.norm(blends, axis=1, keepdims=True)).astype("<f4")


def measure_millions(setup: SearchSetup, servers: Servers) -> list[Table]:
    vectors, queries = _read(setup)
    queries = queries[: QUERIES // 5]
    total, random, truth = 10 * len(vectors), np.random.default_rng(1), Truth(queries)

    def rows() -> Iterator[tuple[int, Any]]:
        for first in range(0, total, CHUNK):
            blends = _blend(vectors, min(CHUNK, total - first), random)
            truth.add(np.arange(first, first + len(blends)), blends)
            yield from enumerate(blends, first)

    store = _beachdb(servers)
    progress(f"storing {total:,} synthetic vectors")
    store.add(rows())
    insertion_us = store.cpu_seconds() * 1e6 / total
    result = measure_queries(store, queries, truth.numbers, 0, SECONDS)
    table = Table(["synthetic vectors", "recall@10", "query, ms", "insertion, us", "memory, MB", "disk, MB"])
    figures = (insertion_us, _megabytes(store.node), store.node.stored_bytes() / 1e6)
    table.rows.append([f"{total:,}", f"{result.recall:.3f}", f"{result.cpu_ms:.2f}", *(f"{n:,.0f}" for n in figures)])
    return [table]
