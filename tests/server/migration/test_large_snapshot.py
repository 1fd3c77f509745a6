"""Loads collections that exceed the memory in which the first start collects their records."""

from servers import MigrationTest


class LargeSnapshotTest(MigrationTest):
    def test_collections_arrive_whole_with_little_memory(self) -> None:
        source = self.redis("dump")
        names = [f"element-{i}" for i in range(5000)]
        pipeline = source.client(2).pipeline(transaction=False)
        pipeline.execute_command("RPUSH", "list", *names)
        pipeline.execute_command("SADD", "set", *names, "long" * 20_000)
        pipeline.execute_command("HSET", "hash", *(word for name in names for word in (name, name)))
        pipeline.execute_command("HEXPIRE", "hash", 9000, "FIELDS", 2000, *names[:2000])
        pipeline.execute_command("ZADD", "scores", *(w for name in names for w in (self.random.randrange(900), name)))
        pipeline.execute_command("EXPIRE", "scores", 9000)
        for name in names:
            pipeline.execute_command("XADD", "stream", "*", "name", name)
        pipeline.execute_command("XGROUP", "CREATE", "stream", "group", 0)
        pipeline.execute_command("XREADGROUP", "GROUP", "group", "worker", "STREAMS", "stream", ">")
        pipeline.execute()
        source("SAVE")
        target = self.beachd("beachd", "--redis-dir", str(self.work), "--memory", "4mb")
        self.beach("--connect", target.socket, "compare", source.socket)
        target.kill()
        self.beach("--db", self.work / "beachd", "verify")

    def test_an_element_above_the_limit_is_refused(self) -> None:
        source = self.redis("dump")
        source("HSET", "hash", "field", "x" * 100_000)
        source("SAVE")
        with self.assertRaisesRegex(AssertionError, "the key 'hash' in database 0: .* raise max-value-size"):
            self.beachd("beachd", "--redis-dir", str(self.work), "--max-value-size", "64kb")
