"""Lets Redis load the snapshots that the nodes of a cluster save."""

import contextlib
import itertools
import shutil
import threading
import time

import redis
from servers import MigrationTest, Server, wait_until
from workload import fill


class NodeSaveTest(MigrationTest):
    def beachd_cluster(self) -> list[Server]:
        self.nodes = super().beachd_cluster()
        return self.nodes

    def redis_with_snapshot(self, number: int) -> Server:
        shutil.copy(self.work / f"node{number}" / "dump.rdb", self.work / "back.rdb")
        return self.redis("back")

    def save(self, node: Server) -> None:
        def has_saved() -> bool:
            # A save fails while the node has no leader.
            with contextlib.suppress(redis.ResponseError):
                return node("SAVE") == b"OK"
            return False

        wait_until("the node has saved", has_saved)

    def check_saves(self, nodes: list[Server]) -> None:
        source = self.redis()
        fill(source, self.random)  # Its transactions would span several shards.
        self.beach("--connect", nodes[0].socket, "copy", source.socket)
        for number, node in enumerate(nodes):
            self.save(node)
            back = self.redis_with_snapshot(number)
            self.beach("--connect", node.socket, "compare", back.socket)
            back.kill()

        acknowledged: list[str] = []
        done = threading.Event()

        def keep_writing() -> None:
            for number in itertools.takewhile(lambda _: not done.is_set(), itertools.count()):
                with contextlib.suppress(redis.RedisError):
                    nodes[0]("SET", f"written{number}", "x" * 1000)
                    acknowledged.append(f"written{number}")

        writer = threading.Thread(target=keep_writing)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(done.set)
        for number in (1, 2, 1, 2):
            least = len(acknowledged) + 20
            wait_until("more writes are acknowledged", lambda least=least: len(acknowledged) > least)
            saved = acknowledged.copy()
            self.save(nodes[number])
            nodes[number].client().connection_pool.get_connection("").send_command("SAVE")
            time.sleep(self.random.random() * 0.05)
            nodes[number].kill()
            back = self.redis_with_snapshot(number)
            self.assertEqual(back("EXISTS", *saved), len(saved))
            back.kill()
            nodes[number].start()

    def test_each_node_saves_all_keys_and_a_kill_leaves_a_whole_file(self) -> None:
        self.check_saves(self.beachd_cluster())

    def test_each_node_saves_all_shards_and_a_kill_leaves_a_whole_file(self) -> None:
        self.sharded_cluster()
        self.check_saves(self.nodes)
