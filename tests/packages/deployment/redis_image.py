"""Checks that the redis-compatible image replaces Redis in the services of redis_services.yaml."""

import os
import re
import secrets
import shutil
import signal
from dataclasses import dataclass, replace
from pathlib import Path

from compose import expand
from compose_service import ComposeService
from container import Mount
from image import REDIS_COMPATIBLE, Image
from pod import Host
from steps import Json, check, run, wait_until

PASSWORD = secrets.token_hex(16)
# Debian's redis-check-rdb is the server of Redis under another name. Redis's image has no protected mode.
REAL_REDIS = '#!/bin/bash\nexec -a redis-server /usr/bin/redis-check-rdb "$@" --protected-mode no\n'


@dataclass(frozen=True)
class Expected:
    """States how a service behaves, with Redis and with BeachDB."""

    login: str | None = None  # the user who needs PASSWORD
    port: int | None = 6379
    uid: int = 999
    data: str = "/data"
    client_options: tuple[str, ...] = ()
    replies: tuple[tuple[str, str], ...] = ()  # commands, each with a part of its reply


EXPECTED = {
    "bare": Expected(),
    "append-only": Expected(),
    "password-flag": Expected(login="default"),
    "only-flags": Expected(),
    "shell-variable": Expected(login="default", uid=0),
    "secret": Expected(login="default"),
    "config-file": Expected(login="default", port=6380),
    "generated-config": Expected(login="default", uid=0),
    "bounded-cache": Expected(replies=(("CONFIG GET maxmemory", str(64 << 20)),)),
    "no-persistence": Expected(uid=1000),
    "job-queue": Expected(port=7000, data="/var/lib/redis", replies=(("CONFIG GET notify-keyspace-events", "xE"),)),
    "valkey": Expected(login="default"),
    "named-user": Expected(),
    "host-user": Expected(uid=1000, data="/var/lib/redis"),
    "hardened": Expected(login="default", replies=(("FLUSHALL", "unknown command"),)),
    "few-capabilities": Expected(),
    "root-without-capabilities": Expected(uid=0),
    "acl-file": Expected(login="shop"),
    "unix-socket": Expected(port=None, client_options=("-s", "/run/redis/redis.sock")),
    "tls": Expected(login="default", client_options=("--tls", "--cacert", "/run/secrets/certificate")),
}


class RedisService(ComposeService):
    """Runs the service `model` of the project, with `changes` to its fields."""

    def __init__(self, host: Host, project: Json, model: str, name: str = "", **changes: object) -> None:
        super().__init__(host, project, name or model, project["services"][model] | changes)
        self.expected = EXPECTED[model]
        self.data = self.volumes[self.expected.data]
        self._redis = Mount(host.folder / "real-redis", "/usr/local/bin/beachd", read_only=True)

    def ask(self, command: str, password: str | None = PASSWORD) -> str:
        """Returns the reply to a client whose address is not a loopback address."""
        options = list(self.expected.client_options)
        if self.expected.port:
            options += ["-h", self.address, "-p", str(self.expected.port)]
        if self.expected.login and password:
            options += ["--no-auth-warning", "--user", self.expected.login, "--pass", password]
        return self.execute("env", "-i", "/usr/bin/redis-cli", *options, *command.split())[1]

    def jobs(self) -> list[str]:
        return self.ask("LRANGE jobs 0 -1").split()

    def check(self, what: str, found: object, expected: object = True) -> None:
        check(f"{self.name}: {what}", found, expected)

    def check_text(self, what: str, text: str, part: str) -> None:
        self.check(what, part if part in text else text, part)

    def check_refusal(self, cause: str) -> None:
        code, output = self.run_to_end()
        self.check_text(f"the refusal names {cause}", output, cause)
        self.check("it fails, and shows no password", (code != 0, PASSWORD in output), (True, False))

    def check_behaviour(self) -> None:
        self.check("no other port is open", self.open_ports(), {self.expected.port} - {None})
        self.check("the server has the right user", self.server_user(), self.expected.uid)
        if self.expected.login:
            self.check_text("a password is required", self.ask("LLEN jobs", None), "NOAUTH")
            self.check_text("a wrong password is refused", self.ask("LLEN jobs", "wrong"), "WRONGPASS")
        for command, part in self.expected.replies:
            self.check_text(f"{command} obeys the configuration", self.ask(command), part)

    def start_redis(self) -> None:
        self.start(self._redis)
        wait_until(f"{self.name}: Redis has loaded its files", lambda: self.ask("PING") == "PONG")
        self.check("Redis runs", "beachdb_version" not in self.ask("INFO server"))

    def fill_with_redis(self) -> None:
        self.start_redis()
        self.check_behaviour()
        self.check("Redis stores a job", [self.ask("RPUSH jobs old"), self.ask("SAVE"), self.stop()], ["1", "OK", 0])


def check_replacement(service: RedisService) -> None:
    service.check("the health check fails without a server", not service.is_healthy())
    service.fill_with_redis()
    service.start()
    service.check("the data of Redis is present", service.jobs(), ["old"])
    service.check("the database is in the same volume", (service.data / "beachd-data/CURRENT").exists())
    service.check_behaviour()
    service.check("SIGTERM stops the server", [service.ask("RPUSH jobs stopped"), service.stop()], ["2", 0])
    log = service.log.read_text()
    service.check("the log warns only without a password", "no password is required" in log, not service.expected.login)
    service.check("the log has no password", PASSWORD not in log)
    service.start()
    service.check(
        "the entry point has no complaint", re.findall("(?:entrypoint.sh|chown): .*", service.log.read_text()), []
    )
    service.ask("RPUSH jobs killed")
    service.stop(signal.SIGKILL)
    service.start()
    service.check("the data survives SIGTERM and SIGKILL", service.jobs(), ["old", "stopped", "killed"])
    service.check("the server saves for Redis", [service.ask("SAVE"), service.stop()], ["OK", 0])


