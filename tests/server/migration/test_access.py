"""Gives Redis and beachd the same directives about access, and compares whom they admit."""

import hashlib
import os
import socket
import ssl
import subprocess
from pathlib import Path

import redis
from harness.processes import free_ports
from servers import BIN, MigrationTest, Server

# Every key and channel is named 1 or 2, so that each word also serves as a number of keys.
PATTERNS = ["~1", "~2", "~[12]", "%R~1", "%W~1", "%R~2*", "%W~?", "%RW~2", "resetkeys", "&1", "&[2]", "resetchannels"]
WITH_OPTIONS = [
    "set 1 v get",
    "set 1 get",
    "set 1 v ifeq w",
    "delex 1 ifeq w",
    "bitfield 1 get u8 0",
    "bitfield 1 get u8 0 set u8 0 1",
    "sort 1 store 2",
    "georadius 1 0 0 1 m store 2",
    "georadiusbymember 1 a 1 m storedist 2",
    "xread streams 1 2 0 0",
    "xreadgroup group g c streams 1 >",
    "psubscribe [2]",
    "subscribe __redis__:invalidate",
]
NEED_ALL_KEYS = {"dbsize", "randomkey", "sync"}
NEED_LESS_IN_VALKEY = {"hgetex", "delifeq"}
END_TRANSACTION = {"multi", "exec", "discard", "quit", "reset"}


def described(server: Server) -> dict[str, list]:
    return {each[0].decode(): each for command in server("COMMAND") for each in [command, *command[9]]}


def answers(server: Server, requests: list[list[str]]) -> list[object]:
    """Sends the requests on one new connection. An error is returned like any other reply."""
    connection = redis.UnixDomainSocketConnection(server.socket)
    connection.send_packed_command(connection.pack_commands(requests))
    replies: list[object] = []
    for _ in requests:
        try:
            replies.append(connection.read_response())
        except redis.ResponseError as error:
            replies.append(error)
    connection.disconnect()
    return replies


def first_word(port: int, line: str, context: ssl.SSLContext | None = None) -> bytes:
    """Returns the start of the reply, or nothing if the server refuses the connection."""
    try:
        with (
            socket.create_connection(("127.0.0.1", port), timeout=60) as plain,
            context.wrap_socket(plain, server_hostname="127.0.0.1") if context else plain as stream,
        ):
            stream.sendall(line.encode() + b"\r\n")
            return b"".join(stream.recv(200).split()[:1])
    except (ssl.SSLError, ConnectionError):
        return b""


class ListeningServer(Server):
    """A server that counts as started although it demands a password."""

    def __call__(self, *words: object, database: int = 0):
        try:
            return super().__call__(*words, database=database)
        except redis.AuthenticationError:
            return b"PONG"


