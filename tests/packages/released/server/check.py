#!/usr/bin/env python3
"""beachd as its clients, operators and monitors know it. In an empty directory; a line a check.

  check.py PROGRAMS          checks
  check.py PROGRAMS list     prints the lines for names.txt, too
"""
import base64
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import sys
import time

from beachd import HERE, PATIENCE, Native, Resp, Server, Wrong, certificates, frame, unframe
from replies import expect, quoted, request

PROGRAMS = sys.argv[1] if len(sys.argv) > 1 else sys.exit(__doc__)
failures = []


def check(what, function, *arguments):
    try:
        function(*arguments)
        print("ok server:", what, flush=True)
    except Exception as error:  # noqa: BLE001 (any failure is reported, and the next check still runs)
        failures.append(what)
        print(f"FAILED server: {what}: {error}"[:500].replace("\n", " "), flush=True)


def same(what, found, right):
    if found != right:
        raise Wrong(f"{what}: expected {right!r:.200}, found {found!r:.200}")


def soon(what, holds):
    end = time.monotonic() + PATIENCE / 3
    while not holds():
        if time.monotonic() > end:
            raise Wrong(what + " does not happen")
        time.sleep(0.02)


def lines(name):
    return [line for line in (HERE / name).read_text().splitlines() if line and line[0] != "#"]


def sections(name):
    found = []
    for line in lines(name):
        if line.startswith("== "):
            found.append((line[3:], []))
        else:
            found[-1][1].append(line)
    return found


def say(connection, *script):
    for line in script:
        words, pattern = line.split(" -> ")
        expect(words, connection(*request(words, {})), pattern)


def beachd(*arguments, environment=None, given=""):
    return subprocess.run([f"{PROGRAMS}/beachd", *arguments], input=given, capture_output=True, text=True,
                          env={**os.environ, **(environment or {})}, timeout=PATIENCE, check=False)


def get(server, path, login=None, tls=None):
    where = {"host": "127.0.0.1", "port": server.http_port, "timeout": PATIENCE}
    web = http.client.HTTPSConnection(**where, context=tls) if tls else http.client.HTTPConnection(**where)
    web.request("GET", path, headers={"Authorization": b"Basic " + base64.b64encode(login)} if login else {})
    answer = web.getresponse()
    found = answer.status, answer.read().decode()
    web.close()
    return found


# ---- commands, and frames ----

def connect(server, protocol):
    connection = (Native if protocol == "native" else Resp)(server.port)
    if protocol == "RESP3":
        expect("HELLO 3", connection("HELLO", 3), '{ "proto" :3 }', protocol)
    return connection


def play(server, script, protocol):
    kept = {name: os.path.abspath(f"{name}-{protocol}") for name in ("directory", "repository")}
    with connect(server, protocol) as first, connect(server, protocol) as second:
        first("FLUSHALL")
        for line in script:
            words, pattern = line.removeprefix("2:").split(" -> ")
            connection = second if line.startswith("2:") else first
            reply = connection(*request(words, kept)) if words else connection.read()
            expect(words, reply, pattern, protocol, kept)


def replay(server, script):
    """A scan may have another number now: requests that name it are framed anew."""
    kept = {}
    with Native(server.port) as connection:
        for line in script:
            sent, pattern = line.split(" -> ")
            sent = bytes.fromhex(sent)
            words, *rest = unframe(sent)
            if words[0] in (b"BEACH.NEXT", b"BEACH.CLOSE"):
                sent = frame([words[0], kept["scan"], *words[2:]], *rest)
            connection.send_frame(sent)
            expect(" ".join(map(quoted, words))[:100], connection.read(), pattern, "native", kept)


def bad_frame(server):
    with Native(server.port) as connection:
        connection.socket.sendall(frame(["SET", "torn", "yes"], 1)[:-1] + b"?")
        same("the reply with id 0", connection.read()[0], "-")
        same("then", connection.stream.read(), b"")


def commands():
    with Server(PROGRAMS, "commands") as server:
        for name, script in sections("commands.txt"):
            for protocol in ["RESP2", "RESP3"] + ([] if name.endswith("(RESP)") else ["native"]):
                check(f"{protocol}: {name.removesuffix(' (RESP)')}", play, server, script, protocol)
        check("a frame with a wrong checksum ends its connection", bad_frame, server)
        with Resp(server.socket) as connection:
            connection.socket.sendall(b"PING\r\n")
            check("an inline command, on the socket", lambda: expect("PING", connection.read(), "+PONG"))
    with Server(PROGRAMS, "frames", "--users-file", f"{HERE}/users.toml") as server:
        for name, script in sections("frames.txt"):
            check(f"recorded frames: {name}", replay, server, script)


