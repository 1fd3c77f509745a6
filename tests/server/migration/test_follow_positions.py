"""Tests that `beach follow` continues in the right database, and in the right history of Redis."""

from harness.processes import free_ports
from servers import MigrationTest, Server, wait_until


def keys_by_database(server: Server) -> dict[int, list[bytes]]:
    return {database: keys for database in range(16) if (keys := sorted(server("KEYS", "*", database=database)))}


class PositionTest(MigrationTest):
    def primary_and_replica(self) -> tuple[Server, Server]:
        (port,) = free_ports(1)
        primary = self.redis("primary", "--bind", "127.0.0.1", "--port", str(port))
        replica = self.redis("replica", "--replicaof", "127.0.0.1", str(port))
        wait_until("the replica has a link", lambda: replica.info("master_link_status") == "up")
        return primary, replica

    def write(self, primary: Server, replica: Server, key: str, database: int) -> None:
        primary("SET", key, 1, database=database)
        wait_until("the replica has the key", lambda: replica("EXISTS", key, database=database))

    def test_the_writes_of_a_replica_reach_their_database_without_a_select(self) -> None:
        # A replica passes its primary's stream on unchanged, so only its snapshot names the selected database.
        primary, replica = self.primary_and_replica()
        target = self.beachd()
        # The first snapshot is loaded as it arrives. The others replace keys, and are saved in a file first.
        for database in (self.random.randrange(1, 15), 15, 0):
            self.write(primary, replica, "in the snapshot", database)
            follower = self.follow(replica, target, "--replace")
            follower.catch_up()
            self.write(primary, replica, "after the snapshot", database)
            follower.catch_up()
            follower.kill()
            self.write(primary, replica, "after a restart", database)
            follower = self.follow(replica, target)
            follower.catch_up()
            self.assertEqual(follower.states()[0], "resumed")
            self.assertEqual(keys_by_database(target), keys_by_database(primary))
            self.beach("--connect", target.socket, "follow", "--detach")

    def test_a_follower_that_stops_within_a_batch_continues_in_the_database_of_that_write(self) -> None:
        source, target = self.redis(), self.beachd("beachd", "--max-value-size", "1kb")
        follower = self.follow(source, target)
        follower.catch_up()
        follower.kill()
        # Redis sends no SELECT between the writes of one database, so only the stored position names it.
        databases = self.random.sample(range(16), 5)
        for size, database in enumerate(databases, start=1):
            source("SET", "before", 1, database=database)
            source("SET", "refused", "x" * (1024 * size + 1), database=database)
            source("SET", "after", 1, database=database)
        for size, database in enumerate(databases, start=1):
            self.assertIn("max-value-size", self.beach("--connect", target.socket, "follow", source.socket, code=2))
            self.assertEqual(keys_by_database(target)[database], [b"before"])
            target("CONFIG", "SET", "max-value-size", f"{size + 1}kb")
        self.follow(source, target).catch_up()
        self.assertEqual(keys_by_database(target), keys_by_database(source))

    def test_a_promoted_replica_continues_the_copy_under_its_new_id(self) -> None:
        primary, replica = self.primary_and_replica()
        target = self.beachd()
        follower = self.follow(primary, target)
        follower.catch_up()
        self.write(primary, replica, "copied", 7)
        follower.catch_up()
        follower.kill()
        # The later write ensures that the replica is ahead of the copy.
        self.write(primary, replica, "missed", 7)
        replica("REPLICAOF", "NO", "ONE")
        # The second run starts at an offset that the old ID does not cover.
        for key in ("first", "second"):
            replica("SET", key, 1, database=3)
            follower = self.follow(replica, target)
            follower.catch_up()
            follower.kill()
        self.assertEqual(keys_by_database(target), {3: [b"first", b"second"], 7: [b"copied", b"missed"]})
        self.assertEqual(replica.info("sync_full"), "0")

    def test_a_database_above_15_admits_only_commands_that_store_nothing_in_it(self) -> None:
        source, target = self.redis("redis", "--databases", "20"), self.beachd()
        source("SET", "flushed", 1)
        follower = self.follow(source, target)
        follower.catch_up()
        library = "#!lua name=shore\nredis.register_function('tide', function() return 7 end)"
        for words in (("FLUSHALL",), ("PUBLISH", "c", "m"), ("SPUBLISH", "c", "m"), ("FUNCTION", "LOAD", library)):
            source(*words, database=16)
        source("SET", "last", 1, database=15)
        follower.catch_up()
        source("SET", "far", 1, database=16)
        self.assertEqual(follower.process.wait(120), 2)
        self.assertRegex(follower.output(), "SET far in database 16.*only the databases 0 to 15")
        self.assertEqual(keys_by_database(target), {15: [b"last"]})
        self.beach("--connect", target.socket, "follow", "--detach")
        self.assertEqual(target("FCALL", "tide", 0), 7)
