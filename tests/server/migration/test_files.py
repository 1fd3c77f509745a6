"""Tests expiry times in the files that `beach load` reads and `beach export` writes."""

from servers import MigrationTest
from workload import fill


class FilesTest(MigrationTest):
    def test_json_lines_of_all_types_accept_the_same_expiry_times(self) -> None:
        target = self.beachd()
        load = ("--connect", target.socket, "load", "-", "--format", "jsonl")
        forms = {
            '"expires_at":4000000000': 4_000_000_000_000,
            '"expires_at":4000000001.0,"expires_at_ms":null': 4_000_000_001_000,
            '"expires_at":4000000001,"expires_at_ms":4000000000007.0': 4_000_000_000_007,
            '"expires_at":0': -1,
            '"expires_at":1': -2,
        }
        for value in ('"value":"v"', '"type":"hash","elements":[["kelp","2"]]'):
            for form, expected in forms.items():
                self.beach(*load, stdin=f'{{"key":"k",{value},{form}}}\n'.encode())
                self.assertEqual(target("PEXPIRETIME", "k"), expected, (value, form))
            line = f'{{"key":"k",{value},"expires_at":1.5}}\n'
            self.assertIn("a whole number", self.beach(*load, stdin=line.encode(), code=2))

    def test_valkey_loads_field_ttls_from_a_server_and_from_a_directory(self) -> None:
        server = self.beachd()
        connect = ("--connect", server.socket)
        fill(server, self.random)
        self.beach(*connect, "export", "plain.rdb", "--for", "valkey")
        self.assertEqual((self.work / "plain.rdb").read_bytes()[:9], b"REDIS0010")
        server("HSET", "fields", "a", 1, "b", 2)
        server("HPEXPIREAT", "fields", 4_000_000_000_007, "FIELDS", 1, "a")
        self.assertIn("--for valkey", self.beach(*connect, "export", "redis.rdb"))
        self.assertIn("only to the format rdb", self.beach(*connect, "export", "a.jsonl", "--for", "valkey", code=2))
        self.assertIn("Valkey 9 or later", self.beach(*connect, "export", "server.rdb", "--for", "valkey"))
        server.kill()
        self.beach("--db", "beachd", "export", "directory.rdb", "--for", "valkey")
        server.start()
        for name in ("server", "directory"):
            valkey = self.redis(name, program="VALKEY")
            self.assertEqual(valkey("HPEXPIRETIME", "fields", "FIELDS", 2, "a", "b"), [4_000_000_000_007, -1])
            self.assertIn("no differences", self.beach(*connect, "compare", valkey.socket))