# ---- options ----

def configured(*arguments, environment=None):
    ran = beachd("--check-config", *arguments, environment=environment)
    same(f"the exit code of {arguments} {environment} ({ran.stderr.strip()})", ran.returncode, 0)
    return ran.stdout


def option(name, toml, hashed):
    """The three ways to set it have one effect, and it is not that of leaving it out."""
    toml = toml.replace("HASH", hashed)
    plain = {"true": "yes"}.get(toml, toml.strip('"'))
    beside = {"tls-cert": ["--tls-key", "server.key"], "tls-key": ["--tls-cert", "server.pem"],
              "tls-client-ca": ["--tls-cert", "server.pem", "--tls-key", "server.key"]}.get(name, [])
    by_flag = configured(*beside, "--" + name, *([] if toml == "true" else [plain]))
    same("--check-config without it is the same", beachd("--check-config", *beside).stdout == by_flag, False)
    variable = "BEACHD_" + name.upper().replace("-", "_")
    same(variable, configured(*beside, environment={variable: plain}), by_flag)
    pathlib.Path("one.toml").write_text(f"{name} = {toml}\n")
    same("the file", configured(*beside, "--config", "one.toml"), by_flag)


def precedence():
    pathlib.Path("all.toml").write_text(
        'bind = ["127.0.0.1"]\nread-threads = 3\ncompaction-threads = 3\nreactors = 3\ndirect-reads = "no"\n')
    environment = {"BEACHD_CONFIG": "all.toml", "BEACHD_COMPACTION_THREADS": "2", "BEACHD_REACTORS": "2"}
    with Server(PROGRAMS, "order", "--reactors", "1", environment=environment) as server, Resp(server.port) as c:
        say(c, 'CONFIG GET * -> { "read-threads" "3" "compaction-threads" "2" "reactors" "1" }')


def live(options):
    with Server(PROGRAMS, "live") as server, Resp(server.port) as connection:
        for name, toml, _ in options:
            before = connection("CONFIG", "GET", name)
            say(connection, f"CONFIG SET {name} {toml} -> +OK", f'CONFIG GET {name} -> {{ "{name}" $? }}')
            same(f"{name} is as before", connection("CONFIG", "GET", name) == before, False)
        expect("a value beyond max-value-size", connection("SET", "large", b"x" * 600_000), "-ERR")


def of_itself():
    same("--version", bool(re.match(r"beachd \d+\.\d+", beachd("--version").stdout)), True)
    same("--man", beachd("--man").stdout[:3], ".TH")
    named = re.findall(r"--[\w-]+", beachd("--help").stdout)
    wanted = ["config", "check-config", "hash-password", *(line.split()[0] for line in lines("options.txt"))]
    same("missing in --help", [name for name in wanted if "--" + name not in named], [])


def ends():
    nowhere = ["--port", "0", "--http-port", "off"]
    same("a wrong value", beachd("--check-config", "--memory", "much").returncode, 2)
    with Server(PROGRAMS, "ends", "--log-format", "json") as server, Resp(server.port) as connection:
        say(connection, "BEACH.DURABILITY BUFFERED -> +OK", "SET conch spiral -> +OK")
        same("a directory in use", beachd("--dir", "ends", *nowhere).returncode, 5)
        same("a port in use", beachd("--dir", "other", "--bind", "127.0.0.1", "--port", str(server.port),
                                     "--http-port", "off").returncode, 5)
        same("after SIGTERM", server.stop(), 0)
        shutil.copy(server.log, "json/log")
    with Server(PROGRAMS, "ends") as server, Resp(server.port) as connection:
        say(connection, 'GET conch -> "spiral"')
        connection.send("SHUTDOWN", "NOSAVE")
        same("after SHUTDOWN", server.process.wait(PATIENCE), 0)
    shutil.copytree("ends", "newer")
    subprocess.run([sys.executable, f"{HERE}/../cli/newer.py", "newer/IDENTITY"], check=True)
    same("newer files", beachd("--dir", "newer", *nowhere).returncode, 6)
    pathlib.Path("ends/CURRENT").write_text("damage\n")
    same("a damaged file", beachd("--dir", "ends", *nowhere).returncode, 3)


def drain():
    with Server(PROGRAMS, "drain", "--drain-time", "10m") as server, Resp(server.port) as connection:
        server.process.terminate()
        soon("503 from /ready", lambda: get(server, "/ready")[0] == 503)
        same("/health", get(server, "/health")[0], 200)
        say(connection, "SET still served -> +OK")


