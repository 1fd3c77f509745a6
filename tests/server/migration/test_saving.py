"""Changes the program's name from a real Redis or Valkey to beachd and back, in one directory."""

import os
import shutil
import signal

import redis
from servers import BIN, MigrationTest, Server, wait_until
from workload import fill

LIBRARY = "#!lua name=shore\nredis.register_function('tide', function() return 'high' end)"


class SavingTest(MigrationTest):
    program = "REDIS"

    def start(self, program: list[object], *options: str) -> Server:
        socket, volume = self.work / "server.sock", self.work / "volume"
        volume.mkdir(exist_ok=True)
        server = Server(socket, [*program, "--port", 0, "--unixsocket", socket, "--dir", volume, *options])
        self.addCleanup(server.kill)
        return server

    def shut_down(self, server: Server) -> None:
        """Ends the process as soon as it has closed the connection."""
        with self.assertRaises(redis.ConnectionError):
            server("SHUTDOWN", "SAVE")
        server.kill()

    def test_the_way_back_has_all_data(self) -> None:
        for appendonly in ("no", "yes"):
            shutil.rmtree(self.work / "volume", ignore_errors=True)
            self.shut_down(self.start([os.environ[self.program]], "--appendonly", appendonly))
            ours = self.start([BIN / "beachd", "redis-server"], "--appendonly", appendonly)
            fill(ours, self.random)
            ours("HSETEX", "fields", "EX", 9000, "FIELDS", 1, "a", 1)
            ours("FUNCTION", "LOAD", LIBRARY)
            copy = self.beachd(f"copy-{appendonly}")
            self.beach("--connect", ours.socket, "export", f"{appendonly}.rdb")
            self.beach("--connect", copy.socket, "load", f"{appendonly}.rdb")
            self.shut_down(ours)
            theirs = self.start([os.environ[self.program]], "--appendonly", appendonly)
            self.beach("--connect", copy.socket, "compare", theirs.socket)
            self.assertEqual(theirs("FCALL", "tide", 0), b"high")
            theirs.kill()

    def test_a_backup_job_and_a_signal_get_the_latest_write(self) -> None:
        ours = self.start([BIN / "beachd", "redis-server"], "--dbfilename", "shop.rdb")
        self.assertEqual(ours("CONFIG", "GET", "save")[1], b"3600 1 300 100 60 10000")
        path = os.path.join(*(ours("CONFIG", "GET", name)[1].decode() for name in ("dir", "dbfilename")))
        for night in (b"1", b"2"):
            ours("SET", "night", night)
            before = ours("LASTSAVE")
            ours("BGSAVE")
            wait_until("LASTSAVE changes", lambda before=before: ours("LASTSAVE") != before)
            shutil.copy(path, self.work / "backup.rdb")
            restored = self.redis("backup", program=self.program)
            self.assertEqual(restored("GET", "night"), night)
            restored.kill()
        ours("SET", "night", 3)
        ours.send_signal(signal.SIGTERM)
        wait_until("the server has stopped", lambda: "stopped;" in (self.work / "server.sock.log").read_text())
        shutil.copy(path, self.work / "backup.rdb")
        self.assertEqual(self.redis("backup", program=self.program)("GET", "night"), b"3")


class SavingForValkeyTest(SavingTest):
    program = "VALKEY"