class AccessTest(MigrationTest):
    def start(self, program: object, directives: str, *flags: str) -> Server:
        folder = self.work / str(len(list(self.work.iterdir())))
        folder.mkdir()
        (folder / "redis.conf").write_text(
            f"dir {folder}\nbind 127.0.0.1\nport 0\nunixsocket {folder}/s\n{directives}\n"
        )
        server = ListeningServer(folder / "s", [program, folder / "redis.conf", *flags])
        self.addCleanup(server.kill)
        return server

    def both(self, directives: str) -> list[Server]:
        return [self.start(program, directives) for program in (os.environ["REDIS"], BIN / "beachd")]

    def test_commands_have_the_categories_of_redis(self) -> None:
        theirs, ours = map(described, self.both(""))
        differences = {name: set(ours[name][6]) ^ set(theirs[name][6]) for name in ours.keys() & theirs.keys()}
        self.assertEqual({name: each for name, each in differences.items() if each}, {})

    def test_random_rules_give_the_verdicts_of_redis(self) -> None:
        plain = self.redis()
        known = described(plain)
        names = sorted(known)
        categories = sorted("@" + name.decode() for name in plain("ACL", "CAT"))
        users = [
            f"+@all {keys}" for keys in ("%R~*", "%W~*", "%R~1 %W~2", "%W~1 %R~2", "%R~1 %W~1*", "~* &* -@dangerous")
        ]
        users.append("~* +@all " + " ".join(f"-{name}" for name in names))
        for _ in range(12):
            targets = self.random.sample(categories, 5) + self.random.sample(names, 15) + ["client", "config|get"]
            rules = [self.random.choice("+-") + target for target in targets] + self.random.sample(PATTERNS, 5)
            self.random.shuffle(rules)
            users.append(" ".join([self.random.choice(["allcommands", "nocommands"]), *rules]))
        acl = self.work / "users.acl"
        acl.write_text("".join(f"user u{i} on >pw {rules} +multi\n" for i, rules in enumerate(users)))
        theirs, ours = self.both(f"aclfile {acl}")

        requests = [line.split() for line in WITH_OPTIONS]
        left_out = NEED_ALL_KEYS | END_TRANSACTION | (NEED_LESS_IN_VALKEY if plain.is_valkey() else set())
        for name in sorted((known.keys() & described(ours).keys()) - left_out):
            words, arity = name.split("|"), known[name][1]
            for filler in ("1", "12", "21") if not known[name][9] else ():
                count = (arity if arity > 0 else len(filler) * 2 - 2 - arity) - len(words)
                requests.append(words + list(filler * count)[:count])
        # The servers may disagree about the keys of a malformed request, which neither would run.
        keys = [answers(server, [["COMMAND", "GETKEYS", *words] for words in requests]) for server in (theirs, ours)]
        requests = [
            words
            for words, a, b in zip(requests, *keys, strict=True)
            if a == b or "no key arguments" in str(a) or (isinstance(a, list) and isinstance(b, list))
        ]
        self.assertGreater(len(requests), 800)
        differences = {}
        for i, rules in enumerate(users):
            wanted = answers(theirs, [["ACL", "DRYRUN", f"u{i}", *words] for words in requests])
            # A transaction checks each request without running it.
            got = answers(ours, [["AUTH", f"u{i}", "pw"], ["MULTI"], *requests])[2:]
            for words, a, b in zip(requests, wanted, got, strict=True):
                if (a == b"OK") == isinstance(b, redis.exceptions.NoPermissionError):
                    differences[words[0]] = f"{rules[:300]}: {' '.join(words)}: Redis {a!r}, beachd {b!r}"
        self.assertFalse(differences, "\n" + "\n".join(differences.values()))

    def test_the_same_logins_succeed(self) -> None:
        digest = hashlib.sha256(b"b").hexdigest()
        lines = ["PING", "AUTH a", "AUTH b", "FLUSHALL"]
        lines += [f"AUTH {user} {password}" for user in ("default", "u", "v") for password in "ab"]
        for directives in (
            "requirepass a\nuser u on nopass\nuser v >a",
            f'requirepass ""\nuser u on >a #{digest}\nuser v on >a >b <a\nrename-command FlushAll ""',
            f"user default off\nuser u on nopass >a\nuser v on >a >b !{digest}",
            "user default on nopass +ping\nuser u on >a resetpass\nuser v on >a reset on >b",
            f"requirepass b\nuser default on sanitize-payload #{digest} ~* &* +@all",
        ):
            verdicts = []
            for program, port in zip((os.environ["REDIS"], BIN / "beachd"), free_ports(2), strict=True):
                self.start(program, f"port {port}\n{directives}")
                verdicts.append({line: first_word(port, line) for line in lines})
            self.assertEqual(verdicts[0], verdicts[1], directives)

    def test_the_same_tls_clients_are_admitted(self) -> None:
        for name in ("shop", "stranger"):
            command = (
                f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN={name} -passout pass:sand"
            )
            command += f" -addext subjectAltName=IP:127.0.0.1 -keyout {name}.key -out {name}.pem"
            subprocess.run(command.split(), cwd=self.work, check=True, capture_output=True)
        clients = {}
        for name in ("", "shop", "stranger"):
            for version, bits in (
                (ssl.TLSVersion.TLSv1_2, 128),
                (ssl.TLSVersion.TLSv1_2, 256),
                (ssl.TLSVersion.TLSv1_3, 256),
            ):
                context = clients[f"{name} {version.name} {bits}"] = ssl.create_default_context(
                    cafile=self.work / "shop.pem"
                )
                context.minimum_version = context.maximum_version = version
                context.set_ciphers(f"ECDHE-ECDSA-AES{bits}-GCM-SHA{bits + 128}")
                if name:
                    context.load_cert_chain(self.work / f"{name}.pem", self.work / f"{name}.key", "sand")
        common = f"tls-cert-file {self.work}/shop.pem\ntls-key-file {self.work}/shop.key\ntls-key-file-pass sand\n"
        common += f"tls-ca-cert-file {self.work}/shop.pem\nrequirepass a\nuser shop on >b +ping\n"
        for directives in (
            "",
            "port PLAIN\ntls-auth-clients no\ntls-protocols TLSv1.3",
            "tls-auth-clients optional\ntls-auth-clients-user CN\ntls-ciphersuites TLS_AES_128_CCM_SHA256",
            "tls-protocols TLSv1.2\ntls-ciphers ECDHE-ECDSA-AES256-GCM-SHA384",
        ):
            verdicts = []
            for program in (os.environ["REDIS"], BIN / "beachd"):
                port, plain = free_ports(2)
                server = self.start(program, f"{common}tls-port {port}\n{directives.replace('PLAIN', str(plain))}")
                verdicts.append({name: first_word(port, "PING", context) for name, context in clients.items()})
                if "PLAIN" in directives:
                    self.assertEqual(first_word(plain, "AUTH a"), b"+OK")
                    self.assertIn(f"tcp_port:{plain}", str(answers(server, [["AUTH", "a"], ["INFO", "server"]])))
            self.assertIn(b"-NOAUTH", verdicts[0].values())
            self.assertEqual(verdicts[0], verdicts[1], directives)

        # The same holds for the users of beachd's own options.
        (self.work / "users.toml").write_text("[shop]\nadmin = true\n")
        common = common.replace("user shop on >b +ping", f"users-file {self.work}/users.toml")
        for field, wanted in (("off", b"-NOAUTH"), ("CN", b"+PONG")):
            (port,) = free_ports(1)
            self.start(BIN / "beachd", f"{common}tls-port {port}\ntls-auth-clients-user {field}")
            self.assertEqual(first_word(port, "PING", clients["shop TLSv1_3 256"]), wanted)

    def test_the_socket_has_the_same_permissions(self) -> None:
        for directives in ("", "unixsocketperm 707"):
            theirs, ours = (Path(server.socket).stat().st_mode for server in self.both(directives))
            self.assertEqual(theirs, ours)

    def test_the_process_title_and_the_log_have_no_password(self) -> None:
        flags = ["--requirepass", "sand1", "--user", "u", "on", ">sand2", "--masterauth=sand3", "--timeout", "77"]
        server = self.start(BIN / "beachd", "loglevel debug", *flags)
        replies = answers(server, [["AUTH", "u", "sand2"], ["AUTH", "sand1"], ["INFO"], ["CONFIG", "GET", "*"]])
        self.assertEqual(replies[:2], [b"OK", b"OK"])
        process = str(replies[2]).split("process_id:")[1].split("\\")[0]
        title = Path(f"/proc/{process}/cmdline").read_text()
        self.assertIn("--timeout\x0077", title)
        self.assertNotRegex(title + str(replies) + Path(server.socket + ".log").read_text(), r"sand\d")
