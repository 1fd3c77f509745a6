"""Measures indexes that exceed the memory, that change constantly, and whose keys expire together."""

import itertools
import time
from statistics import median

from harness.report import Table, progress
from harness.resp import Client, encode, expect
from search_load import create_index, for_ms, pipelines, send, store, timed
from search_setup import SearchSetup, Servers

BODY_BYTES = 1000
CLIENT_MEMORY_MIB = 32
PROCESS_MIB = 64  # docs/reference/limits.md allows this much for the program itself.
LIVE = 100  # the documents that a query finds in the sections churn and expiry
WAITING_JOBS = ("FT.SEARCH", "jobs", "@state:{waiting}", "NOCONTENT")
JOBS_INDEX = "jobs ON HASH PREFIX 1 job: SCHEMA state TAG"


def measure_memory(setup: SearchSetup, servers: Servers) -> list[Table]:
    node = servers.beachdb(*f"--direct-reads --memory {setup.memory}mb --client-memory {CLIENT_MEMORY_MIB}mb".split())
    create_index(node, "notes ON HASH PREFIX 1 note: SCHEMA shelf TAG rank NUMERIC title TEXT")
    count = 10 * setup.memory * 2**20 // BODY_BYTES
    progress(f"storing {count:,} notes")
    texts = (("title", setup.text(n, 40), "body", setup.text(n, BODY_BYTES)) for n in range(count))
    store(node, (encode("HSET", f"note:{n}", "shelf", f"s{n % 2}", "rank", n, *t) for n, t in enumerate(texts)))
    stored = node.memory_bytes("VmHWM") / 2**20
    with Client(node.port) as client:
        expect("the count of a range", client.call("FT.SEARCH", "notes", "@rank:[0 +inf]")[0], count)
        last = client.call("FT.SEARCH", "notes", "*", "SORTBY", "rank", "DESC", "LIMIT", 0, 1000)[1]
        expect("the highest rank", last, b"note:%d" % (count - 1))
    queries = [encode("FT.SEARCH", "notes", text) for text in ("@shelf:{s0}", "water|person", "co*", "-@shelf:{s1}")]
    send(node, pipelines(queries, 1), len(queries))
    peak, bound = node.memory_bytes("VmHWM") / 2**20, setup.memory + CLIENT_MEMORY_MIB + PROCESS_MIB
    table = Table(["memory, MiB", "data, MiB", "peak after writes, MiB", "after queries", "bound", "within the bound"])
    sizes = (setup.memory, 10 * setup.memory, stored, peak, bound)
    table.rows.append([*(f"{size:.0f}" for size in sizes), "yes" if peak <= bound else "**no**"])
    return [table]


def _time_waiting_jobs(client: Client) -> float:
    ms, reply = timed(client.call, *WAITING_JOBS)
    expect("the number of waiting jobs", reply[0], LIVE)
    return ms


def measure_churn(setup: SearchSetup, servers: Servers) -> list[Table]:
    node = servers.beachdb()
    create_index(node, JOBS_INDEX)
    store(node, (encode("HSET", f"job:{n}", "state", "waiting") for n in range(LIVE)))
    replacements = [encode("DEL", f"job:{n}") + encode("HSET", f"job:{n}", "state", "waiting") for n in range(LIVE)]
    batches = itertools.cycle(pipelines(replacements, LIVE))
    table = Table(["replaced documents", f"query for the {LIVE} live ones, ms"])
    replaced = 0
    with Client(node.port) as client:
        for step in range(3 * setup.rounds + 1):
            if step > 0:
                replaced += LIVE * send(node, for_ms(batches, setup.ms), 8)
            table.rows.append([f"{replaced:,}", f"{median(_time_waiting_jobs(client) for _ in range(3)):.2f}"])
    return [table]


def measure_expiry(setup: SearchSetup, servers: Servers) -> list[Table]:
    node = servers.beachdb()
    create_index(node, JOBS_INDEX)
    progress(f"storing {setup.expiring:,} keys that will expire")
    count = setup.expiring + LIVE
    ms, _ = timed(store, node, (encode("HSET", f"job:{n}", "state", "waiting") for n in range(count)))
    at = time.time() + 1 + 1.5 * ms / 1000  # Setting the TTLs takes about as long as storing the keys.
    send(node, pipelines((encode("PEXPIREAT", f"job:{n}", int(at * 1000)) for n in range(LIVE, count)), 100), 16)
    table = Table([f"seconds after {setup.expiring:,} keys expired", f"query for the {LIVE} others, ms"])
    with Client(node.port) as client:
        ms, reply = timed(client.call, *WAITING_JOBS)
        expect("the number of jobs before their expiry time", reply[0], count)
        table.rows.append(["before", f"{ms:.2f}"])
        for step in (0.05, 1, 2, 5, 10, 20):
            time.sleep(max(0, at + step * setup.ms / 1000 - time.time()))
            table.rows.append([f"{time.time() - at:.1f}", f"{_time_waiting_jobs(client):.2f}"])
    return [table]
