"""Implements the steps of the drill. Each returns one line for the table, or raises BenchError."""

import os
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path, PurePosixPath
from typing import Any

from counter_ring import COUNTERS, CounterRing, stored_increments
from harness.archive_tool import TIMEOUT_SECONDS, Archive, now_ms
from harness.inspector import inspect
from harness.processes import BenchError, Node, NotReadyError, await_result, run_program
from harness.resp import Client, expect
from harness.sharded_cluster import ShardedBeachDb
from stored_keys import check_values, write_keys
from typed_keys import Accident, Key, read_states

EXIT_CONFLICTS = 1
# The search adds a margin to the times of the deletions, so the application's changes must follow later than that.
MARGIN_SECONDS = 1
APPLICATION_DELAY_SECONDS = 2
GOAL_SHARE_OF_BASE = 0.05


def _mib(size: float) -> str:
    return f"{size / 2**20:,.2f} MiB"


def _moment(seconds: float) -> str:
    return f"@{seconds:.3f}"


@dataclass(frozen=True)
class Cost:
    seconds: float
    downloaded: int
    requests: int

    def __str__(self) -> str:
        return f"took {self.seconds:.1f} s, and downloaded {_mib(self.downloaded)} in {self.requests:,} requests"


class UndoDrill:
    def __init__(
        self, cluster: ShardedBeachDb, archive: Archive, load: CounterRing, accident: Accident, strings: int
    ) -> None:
        self._cluster = cluster
        self._archive = archive
        self._load = load
        self._accident = accident
        self._strings = strings
        self._port = cluster.nodes[0].port
        self._connect = ["--connect", ",".join(node.address for node in cluster.nodes)]
        self._single = next(key for key in reversed(accident.deleted) if key not in accident.conflicts)
        self._good_at = 0.0  # a time at which all was well, which is all that the operator knows
        self._good: dict[Key, Any] = {}  # the states before the accident
        self._expected: dict[Key, Any] = {}  # the states that the keys must have now
        self._selection: list[str] = []  # the options of `recover` that the search has found

    def steps(self) -> dict[str, Callable[[], str]]:
        return {
            "load": self._fill,
            "upload bases": self._upload_bases,
            "accident": self._have_accident,
            "find": self._find,
            "dry run": self._dry_run,
            "one key": self._recover_one,
            "inspector": self._recover_with_inspector,
            "undo": self._undo,
            "check": self._check,
        }

    def _fill(self) -> str:
        self._cluster.shard()
        write_keys(self._port, self._strings)
        self._accident.create_keys(self._port)
        self._cluster.await_balanced()
        self._load.start()
        shards = len(self._cluster.shards())
        return f"{shards} shards hold {self._strings:,} strings, and {len(self._accident.keys):,} keys of all types."

    def _upload_bases(self) -> str:
        asked_ms = now_ms()
        with Client(self._port) as client:
            client.call("BEACH.ARCHIVE", "BASE")

        def check() -> None:
            if any(log["bases"][-1]["time_ms"] < asked_ms - 100 for log in self._logs().values()):
                raise NotReadyError("a shard has no new base")

        await_result(check, self._cluster.nodes, TIMEOUT_SECONDS, pause=1)
        return f"The bases have {_mib(sum(log['bases'][-1]['bytes'] for log in self._logs().values()))}."

    def _have_accident(self) -> str:
        accident = self._accident
        self._good_at = time.time()
        self._good = read_states(self._port, accident.keys)
        accident.run_faulty_script(self._port)
        time.sleep(APPLICATION_DELAY_SECONDS)
        accident.run_application(self._port)
        ended_ms = now_ms()
        self._expected = read_states(self._port, accident.keys)
        spoiled = [key for key in accident.keys if self._expected[key] != self._good[key]]
        expect("the list of spoiled keys", spoiled, accident.deleted + accident.overwritten)
        self._await_archived(ended_ms)
        return (
            f"A script deleted {len(accident.deleted):,} keys and overwrote as many. "
            f"The application then changed {len(accident.conflicts):,} of them."
        )

    def _find(self) -> str:
        """Narrows the changes to the prefix with the most deletions, and to the time of those deletions."""
        deletions, first_cost = self._measure("changes", "--from", _moment(self._good_at), "--only", "deleted")
        if not deletions["prefixes"]:
            raise BenchError("beach backup changes shows no deletion")
        row = deletions["prefixes"][0]
        keys = ["--match", row["match"], "--database", str(row["database"])]
        begin = max(datetime.fromisoformat(row["from"]).timestamp() - MARGIN_SECONDS, self._good_at)
        end = datetime.fromisoformat(row["to"]).timestamp() + MARGIN_SECONDS
        found, second_cost = self._measure("changes", *keys, "--from", _moment(begin), "--to", _moment(end))
        self._selection = [*keys, "--from", found["from"], "--to", found["to"]]
        counts = [found[kind] for kind in ("created", "changed", "deleted")]
        expect("the count of changes", counts, [0, len(self._accident.overwritten), len(self._accident.deleted)])
        events = [event["kind"] for event in self._archive.run("list")["sharded_timelines"][0]["events"]]
        return (
            f"`list` marks {', '.join(events) or 'no event'}. `changes --only deleted` {first_cost}. "
            f"`changes --match '{row['match']}'` {second_cost}."
        )

    def _dry_run(self) -> str:
        cost = self._recover_all(already_recovered=0)
        self._check_typed_keys()
        return f"`recover` {cost}. It changed no key."

    def _recover_one(self) -> str:
        name = self._single.name
        history, history_cost = self._measure("history", name)
        expect(f"the last write of {name}", [write["action"] for write in history["writes"][-1:]], ["deleted"])
        write = history["writes"][-1]
        interval = ["--from", write["before"], "--to", write["position"]]
        _, cost = self._measure("recover", "--key", name, "--database", "0", *interval, *self._connect, "--yes")
        with Client(self._cluster.cluster_ports()[0]) as client:
            slot = client.call("CLUSTER", "KEYSLOT", name)
        sizes = {number: self._sizes(log) for number, log in self._logs().items()}
        base, segments = sizes[next(shard.number for shard in self._cluster.shards() if slot in shard.slots)]
        all_bases, all_segments = map(sum, zip(*sizes.values(), strict=True))
        self._expected[self._single] = self._good[self._single]
        self._check_typed_keys()
        goal = GOAL_SHARE_OF_BASE * base + segments
        return (
            f"`history` {history_cost}. `recover --yes` {cost}. The key's shard has a base of {_mib(base)} and "
            f"{_mib(segments)} of segments since, so `recover` {'meets' if cost.downloaded <= goal else 'misses'} "
            f"the goal of {_mib(goal)}. All shards have {_mib(all_bases)} and {_mib(all_segments)}."
        )

    def _recover_with_inspector(self) -> str:
        """Brings back another deleted key with the command that the inspector's tab History shows."""
        key = next(key for key in self._accident.deleted if key not in (self._single, *self._accident.conflicts))
        last = self._archive.run("history", key.name)["writes"][-1]
        begin = time.monotonic()
        for node in self._cluster.nodes:
            reply = self._history_on(node, key)
            shown = [(write["action"], write["position"]) for write in reply["writes"][:1]]
            expect(f"the last write of {key.name} on {node.directory.name}", shown, [("deleted", last["position"])])
        seconds = (time.monotonic() - begin) / len(self._cluster.nodes)
        command = reply["writes"][0]["command"] + " --yes"
        path = f"{Path(self._cluster.beach).resolve().parent}:{os.environ['PATH']}"
        done = run_program(["sh", "-c", command], TIMEOUT_SECONDS, {**os.environ, "PATH": path})
        if done.returncode != 0:
            raise BenchError(f"{command} exited with code {done.returncode}: {done.stderr}{done.stdout}")
        self._expected[key] = self._good[key]
        self._check_typed_keys()
        return (
            f"Each node showed the deletion of a key after {seconds:.1f} s on average. The last one downloaded "
            f"{_mib(reply['downloaded_bytes'])}, and its command brought the key back."
        )

    def _history_on(self, node: Node, key: Key) -> dict[str, Any]:
        def check() -> dict[str, Any]:
            reply = inspect(self._cluster.http_ports[node], "archive", db=0, key=key.name)
            if reply["state"] == "failed":
                raise BenchError(f"the inspector cannot read the archive: {reply['problem']}")
            if reply["state"] != "done":
                raise NotReadyError(f"the inspector is still {reply['state']}")
            return reply

        return await_result(check, self._cluster.nodes, TIMEOUT_SECONDS, pause=0.1)

    def _undo(self) -> str:
        self._load.take_longest_pause()
        before = self._load.acknowledged
        cost = self._recover_all("--yes", already_recovered=2)
        writes, pause = self._load.acknowledged - before, self._load.take_longest_pause()
        self._expected = self._good | {key: self._expected[key] for key in self._accident.conflicts}
        return (
            f"`recover --yes` {cost}. It listed exactly the {len(self._accident.conflicts):,} conflicts. "
            f"The load made {writes:,} writes meanwhile, and the slowest took {pause * 1000:.0f} ms."
        )

    def _check(self) -> str:
        self._load.stop()
        expect("the sum of the load's counters", stored_increments(self._port), self._load.acknowledged)
        self._check_typed_keys()
        check_values(self._port, self._strings)
        total = self._strings + len(self._accident.keys) + len(COUNTERS)
        expect("the number of keys by database", [self._count_keys(number) for number in range(16)], [total] + 15 * [0])
        return f"All {total:,} keys have the right values, and no other key exists."

    def _measure(self, subcommand: str, *arguments: str, exit_code: int = 0) -> tuple[dict[str, Any], Cost]:
        proxy = self._archive.bucket.proxy
        begin, downloaded, requests = time.monotonic(), proxy.downloaded(), proxy.requests().total()
        report = self._archive.run(subcommand, *arguments, exit_code=exit_code)
        seconds = time.monotonic() - begin
        return report, Cost(seconds, proxy.downloaded() - downloaded, proxy.requests().total() - requests)

    def _recover_all(self, *options: str, already_recovered: int) -> Cost:
        accident = self._accident
        report, cost = self._measure("recover", *self._selection, *self._connect, *options, exit_code=EXIT_CONFLICTS)
        listed = sorted((key["outcome"], key["key"]) for key in report["keys"])
        expect("the list of conflicts", listed, sorted(("conflict", key.name) for key in accident.conflicts))
        restored = len(accident.deleted + accident.overwritten) - len(accident.conflicts) - already_recovered
        counts = [report[outcome] for outcome in ("restored", "already_recovered", "removed")]
        expect("the count of restored, already recovered and removed keys", counts, [restored, already_recovered, 0])
        return cost

    def _check_typed_keys(self) -> None:
        for key, state in read_states(self._port, self._accident.keys).items():
            expect(f"the state of {key}", state, self._expected[key])

    def _count_keys(self, database: int) -> int:
        with Client(self._port) as client:
            client.call("SELECT", database)
            return int(client.call("DBSIZE"))

    def _await_archived(self, time_ms: int) -> None:
        def check() -> None:
            for shard in self._cluster.shards():
                with Client(self._port) as client:
                    oldest_unarchived_ms = client.call("BEACH.ARCHIVED", shard.slots.start)[-1]
                if 0 < oldest_unarchived_ms <= time_ms:
                    raise NotReadyError(f"the archive of shard {shard.number} lacks a write")

        await_result(check, self._cluster.nodes, TIMEOUT_SECONDS, pause=0.25)

    def _logs(self) -> dict[int, dict[str, Any]]:
        """Returns the log of each current shard, or raises NotReadyError if one has no base."""
        numbers = {shard.number for shard in self._cluster.shards()}
        logs = {log["log"]: log for log in self._archive.logs("cluster") if log["log"] in numbers and log["bases"]}
        if missing := numbers - set(logs):
            raise NotReadyError(f"the shards {missing} have no base")
        return logs

    def _sizes(self, log: dict[str, Any]) -> tuple[int, int]:
        """Returns the bytes of a log's newest base, and of the segments that hold the later writes."""
        base = log["bases"][-1]
        folder = f"{PurePosixPath(self._archive.url).name}/{log['timeline']}-{log['log']}/segments/"
        sizes = {int(PurePosixPath(name).stem): size for name, size in self._archive.bucket.store.sizes(folder).items()}
        first = max(after for after in sizes if after <= base["position"])
        return base["bytes"], sum(size for after, size in sizes.items() if after >= first)
