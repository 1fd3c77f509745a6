"""Tests that each loader gives the keys of an RDB file the same expiry times as Redis does."""

import struct

from redis_bytes import expiry, rdb, string
from scripted_redis import ScriptedRedis
from servers import MigrationTest, Server

# BeachDB stores 0 for a key without a TTL, and a follower holds only the times below 10**15.
TIMES_MS = (-(2**63), -2, 0, 1, 1000, 4_000_000_000_007, 10**15 - 1, 10**15, 2**63 - 1)
PREFIXES = {
    **{f"{ms}ms": expiry(ms) for ms in TIMES_MS},
    **{f"{seconds}s": b"\xfd" + struct.pack("<I", seconds) for seconds in (0, 1, 2**31 - 1)},
    "none": b"",
}
# Each value is its encoding and its bytes. The long list takes several chunks.
VALUES = {
    "string": (b"\x00", string(b"v")),
    "hash": (b"\x04", b"\x01" + string(b"f") + string(b"v")),
    "long-list": (b"\x01", b"\x80" + struct.pack(">I", 600) + string(b"e") * 600),
}
KEYS = {
    f"{kind}:{time}": prefix + encoding + string(f"{kind}:{time}".encode()) + value
    for kind, (encoding, value) in VALUES.items()
    for time, prefix in PREFIXES.items()
}


def expiry_times(server: Server) -> dict[str, int]:
    return {key: server("PEXPIRETIME", key) for key in KEYS}


class ExpiryTimesTest(MigrationTest):
    def setUp(self) -> None:
        super().setUp()
        self.snapshot = rdb(*KEYS.values())
        (self.work / "dump.rdb").write_bytes(self.snapshot)
        self.expected = expiry_times(self.redis("dump"))

    def test_a_load_into_a_directory(self) -> None:
        self.beach("--db", "beachd", "load", "dump.rdb")
        self.assertEqual(expiry_times(self.beachd()), self.expected)

    def test_a_load_into_a_server_also_replaces_keys_with_expired_ones(self) -> None:
        target = self.beachd()
        target("MSET", *(word for key in KEYS for word in (key, "old")))
        self.beach("--connect", target.socket, "load", "dump.rdb")
        self.assertEqual(expiry_times(target), self.expected)

    def test_a_first_start(self) -> None:
        self.assertEqual(expiry_times(self.beachd("beachd", "--redis-dir", str(self.work))), self.expected)

    def test_a_follower_keeps_all_keys_until_the_end(self) -> None:
        source, target = self.enterContext(ScriptedRedis(self.work / "scripted.sock", self.snapshot)), self.beachd()
        self.follow(source, target).catch_up()
        self.assertEqual(target("EXISTS", *KEYS), len(KEYS))
        self.beach("--connect", target.socket, "follow", "--detach")
        self.assertEqual(expiry_times(target), self.expected)