# ---- who may do what ----

def password(hashed):
    pathlib.Path("locked.toml").write_text(f'password-hash = "{hashed}"\n')
    with Server(PROGRAMS, "locked", "--config", "locked.toml") as server, Resp(server.port) as connection:
        say(connection, "GET a -> -NOAUTH", "AUTH wrong -> -WRONGPASS", "AUTH sand -> +OK",
            "AUTH default sand -> +OK", "BEACH.FLUSH -> +OK")
        same("HTTP", [get(server, path)[0] for path in ("/health", "/ready", "/metrics", "/status", "/v1/range")],
             [200, 200, 401, 401, 401])
        same("HTTP with the password", get(server, "/metrics", b"default:sand")[0], 200)


def users():
    shutil.copy(HERE / "users.toml", "changing.toml")
    with Server(PROGRAMS, "users", "--users-file", "changing.toml") as server, \
            Resp(server.port) as keeper, Resp(server.port) as shop, Resp(server.port) as reader:
        say(keeper, "AUTH keeper pearl -> +OK", "MSET price:1 7 secret yes -> +OK", "BEACH.FLUSH -> +OK")
        say(shop, 'HELLO 2 AUTH shop sand SETNAME till -> { "proto" :2 }', "SET cart:1 conch -> +OK",
            'MGET cart:1 price:1 -> [ "conch" "7" ]', "SET price:1 0 -> -NOPERM", "GET secret -> -NOPERM",
            'KEYS * -> [ "cart:1" "price:1" ]', "DBSIZE -> -NOPERM", "BEACH.FLUSH -> -NOPERM",
            "PUBLISH cart:news yes -> :0", "PUBLISH secret yes -> -NOPERM", "INFO -> text")
        say(reader, "AUTH robot any -> -WRONGPASS", "AUTH reader tide -> +OK", "DBSIZE -> :3", "DEL secret -> -NOPERM")
        same("HTTP", [get(server, "/v1/keys/" + key, b"shop:sand")[0] for key in ("cart:1", "secret")], [200, 403])
        changed = pathlib.Path("changing.toml")
        changed.write_text(changed.read_text().replace('read = ["price:"]', 'read = ["secret"]'))
        server.process.send_signal(signal.SIGHUP)
        soon("a new right after SIGHUP", lambda: shop("GET", "secret") == ("$", b"yes"))
        say(keeper, "CLIENT KILL USER reader -> :1")


def tls(flags):
    context = ssl.create_default_context(cafile="ca.pem")
    context.load_cert_chain("robot.pem", "robot.key")
    with Server(PROGRAMS, "tls", "--users-file", f"{HERE}/users.toml", *flags) as server:
        for kind in (Resp, Native):
            with kind(server.port, context) as connection:
                same("a user by its certificate", connection("SET", "robot:1", "yes"), ("+", b"OK"))
                same("beyond its prefix", connection("GET", "other")[0], "-")
        same("HTTPS", get(server, "/ready", tls=context)[0], 200)


# ---- for monitors ----

def names(server):
    """`INFO SECTION FIELD[.PART]`, and `metric NAME TYPE [LABEL...]`."""
    found = set()
    with Resp(server.port) as connection:
        for line in connection("INFO", "everything")[1].decode().splitlines():
            if line.startswith("# "):
                section = line[2:].lower()
            elif line:
                name, held = re.sub(r"^level\d+", "levelN", line).split(":", 1)
                parts = [f"{name}.{part}" for part in re.findall(r"(?:^|,)(\w+)=", held)]
                if not name.startswith("cmdstat_") or name == "cmdstat_get":
                    found |= {f"INFO {section} {field}" for field in parts or [name]}
    types = {}
    for line in get(server, "/metrics")[1].splitlines():
        if line.startswith("# TYPE "):
            types[line.split()[2]] = line.split()[3]
        elif line and line[0] != "#":
            name = re.match(r"\w+", line)[0]
            kind = types.get(name) or types.get(name.rpartition("_")[0])
            found |= {f"metric {name} {kind}", *(f"metric {name} {kind} {x}" for x in re.findall(r'(\w+)="', line))}
    return found


