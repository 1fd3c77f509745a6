"""Measures a query and a restart with the schema and the documents of langgraph-checkpoint-redis 0.5.2."""

import time
from random import Random
from statistics import median

from harness.processes import Node, await_idle, await_result
from harness.report import Table, Target, progress, target_row, target_table
from harness.resp import Client, encode, expect
from search_load import create_index, store, timed
from search_setup import SearchSetup, Servers

STEPS = 10  # the checkpoints of each thread
TAGS = ["thread_id", "run_id", "checkpoint_ns", "checkpoint_id", "parent_checkpoint_id", "source", "has_writes"]
FIELDS = [f"$.{tag} AS {tag} TAG" for tag in TAGS] + [f"$.{n} AS {n} NUMERIC" for n in ("checkpoint_ts", "step")]
RETURNED = ["thread_id", "checkpoint_ns", "checkpoint_id", "parent_checkpoint_id", "$.checkpoint", "$.metadata"]


def _checkpoint_id(thread: int, step: int) -> str:
    return f"1f0a{step:04x}-6b1c-6d2e-8000-{thread:012x}"


def _key(thread: int, step: int) -> str:
    return f"checkpoint:thread{thread}:__empty__:{_checkpoint_id(thread, step)}"


def _put(setup: SearchSetup, thread: int, step: int) -> bytes:
    own, parent = _checkpoint_id(thread, step), _checkpoint_id(thread, step - 1) if step else ""
    document = (
        f'{{"thread_id":"thread{thread}","run_id":"","checkpoint_ns":"__empty__","checkpoint_id":"{own}",'
        f'"parent_checkpoint_id":"{parent}","checkpoint_ts":{1_760_000_000_000 + step * 10**6 + thread}.5,'
        f'"checkpoint":{{"type":"json","v":4,"ts":"2025-10-09T08:53:20+00:00","id":"{own}",'
        f'"channel_values":{{"messages":["{setup.text(thread * STEPS + step, 200)}"]}},'
        f'"channel_versions":{{"messages":"{step}"}},"versions_seen":{{}},"pending_sends":[]}},'
        f'"metadata":"{{\\"source\\":\\"loop\\",\\"step\\":{step},\\"parents\\":{{}}}}",'
        f'"has_writes":false,"source":"loop","step":{step}}}'
    )
    return encode("JSON.SET", _key(thread, step), "$", document)


def _fill(setup: SearchSetup, node: Node, threads: int) -> None:
    """Stores the threads' checkpoints in turns, so that those of one thread are far apart in the index."""
    progress(f"storing {threads * STEPS:,} checkpoints")
    ms, _ = timed(store, node, (_put(setup, thread, step) for step in range(STEPS) for thread in range(threads)))
    progress(f"that took {ms / 1000:.0f} s, including the background work")


def _latest(client: Client, thread: int) -> float:
    """Sends the query of the checkpointer's list(limit=1), and returns its milliseconds."""
    options = ["RETURN", "7", *RETURNED, "has_writes", "SORTBY", "checkpoint_id", "DESC", "DIALECT", "2"]
    query = encode("FT.SEARCH", "checkpoint", f"@thread_id:{{thread{thread}}}", *options, "LIMIT", 0, 1)
    ms, replies = timed(client.pipeline, [query])
    expect("the latest checkpoint", replies[0][:2], [STEPS, _key(thread, STEPS - 1).encode()])
    return ms


def _restart(node: Node) -> float:
    """Stops the server cleanly, and returns the milliseconds from its start until it has returned a document."""

    def read() -> None:
        with Client(node.port) as client:
            expect("the step of a checkpoint", client.call("JSON.GET", _key(0, 1), "$.step"), b"[1]")

    await_idle([node], 10)
    node.stop()
    start = time.perf_counter()
    node.start()
    await_result(read, [node], pause=0.001)
    return (time.perf_counter() - start) * 1000


def measure_checkpoints(setup: SearchSetup, servers: Servers) -> list[Table]:
    large, small, plain = servers.beachdb(), servers.beachdb(), servers.beachdb()
    threads = {large: setup.checkpoints // STEPS, small: max(1, setup.checkpoints // STEPS // 100)}
    for node, count in threads.items():
        create_index(node, f"checkpoint ON JSON PREFIX 1 checkpoint: SCHEMA {' '.join(FIELDS)}")
        _fill(setup, node, count)
    _fill(setup, plain, threads[large])

    random = Random(1)
    queries: dict[Node, list[float]] = {large: [], small: []}
    for _ in range(setup.rounds):
        for node, count in threads.items():
            with Client(node.port) as client:
                times, deadline = [], time.monotonic() + setup.ms / 1000
                while time.monotonic() < deadline:
                    times.append(_latest(client, random.randrange(count)))
            queries[node].append(median(times))
    restarts: dict[Node, list[float]] = {large: [], plain: []}
    for _ in range(setup.rounds):
        for node, times in restarts.items():
            times.append(_restart(node))
    with Client(large.port) as client:
        first = _latest(client, 0)

    targets = target_table()
    targets.rows = [
        target_row("latest checkpoint, large / small", median(queries[large]) / median(queries[small]), Target(2, 1.2)),
        target_row("restart, index / none", median(restarts[large]) / median(restarts[plain]), Target(1.5, 1)),
    ]
    rows = {f"latest among {count * STEPS:,} checkpoints": queries[node] for node, count in threads.items()}
    rows |= {"restart with the index": restarts[large], "restart without": restarts[plain], "first query": [first]}
    details = Table(["measurement", "median, ms", "lowest", "highest"])
    details.rows = [[name, *(f"{ms:.3f}" for ms in (median(t), min(t), max(t)))] for name, t in rows.items()]
    return [targets, details]