def check_way_back(service: RedisService) -> None:
    """Starts Redis on the volume that check_replacement has left, and then switches once more."""
    # The image of Redis 8 changes no owner in a volume with files that it does not know.
    service.fields["environment"] = service.fields.get("environment", {}) | {"SKIP_FIX_PERMS": "1"}
    service.start_redis()
    service.check("Redis has the writes of BeachDB", service.jobs(), ["old", "stopped", "killed"])
    service.check("Redis can save", [service.ask("RPUSH jobs back"), service.stop()], ["4", 0])
    service.start()
    service.check("a second switch loads the newer data", service.jobs(), ["old", "stopped", "killed", "back"])
    service.stop()


def check_takeover(service: RedisService) -> None:
    service.fill_with_redis()
    neighbour = service.data / "db/LOCK"  # Another service has its database there.
    neighbour.parent.mkdir()
    neighbour.touch()
    (service.data / "beachd-link").symlink_to("db/LOCK")
    for files in ("files of Redis", "database"):
        run("chown", "--recursive", "0:0", service.data)
        service.start()
        service.check(
            f"the user 999 takes over root's {files}", (service.jobs(), service.server_user()), (["old"], 999)
        )
        service.stop()
    service.check("other files keep their owner", neighbour.stat().st_uid, 0)
    service.fields["environment"] = {"SKIP_DROP_PRIVS": "1"}
    service.start()
    service.check("the server stays root on request", (service.server_user(), service.stop()), (0, 0))
    service.check(
        "any command runs, and gives its exit code", service.run_to_end("sh", "-c", "id -u; exit 7"), (7, "0")
    )


def check_doubtful_data(service: RedisService) -> None:
    service.fill_with_redis()
    command = service.fields.pop("command")
    os.truncate(service.data / "dump.rdb", 40)
    service.check_refusal("dump.rdb")
    service.fields["command"] = command
    service.start()
    service.check("the refusals have cost no data", (service.jobs(), service.stop()), (["old"], 0))
    shutil.rmtree(service.data / "beachd-data")
    service.check_refusal("beachd-loaded.txt")


def check_refusals(host: Host, project: Json) -> None:
    folder = {"type": "bind", "source": "folder-of-root"}
    causes: Json = {
        "REDIS_PASSWORD": {"environment": {"REDIS_PASSWORD": PASSWORD}},
        "REDIS_ARGS": {"environment": {"REDIS_ARGS": f"--requirepass {PASSWORD}"}},
        "VALKEY_PASSWORD": {
            "environment": {"VALKEY_PASSWORD": PASSWORD},
            "entrypoint": ["sh", "-c", 'valkey-server --requirepass "$MISSPELLED"'],
        },
        "replicaof": {"command": ["--replicaof", "localhost", "6380"]},
        "requirepas": {"command": ["--requirepas", PASSWORD]},
        "absent.conf": {"command": ["absent.conf"]},
        "sentinel-port": {"command": ["redis-sentinel", "sentinel.conf"]},
        "/bitnami": {"volumes": [folder | {"target": "/bitnami/redis/data"}]},
        "1000 cannot write to /data": {"user": "1000", "volumes": [folder | {"target": "/data"}]},
    }
    for number, (cause, changes) in enumerate(causes.items()):
        RedisService(host, project, "bare", f"refused-{number}", **changes).check_refusal(cause)


def check_file_overrides_image(service: RedisService) -> None:
    service.fields["command"] = ["own.conf"]
    for directive, reply in (("protected-mode yes", "DENIED"), ("bind 127.0.0.1", "Connection refused")):
        (service.data / "own.conf").write_text(directive + "\n")
        service.start()
        service.check_text(f"`{directive}` keeps other hosts out", service.ask("PING"), reply)
        service.stop()


def check_own_options(service: RedisService) -> None:
    service.start()
    status = service.execute("curl", "--silent", "http://localhost:8379/status")[1]
    service.check_text("HTTP opens on request, and the status warns", status, "no password is required")
    service.stop()


def create_project(folder: Path) -> Json:
    folder.mkdir()
    (folder / "real-redis").write_text(REAL_REDIS)
    (folder / "password").write_text(PASSWORD + "\n")
    (folder / ".env").write_text(f"PASSWORD={PASSWORD}\n")
    request = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=tls"]
    run("openssl", *request, "-keyout", folder / "key", "-out", folder / "certificate")
    for name, mode in (("real-redis", 0o755), ("password", 0o600), ("key", 0o644)):
        (folder / name).chmod(mode)
    return expand(Path(__file__).with_name("redis_services.yaml"), folder)


def run_redis_image(default_host: Host) -> None:
    host = replace(default_host, image=Image.load(REDIS_COMPATIBLE), folder=default_host.folder / "redis")
    project = create_project(host.folder)
    check("each service has its expectations", set(project["services"]), set(EXPECTED))
    for name in EXPECTED:
        service = RedisService(host, project, name)
        check_replacement(service)
        if name in ("only-flags", "append-only", "shell-variable", "hardened"):
            check_way_back(service)
    check_takeover(RedisService(host, project, "append-only", "takeover"))
    check_doubtful_data(RedisService(host, project, "append-only", "doubtful-data"))
    check_file_overrides_image(RedisService(host, project, "bare", "own-file"))
    check_own_options(RedisService(host, project, "bare", "own-options", command=["--http-port", "8379"]))
    check_refusals(host, project)
    RedisService(default_host, project, "bare", "default-image").check_refusal("without authentication")
