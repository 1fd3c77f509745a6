"""The steps of the drill. Each returns a sentence for the report, or raises BenchError. See README.md."""

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from checked_clients import CheckedClients
from counter_ring import CounterRing, stored_increments
from harness.processes import BenchError, Node, NotReadyError, await_result
from harness.resp import Client, expect
from harness.sharded_cluster import CHANGE_SECONDS, Shard, ShardedBeachDb
from job_queue import JobQueue
from loaded_cluster import LoadedCluster
from restored_cluster import RestoredCluster
from stored_jobs import stored_jobs
from stored_keys import check_keys, write_keys

CLIENT = ["node", str(Path(__file__).parents[1] / "job_queues/node_jobs.cjs")]
QUEUE_DATABASE = 1
JOBS_IN_FLIGHT_MAX = 50
JOBS_PER_STEP = 20


@dataclass(frozen=True)
class Plan:
    beachd: str
    beachd_options: list[str]
    keys: int
    rate: int  # jobs per second
    seed: int


@dataclass(frozen=True)
class Moment:
    """The writes that had been acknowledged at some time."""

    increments: int
    jobs: frozenset[int]


class ShardingDrill:
    """All processes of the drill run until `running` ends."""

    def __init__(self, plan: Plan, directory: Path, running: ExitStack) -> None:
        self._plan = plan
        self._directory = directory
        self._cluster = running.enter_context(ShardedBeachDb(plan.beachd, directory, plan.beachd_options))
        self._clients = running.enter_context(CheckedClients(directory, plan.seed))
        self._loaded = LoadedCluster(self._cluster, self._clients)
        # BullMQ and the counters connect to this node, which is neither killed nor removed.
        self._survivor = self._cluster.nodes[2]
        self._queue = JobQueue("bullmq", CLIENT, directory, [f"{self._survivor.port}/{QUEUE_DATABASE}"], plan.rate)
        running.callback(self._queue.stop)
        self._counters = CounterRing(self._survivor.port)
        running.callback(self._counters.stop)
        self._around_backup: list[Moment] = []

    def steps(self) -> dict[str, Callable[[], str]]:
        return {
            "start": self._start,
            "dry run": self._run_dry,
            "turn sharding on": self._shard,
            "grow to five, and kill a leader": self._kill_leader,
            "grow to six, and kill a receiver": self._kill_receiver,
            "back up": self._back_up,
            "shrink to three": self._shrink,
            "check": self._check,
            "restore onto four nodes": self._restore,
        }

    def _start(self) -> str:
        write_keys(self._cluster.leader().port, self._plan.keys)
        self._queue.start()
        self._queue.allow(10**9)
        self._counters.start()
        self._loaded.load_all_nodes()
        return f"Three nodes hold {self._plan.keys:,} keys. {self._work()}"

    def _run_dry(self) -> str:
        self._cluster.operate("shard", "--hash", 0)
        return f"No request would be refused. {self._work()}"

    def _shard(self) -> str:
        self._cluster.shard()
        return f"{self._describe_shards()} {self._work()}"

    def _kill_leader(self) -> str:
        self._cluster.add_node()
        self._cluster.add_node()
        return self._kill(lambda shard: shard.leader if shard.leader is not self._survivor else None)

    def _kill_receiver(self) -> str:
        new = self._cluster.add_node()
        result = self._kill(lambda shard: new if new in shard.learners + shard.voters else None)
        self._cluster.operate("status", "--wait", CHANGE_SECONDS, "--voters", 6, "--balanced")
        return f"{result} {self._describe_shards()} {self._work()}"

    def _back_up(self) -> str:
        self._around_backup.append(self._moment())
        self._cluster.back_up(self._directory / "backups")
        self._around_backup.append(self._moment())
        return self._work()

    def _shrink(self) -> str:
        for node in [self._cluster.nodes[number] for number in (0, 1, 3)]:
            self._loaded.remove(node)
        self._cluster.await_balanced()
        return f"{self._describe_shards()} {self._work()}"

    def _check(self) -> str:
        totals = self._clients.check()
        self._counters.stop()
        jobs = self._finish_jobs()
        for node in self._cluster.nodes:
            expect("the number of stored increments", stored_increments(node.port), self._counters.acknowledged)
        check_keys(self._cluster.nodes[-1].port, self._plan.keys)
        self._cluster.stop()
        return (
            f"Porcupine accepts {totals.acknowledged:,} operations, and {totals.unknown:,} with an unknown outcome on "
            "killed nodes. Live nodes returned no error. "
            f"All {self._plan.keys:,} keys, {self._counters.acknowledged:,} increments and {jobs:,} jobs exist once."
        )

    def _restore(self) -> str:
        plan, (before, after) = self._plan, self._around_backup
        backups = self._directory / "backups"
        with RestoredCluster(plan.beachd, self._directory / "restored", plan.beachd_options, backups, 4) as cluster:
            cluster.await_balanced()
            if thin := [shard.number for shard in cluster.shards() if len(shard.voters) != 3]:
                raise BenchError(f"the restored shards {thin} do not have three replicas")
            port = cluster.nodes[-1].port
            check_keys(port, plan.keys)
            increments = stored_increments(port)
            if not before.increments <= increments <= after.increments + 1:
                limits = f"from {before.increments} to {after.increments + 1}"
                raise BenchError(f"the backup holds {increments} increments, but should hold {limits}")
            jobs = stored_jobs(port, len(after.jobs) + JOBS_IN_FLIGHT_MAX, QUEUE_DATABASE)
            expect("the list of earlier jobs that the backup lacks", sorted(before.jobs - jobs.keys()), [])
            with Client(port) as client:
                client.call("MSET", *(word for number in range(100) for word in (f"later:{number}", "yes")))
            cluster.stop()
        return f"They hold all keys, {len(jobs):,} complete jobs and the first {increments:,} increments."

    def _kill(self, choose: Callable[[Shard], Node | None]) -> str:
        shard, node = self._loaded.kill_during_move(choose)
        return f"{node.directory.name} was killed while shard {shard.number} moved. {self._work()}"

    def _describe_shards(self) -> str:
        shards = self._cluster.shards()
        held = [str(sum(node in shard.voters for shard in shards)) for node in self._cluster.nodes]
        return f"The nodes hold {', '.join(held)} replicas of {len(shards)} shards."

    def _moment(self) -> Moment:
        self._queue.update()
        return Moment(self._counters.acknowledged, frozenset(self._queue.acknowledged))

    def _work(self) -> str:
        """Waits until all clients have continued. Raises an error if one on a live node has seen an error."""
        totals = self._clients.await_progress()
        if totals.error_count > 0:
            raise BenchError(f"the clients of live nodes got {totals.error_count} errors, such as {totals.errors}")
        self._queue.update()
        wanted = len(self._queue.processed) + JOBS_PER_STEP
        self._await_queue(lambda: len(self._queue.processed) >= wanted)
        return f"The longest increment took {self._counters.take_longest_pause():.2f} s."

    def _await_queue(self, condition: Callable[[], bool]) -> None:
        queue = self._queue

        def check() -> None:
            queue.update()
            for client in queue.clients:
                if errors := client.log_tail():
                    raise BenchError(f"{client.directory.name} reports: {errors}")
            if not condition():
                raise NotReadyError(f"{len(queue.acknowledged)} jobs are added, and {len(queue.processed)} processed")

        await_result(check, [*self._cluster.nodes, *queue.clients], pause=0.1)

    def _finish_jobs(self) -> int:
        """Ends the producer, checks that each job has run exactly once, and returns their number."""
        queue = self._queue
        queue.clients[0].kill()
        self._await_queue(lambda: not queue.missing())
        queue.stop()
        queue.update()
        expect("the list of jobs that ran twice", sorted(job for job, runs in queue.processed.items() if runs > 1), [])
        stored = stored_jobs(self._survivor.port, len(queue.acknowledged) + JOBS_IN_FLIGHT_MAX, QUEUE_DATABASE)
        expect("the list of lost jobs", sorted(queue.acknowledged - stored.keys()), [])
        return len(queue.acknowledged)
