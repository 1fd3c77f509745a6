#!/usr/bin/env python3
"""Starts, operates and restores the sharded cluster that release 0.4.0 has left. Run it in an empty directory. It
prints one line for each check.

  check.py PROGRAMS          checks
  check.py PROGRAMS list     also prints the lines for names.txt
"""
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
import nodes  # also makes the modules of server/ importable

# isort: split
import contents
import recorded
from beachd import Resp, reserve
from contents import same, say
from monitored import get, names
from nodes import Cluster, Node, soon

PROGRAMS = sys.argv[1] if len(sys.argv) > 1 else sys.exit(__doc__)
HERE = pathlib.Path(__file__).resolve().parent
EXPECTED = HERE.parent / "data/shards.expected"
ABOUT = contents.read(EXPECTED)["members"]


def check(what, function, *arguments):
    return nodes.check("sharding", what, function, *arguments)


def beach(name, words, code=0):
    """Runs beach, keeps its JSON as json/NAME, and returns that text."""
    return recorded.run(PROGRAMS, code, "beach", "--json", *words.split(), keep=name)


def unpack(folder):
    os.makedirs(folder, exist_ok=True)
    subprocess.run(["tar", "-C", folder, "-xzf", EXPECTED.with_suffix(".tar.gz")], check=True)


def holds_everything(node):
    with Resp(node.port) as connection:
        soon("a read of all shards", lambda: connection("KEYS", "*")[0] == "*")
        contents.change(connection, ABOUT["served"])
        contents.compare(connection, ABOUT["served"])
        say(connection, *ABOUT["asked"])


def starts(cluster):
    for node in cluster.nodes:
        cluster.start(node, PROGRAMS)
    cluster.settle()
    cluster.balance()
    holds_everything(cluster.nodes[-1])


def commands(node):
    with Resp(node.port) as connection:
        say(connection, "RENAME a b -> -CROSSSLOT", 'MGET sharded/1 sharded/2 -> [ "1" "2" ]', "SELECT 5 -> +OK",
            "RENAMENX sharded/1 sharded/2 -> :0", "BEACH.CLUSTER COMPARE SHARD 4 -> any")


def monitors(cluster):
    found = {name for node in cluster.nodes for name in names(node) if re.search("shard|balancer", name)}
    if sys.argv[2:] == ["list"]:
        print("\n".join(sorted(found)))
    wanted = {line for line in (HERE / "names.txt").read_text().splitlines() if line[0] != "#"}
    same("gone", sorted(wanted - found), [])
    same("the inspector", [get(cluster.nodes[0], "/inspector/api/keys?db=0" + shard)[0] for shard in ("&shard=4", "")],
         [200, 400])


def operates(cluster):
    first = cluster.nodes[0]

    def online(name, words):
        # A command may be refused while a leadership moves.
        soon(words, lambda: beach(name, f"--connect {first.address} {words}") is not None)

    for words in ("shard --hash 0 --yes", "status --wait 60 --balanced", "balance off", "compare --shard 4",
                  "transfer --shard 4", "step-time --force"):
        online("cluster_" + words.split()[0], "cluster " + words)
    online(None, "compact --shard 4")
    online("backup_create", "backup create " + os.path.abspath("backups"))
    cluster.nodes.append(new := Node("four"))
    cluster.start(new, PROGRAMS)
    online("cluster_move", f"cluster move 4 {first.peer_address} {new.peer_address}")
    online("cluster_split", "cluster split 5")
    holds_everything(new)


def restores_parts():
    beach("backup_list", "backup list backups")
    beach("backup_verify", "backup verify backups")
    identity = json.loads(beach("backup_restore", "backup restore backups part1 --part 1/2"))["cluster_id"]
    beach("backup_restore", f"backup restore backups part2 --part 2/2 --cluster-id {identity}")
    with Cluster(["part1", "part2"]) as cluster:
        for node in cluster.nodes:
            cluster.start(node, PROGRAMS)
        holds_everything(cluster.nodes[0])


def restores_archive():
    beach("archive_list", "backup list archive")
    beach("archive_verify", "backup verify archive")
    beach("archive_restore", "backup restore archive latest")
    with reserve() as held, Cluster(["latest"], "--redis-cluster-port", str(port := held.getsockname()[1])) as cluster:
        cluster.start(cluster.nodes[0], PROGRAMS, peers="")
        holds_everything(cluster.nodes[0])
        with Resp(port) as connection:
            say(connection, "BEACH.ORDER -> +SLOT", 'GET last -> "acknowledged"')
            slots = f'CLUSTER SLOTS -> has[ [ :0 :? [ "127.0.0.1" :{port} ... ] ] ]'
            soon("the list of slots", lambda: say(connection, slots) is None)


def offline():
    unpack("offline")
    table = max(pathlib.Path("offline/one/shards/4").rglob("*.sst")).name
    for verb in ("verify", "stats", "tree", "events", "why " + table):
        beach(None, f"--db offline/one {verb} --shard 4")
    beach("cluster_inspect", "cluster inspect offline/one --shard 4")
    lost = [json.loads(beach("cluster_inspect", f"cluster inspect offline/{name}"))["node"]
            for name in ("two", "three")]
    beach("cluster_rejoin", "cluster rejoin offline/three --shard 4")
    beach("cluster_recover", f"cluster recover offline/one --lost {','.join(lost)} --yes")
    beach("cluster_recover", "cluster recover offline/one --shard 4,5,6,7 --yes")
    with Cluster(["offline/one"]) as cluster:
        cluster.start(cluster.nodes[0], PROGRAMS, peers="")
        holds_everything(cluster.nodes[0])


def main():
    os.mkdir("json")
    unpack(".")
    with contextlib.ExitStack() as held:
        # The nodes first look for each other at their stored addresses, where no other program may listen.
        for port in re.search(r"\nports (.*)", EXPECTED.read_text())[1].split():
            held.enter_context(reserve(int(port)))
        check("a released sharded backup is restored in two parts", restores_parts)
        check("a released sharded archive is restored, and served on redis-cluster-port", restores_archive)
        check("the tools read and recover a released sharded node", offline)
        with Cluster(["one", "two", "three"], "--election-timeout", "1s") as cluster:
            if check("the released sharded nodes serve everything", starts, cluster):
                check("hashed and whole databases", commands, cluster.nodes[0])
                check("INFO, /metrics and the inspector", monitors, cluster)
                check("the commands that operate shards", operates, cluster)
    recorded.compare(PROGRAMS, "sharding", HERE / "flags.txt", HERE / "fields.txt")
    return 1 if nodes.failures else 0


if __name__ == "__main__":
    sys.exit(main())
