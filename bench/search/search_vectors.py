"""Measures exact nearest-neighbour queries beside NumPy, and their effect on other clients."""

import itertools
import time
from statistics import median
from typing import Any

import numpy as np  # type: ignore[import]
from harness.load import LoadGenerator
from harness.processes import BenchError, Node
from harness.report import Table, Target, progress, target_row, target_table
from harness.resp import Client, encode, expect
from search_load import create_index, for_ms, pipelines, send, store, timed
from search_setup import SearchSetup, Servers
from vector_stores import DIMENSIONS, NEAREST

QUERIES = 200  # the last embeddings of the corpus, which are never stored
QUERIES_PER_ROUND = 20
QUERYING_CLIENTS = 4


def _query(vector: Any) -> bytes:
    options = f"SORTBY distance RETURN 1 distance LIMIT 0 {NEAREST} DIALECT 2 PARAMS 2 v".split()
    return encode("FT.SEARCH", "vectors", f"*=>[KNN {NEAREST} @embedding $v AS distance]", *options, vector.tobytes())


def _scan(matrix: Any, vector: Any) -> Any:
    """Returns the numbers of the nearest rows. The rows are normalized, so the inner product is the cosine."""
    scores = matrix @ vector
    best = np.argpartition(scores, -NEAREST)[-NEAREST:]
    return best[np.argsort(-scores[best])]


def _check(matrix: Any, vector: Any, reply: list[Any], expected: Any) -> None:
    """Requires the same neighbours in the same order, except for ties within the precision of NumPy's scan."""
    found = [int(key.partition(b":")[2]) for key in reply[1::2]]
    expect("the number of distinct neighbours", len(set(found)), NEAREST)
    if np.abs(matrix[found] @ vector - matrix[expected] @ vector).max() > 1e-6:
        raise BenchError(f"the nearest vectors are {found}, but NumPy finds {expected.tolist()}")


def _measure_bystanders(setup: SearchSetup, node: Node, queries: list[bytes]) -> Table:
    generator = LoadGenerator(setup.bench_load)
    generator.run(node, set=1, keys=1000, order="once")
    samples: dict[str, list[tuple[int, int]]] = {"GET": [], "SET": []}
    for _ in range(setup.rounds):
        for command, pairs in samples.items():
            options = {command.lower(): 1, "keys": 1000, "rate": 1000, "connections": 8, "ms": setup.ms}
            alone = generator.run(node, **options).p99_us
            with generator.start(node, **options) as load:
                send(node, for_ms(itertools.cycle(pipelines(queries, 1)), setup.ms), QUERYING_CLIENTS)
                pairs.append((alone, load.wait().p99_us))
    table = Table(["1,000 per second", "p99 alone, us", f"p99 beside {QUERYING_CLIENTS} querying clients, us"])
    for command, pairs in samples.items():
        table.rows.append([command, *(f"{median(column):,.0f}" for column in zip(*pairs, strict=True))])
    return table


def measure_vectors(setup: SearchSetup, servers: Servers) -> list[Table]:
    embeddings = np.fromfile(setup.corpus / "vectors.f32", dtype="<f4").reshape(-1, DIMENSIONS)
    if setup.vectors > len(embeddings) - QUERIES:
        raise BenchError(f"the corpus has too few embeddings: use at most --vectors {len(embeddings) - QUERIES}")
    matrix, probes = embeddings[: setup.vectors], embeddings[-QUERIES:]
    node = servers.beachdb()
    field = f"embedding VECTOR FLAT 6 TYPE FLOAT32 DIM {DIMENSIONS} DISTANCE_METRIC COSINE"
    create_index(node, f"vectors ON HASH PREFIX 1 vector: SCHEMA {field}")
    progress(f"storing {setup.vectors:,} vectors")
    store(node, (encode("HSET", f"vector:{n}", "embedding", row.tobytes()) for n, row in enumerate(matrix)))

    ours, theirs, cpu = [], [], []
    remaining = itertools.cycle(probes)
    with Client(node.port) as client:
        client.pipeline([_query(probe) for probe in probes[-3:]])  # These queries fill the cache.
        for _ in range(setup.rounds):
            vectors = list(itertools.islice(remaining, QUERIES_PER_ROUND))
            before = node.cpu_seconds()
            replies = [timed(client.pipeline, [_query(vector)]) for vector in vectors]
            between = time.process_time()
            scans = [timed(_scan, matrix, vector) for vector in vectors]
            cpu.append((node.cpu_seconds() - before, time.process_time() - between))
            for vector, (_ms, reply), (_ms, expected) in zip(vectors, replies, scans, strict=True):
                _check(matrix, vector, reply[0], expected)
            ours.append(median(ms for ms, _ in replies))
            theirs.append(median(ms for ms, _ in scans))

    targets = target_table()
    targets.rows.append(target_row("speed / NumPy's", median(theirs) / median(ours), Target(0, 1)))
    details = Table([f"ten nearest of {setup.vectors:,}", "median, ms", "lowest", "highest", "CPU, ms"])
    for name, times, seconds in zip(("BeachDB", "NumPy"), (ours, theirs), zip(*cpu, strict=True), strict=True):
        figures = (median(times), min(times), max(times), median(seconds) * 1000 / QUERIES_PER_ROUND)
        details.rows.append([name, *(f"{ms:.1f}" for ms in figures)])
    return [targets, details, _measure_bystanders(setup, node, [_query(probe) for probe in probes])]
