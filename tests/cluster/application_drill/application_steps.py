"""Implements the steps of the drill, as an operator who knows only Redis would take them."""

import shutil
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from harness.processes import BenchError, NotReadyError, await_result, run_program
from redis_machines import Machine, Machines
from running_application import Application, RunningApplication


def _await_persistence(machine: Machine, **fields: str) -> None:
    def check() -> None:
        for name, wanted in fields.items():
            if (value := machine.persistence(name)) != wanted:
                raise NotReadyError(f"INFO has {name}:{value}")

    await_result(check, [machine.server])


@dataclass
class ApplicationDrill:
    beachd: str
    redis: str
    directory: Path
    machines: Machines
    application: Application
    running: RunningApplication

    def steps(self) -> dict[str, Callable[[], None]]:
        """Returns the steps in their order. The caller checks the application's results after each."""
        has_redis = not self.application.needs_modules
        return {
            **({"replace Redis": self._replace_redis} if has_redis else {"start": self._start}),
            "kill": self._kill,
            "restart": self._restart,
            **({"failover": self._fail_over} if self.machines.is_cluster else {}),
            "full disk": self._fill_disks,
            "backup and restore": self._back_up_and_restore,
            **({"back to Redis": self._go_back} if has_redis else {"snapshot for Redis": self._check_last_snapshot}),
        }

    def _start(self) -> None:
        self.machines.start_beachdb(self.beachd)
        self.running.start()

    def _replace_redis(self) -> None:
        self.machines.start_redis(self.redis)
        self.running.start()
        with self.running.under_load():
            pass
        self.running.await_results()
        with self.running.with_backlog(), self.running.under_load():
            self.machines.stop()
            self._start_from_files()

    def _kill(self) -> None:
        with self.running.under_load():
            self.machines.kill_and_start()
            self.machines.await_master()

    def _restart(self) -> None:
        with self.running.under_load():
            for machine in self.machines.all:
                machine.server.stop()
                machine.server.start()
                self.machines.await_master()

    def _fail_over(self) -> None:
        with self.running.under_load():
            leader = self.machines.await_master()
            leader.server.kill()
            self.running.await_acknowledgements()
            leader.server.start()
            self.machines.await_master()

    def _fill_disks(self) -> None:
        with self.running.under_load():
            self.running.repeat_until_requests_fail(self.machines.fill_disks)
            self.machines.kill_and_start()
            self.running.repeat_until_requests_fail(self.machines.fill_disks)
            self.machines.free_disks()
            self.machines.await_master()

    def _back_up_and_restore(self) -> None:
        backup = self.directory / "backup.rdb"
        with self.running.with_backlog():
            with self.running.under_load():
                saved = set(self.running.acknowledged)
                self._copy_snapshot(self.machines.all[-1], backup)
            self._restore(backup)
            self.running.acknowledged = saved

    def _go_back(self) -> None:
        with self.running.with_backlog():
            with self.running.under_load():
                if not self.machines.is_cluster:
                    self.machines.stop()
                    self.machines.start_redis(self.redis)
            if self.machines.is_cluster:
                self._leave_cluster()

    def _leave_cluster(self) -> None:
        """Tries what works with one server, and then follows the advice in Redis's refusal."""
        first = self.machines.first
        self.machines.stop()
        first.start(self.redis)
        first.await_refusal("run SHUTDOWN SAVE on this node")
        self.machines.start_beachdb(self.beachd)
        self.machines.stop_with_snapshot()
        manifest = first.folder / "appendonlydir" / "appendonly.aof.manifest"
        if rest := manifest.read_text().partition("\n")[2]:
            manifest.write_text(rest)
        else:
            manifest.unlink()
        self.machines.start_redis(self.redis)

    def _check_last_snapshot(self) -> None:
        """Without its modules, Redis can only check the file. A new BeachDB then shows what the file holds."""
        with self.running.under_load():
            pass
        self.machines.stop_with_snapshot()
        snapshot = Path(shutil.copy(self.machines.first.folder / "dump.rdb", self.directory / "last.rdb"))
        checked = run_program([str(Path(self.redis).with_name("redis-check-rdb")), str(snapshot)], 60)
        if checked.returncode != 0:
            raise BenchError(f"Redis refuses the snapshot: {checked.stdout}")
        self._restore(snapshot)

    def _start_from_files(self) -> None:
        """Starts BeachDB beside Redis's files. A node must refuse them, and the drill then follows its advice."""
        first = self.machines.first
        if self.machines.is_cluster:
            first.start(self.beachd, self.machines.options_of(first))
            first.await_refusal("once without the cluster options")
            first.start(self.beachd)
            first.await_ready()
            first.server.stop()
        self.machines.start_beachdb(self.beachd)

    @staticmethod
    def _copy_snapshot(machine: Machine, backup: Path) -> None:
        machine.call("BGSAVE", "SCHEDULE")
        _await_persistence(machine, rdb_bgsave_in_progress="0", rdb_last_bgsave_status="ok")
        folder, name = (machine.call("CONFIG", "GET", option)[1].decode() for option in ("dir", "dbfilename"))
        shutil.copy(Path(folder, name), backup)

    def _restore(self, backup: Path) -> None:
        """Replaces all disks, and puts the snapshot on the first. Redis would ignore it with `appendonly yes`."""
        for machine in self.machines.all:
            machine.lose_disk()
        first = self.machines.first
        shutil.copy(backup, first.folder / "dump.rdb")
        if "appendonly yes" not in self.application.directives:
            self._start_from_files()
            return
        first.start(self.beachd, ["--appendonly", "no"])
        first.await_ready()
        first.call("CONFIG", "SET", "appendonly", "yes")
        _await_persistence(first, aof_rewrite_in_progress="0", aof_last_bgrewrite_status="ok")
        first.server.stop()
        self.machines.start_beachdb(self.beachd)