def web(server):
    def has(path, status, **fields):
        code, body = get(server, path)
        same(path, code, status)
        with open("json/http_" + re.match(r"/(?:v1/)?(\w+)", path)[1], "a", encoding="utf-8") as file:
            file.write(body.strip() + "\n")
        found = json.loads(body)
        found["keys"] = [record.get("key") for record in found.get("records", [])]
        same(path, {name: found.get(name) for name in fields}, fields)

    same("/health, /ready", (get(server, "/health")[0], get(server, "/ready")[0]), (200, 200))
    has("/status", 200, ready=True)
    has("/v1/keys/a%2F1", 200, key="a/1", value="one", expires_at_ms=9000000000123)
    has("/v1/keys/%FE", 200, key_base64="/g==", value_base64="/w==")
    has("/v1/keys/b?db=3", 200, value="three")
    has("/v1/keys/nothing", 404)
    has("/v1/range?limit=2", 200, keys=["a/1", "a/2"], more=True, next_from="b")
    has("/v1/range?from=a/2&to=c", 200, keys=["a/2", "b"], more=False)
    has("/v1/range?prefix=a/&reverse=true&limit=1", 200, keys=["a/2"], more=True, next_to="a/2")
    has("/v1/range?db=3", 200, keys=["b"])
    has("/v1/range?from=c", 200, keys=[None])


def monitors():
    with Server(PROGRAMS, "watched") as server, Resp(server.port) as connection:
        say(connection, r'MSET a/2 two b bee "\xfe" "\xff" -> +OK', "SET a/1 one PXAT 9000000000123 -> +OK",
            "INCR b -> -ERR", 'GET b -> "bee"', "BEACH.FLUSH -> +OK", "SELECT 3 -> +OK", "SET b three -> +OK")
        found = names(server)
        if sys.argv[2:] == ["list"]:
            print("\n".join(sorted(found)))
        wanted = lines("names.txt")
        check(f"INFO and /metrics have their {len(wanted)} names", same, "gone", sorted(set(wanted) - found), [])
        check("HTTP", web, server)


# ---- directories that it has served ----

def served(directory, databases):
    with Server(PROGRAMS, directory) as server, Resp(server.port) as connection:
        for number, wanted in databases.items():
            connection("SELECT", number)
            found = []
            for _, key in connection("KEYS", "*")[1]:
                end = connection("PEXPIRETIME", key)[1]
                found.append(f"{quoted(key)} = {quoted(connection('GET', key)[1])}" + f" until {end}" * (end > 0))
            same(f"lost in database {number}", [line for line in wanted if line not in found], [])
            same(f"the records of database {number}", found, wanted)
        say(connection, "SET written later -> +OK", "BEACH.VERIFY DEEP -> { \"problems\" [ ] }")


def data():
    for expected in sorted((HERE.parent / "data").glob("*.expected")):
        directories = {}
        for section in expected.read_text().split("\n\n"):
            head, *records = section.splitlines() or [""]
            if head.startswith("served "):
                directories.setdefault(head.split()[1], {})[head.split()[2]] = [x for x in records if x[0] != " "]
        if directories:
            subprocess.run(["tar", "-xzf", expected.with_suffix(".tar.gz")], check=True)
        for name, databases in directories.items():
            if pathlib.Path(name, "CURRENT").exists():
                check(f"{expected.stem}: serves {name}", served, name, databases)
            else:
                subprocess.run([f"{PROGRAMS}/beach", "backup", "restore", name, name + "-restored"],
                               capture_output=True, check=False)
                check(f"{expected.stem}: serves the newest of {name}", served, name + "-restored", databases)


def main():
    os.mkdir("json")
    shutil.copy(HERE / "users.toml", ".")
    with_tls = certificates()
    hashed = re.search(r'password-hash = "(.*)"', (HERE / "users.toml").read_text())[1]
    options = [[part.strip() for part in line.split("|")] for line in lines("options.txt")]
    commands()
    for name, toml, _ in options:
        check(f"the option {name}: flag, variable, file", option, name, toml, hashed)
    check("a flag goes before the environment, and that before the file", precedence)
    check("CONFIG SET changes the live options", live, [one for one in options if one[2] == "live"])
    check("--help, --version, --man", of_itself)
    check("exit codes", ends)
    check("not ready after SIGTERM, and still serving", drain)
    check("a released password hash", password, hashed)
    check("a new password hash", password, beachd("--hash-password", given="sand\n").stdout.strip())
    check("the released file of users", users)
    check("mutual TLS", tls, with_tls)
    monitors()
    data()
    fields = subprocess.run([sys.executable, f"{HERE}/../cli/fields.py", HERE / "fields.txt", "json"],
                            capture_output=True, text=True, check=False)
    print(fields.stdout.replace(" cli: ", " server: ") + fields.stderr, end="")
    return 1 if failures or fields.returncode else 0


if __name__ == "__main__":
    sys.exit(main())
