"""Follows the manual through the loss of a quorum, and through the restore of a sharded cluster in parts."""

import json
import re
import secrets

from harness.seaweedfs import REGION, SeaweedFS
from helm import Helm
from load import connect
from pod import Host
from release import Release, Secrets
from scenarios import Watch, certificate_for
from steps import Json, check


def await_balance(release: Release) -> None:
    release.wait_until("the shards are balanced", lambda: release.status(0).get("sharding", {}).get("balanced"))
    release.await_health()


def recover_from_a_survivor(release: Release, watch: Watch) -> Watch:
    print("== two of three volumes are lost", flush=True)
    watch.load.stop()
    watch.load.verify(release.pods[1].address, release.access())
    lost = ",".join(release.status(ordinal)["node"] for ordinal in (0, 2))
    release.lose_volume(0)
    release.lose_volume(2)
    release.create_missing()
    release.wait_until("the new pods answer", lambda: release.status(0) and release.status(2))
    release.wait_until("no pod is ready", lambda: not release.endpoints)

    release.apply({"maintenance": [1]})
    release.stop(1, 60)
    survivor = release.create(1)
    release.wait_until("the survivor waits", lambda: "stopped for maintenance" in survivor.log.read_text())

    def recover(*options: str) -> str:
        code, output = survivor.execute("beach", "cluster", "recover", "/data/db", "--yes", *options, container=0)
        check(" ".join(["beach cluster recover", *options, "succeeds"]), code and output, 0)
        return output

    if "sharding" in release.values:
        shards = json.loads(recover("--lost", lost, "--json"))["shards_without_quorum"]
        recover("--shard", ",".join(map(str, shards)))
    else:
        recover()
    release.apply({"maintenance": []})
    return expect_writes_of(watch, release, "recovered")


def expect_writes_of(earlier: Watch, release: Release, prefix: str) -> Watch:
    watch = Watch(release, prefix)
    for pod in release.pods.values():
        earlier.load.verify(pod.address, release.access())
    print(f"ok: every pod has the {len(earlier.load.acknowledged)} earlier writes", flush=True)
    return watch


def run_recovery(host: Host, helm: Helm) -> None:
    release = Release(host, helm, "plain", {}, {})
    release.create_missing()
    recover_from_a_survivor(release, Watch(release, "plain")).load.stop()
    release.kill(release.pods)


def rotate_the_keys_of_the_store(release: Release, keys: dict[str, str]) -> None:
    def has_problem() -> bool:
        return any(release.status(ordinal)["archive"]["problem"] for ordinal in release.pods)

    release.change_secret("keys", keys | {"AWS_SECRET_ACCESS_KEY": "wrong"})
    release.wait_until("the store refuses the changed key", has_problem)
    release.change_secret("keys", keys)
    release.wait_until("it accepts the next one", lambda: not has_problem())


def position_before_a_flush(release: Release) -> str:
    """Runs FLUSHALL, and returns the position that `beach backup list` shows for it in a pod."""
    with connect(release.pods[0].address, release.access()) as client:
        client.call("FLUSHALL")

    def positions() -> list[str]:
        _, output = release.pods[0].execute("beach", "backup", "list", release.values["archive"]["url"])
        return re.findall(r"flushall.*--at ([0-9a-f]{16}:\S+)", output)

    def is_archived() -> bool:
        return all(release.status(ordinal)["archive"]["lag_ms"] == 0 for ordinal in release.pods)

    release.wait_until("the archive has FLUSHALL", lambda: positions() and is_archived())
    return positions()[-1]


def restore_in_parts(release: Release, lost: Watch) -> Watch:
    print("== a restore in two parts onto three pods", flush=True)
    release.create_missing()
    watch = expect_writes_of(lost, release, "parts")
    parts = [re.findall(r"restored part (\S+)", release.pods[ordinal].log.read_text()) for ordinal in range(3)]
    check("two pods have restored a part each", parts, [["1/2"], ["2/2"], []])
    await_balance(release)
    with watch.step("the pod of part 2 loses its volume", new_members=1):
        release.lose_volume(1)
        release.create_missing()
    check("it has not restored again", "has all parts" in release.pods[1].log.read_text())
    await_balance(release)
    return watch


def run_shards(host: Host, helm: Helm, store: SeaweedFS, endpoint: str) -> None:
    print("== a sharded cluster with TLS and an encrypted archive", flush=True)
    url = f"s3://{store.bucket}/shards"
    values: Json = {
        "sharding": {"hashedDatabases": [0], "zoneLabel": ""},
        "tls": {"secret": "tls"},
        "archive": {"url": url, "keySecret": "cipher"},
        "objectStore": {"secret": "keys", "region": REGION, "endpoint": endpoint},
    }
    keys = {"AWS_ACCESS_KEY_ID": store.access_key, "AWS_SECRET_ACCESS_KEY": store.secret_key}
    shared: Secrets = {"keys": keys, "cipher": {"archive-key": secrets.token_hex(32)}}

    release = Release(host, helm, "shards", values, shared | {"tls": certificate_for(host.folder, "shards")})
    release.create_missing()
    watch = Watch(release, "shards")
    with watch.step("the Job turns sharding on"):
        release.run_job()
        await_balance(release)
    with watch.step("a rolling update"):
        release.upgrade({"options": {"max-connections": 777}})
    with watch.step("the keys of the store change"):
        rotate_the_keys_of_the_store(release, keys)
    keyless = release.pods[0].execute("env", "-u", "BEACH_ARCHIVE_KEY_FILE", "beach", "backup", "list", url)
    check("the archive needs its key", keyless[0] != 0 and "encrypted" in keyless[1])
    watch.load.stop()
    values["restore"] = {"url": url, "at": position_before_a_flush(release), "parts": 2}
    release.kill(release.pods)

    release = Release(host, helm, "parts", values, shared | {"tls": certificate_for(host.folder, "parts")})
    watch = restore_in_parts(release, watch)
    release.apply({"restore": {}})
    recover_from_a_survivor(release, watch).load.stop()
    release.kill(release.pods)
