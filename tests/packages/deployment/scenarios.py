"""Takes the chart's pods and the Compose services through the life of a cluster."""

import contextlib
import datetime
import math
import time
from collections.abc import Iterator
from pathlib import Path

from compose import ComposeProject
from container import Mount
from deployment import Deployment
from harness.seaweedfs import REGION, SeaweedFS
from helm import Helm
from load import Load, connect
from pod import Host
from release import DOMAIN, Release, Secrets
from steps import Json, check, run

WRITES_PER_STEP = 50


class Watch:
    """Keeps a healthy cluster under load, and checks it after each step."""

    def __init__(self, deployment: Deployment, prefix: str) -> None:
        self.deployment = deployment
        self.report = deployment.await_health()
        self.load = Load(prefix, deployment.access(), lambda: deployment.endpoints)
        self.await_writes()

    def await_writes(self) -> None:
        wanted = len(self.load.acknowledged) + WRITES_PER_STEP
        self.deployment.wait_until("clients write", lambda: len(self.load.acknowledged) >= wanted)

    def member_ids(self) -> set[str]:
        return {member["id"] for member in self.report["members"]}

    @contextlib.contextmanager
    def step(self, what: str, *, new_members: int = 0) -> Iterator[None]:
        print(f"== {what}", flush=True)
        cluster, members = self.report["cluster"], self.member_ids()
        yield
        self.report = self.deployment.await_health()
        self.await_writes()
        pods = self.deployment.pods.values()
        check("the cluster is the same, and the pods are exactly its voters", self.report["cluster"], cluster)
        check(f"it has {new_members} new members", len(self.member_ids() - members), new_members)
        check("no container has failed", sum(pod.restarts for pod in pods), 0)
        for pod in pods:
            self.load.verify(pod.address, self.deployment.access())
        print(
            f"ok: every pod has all {len(self.load.acknowledged)} acknowledged writes, and none of the "
            f"{len(self.load.refused)} refused ones; {len(self.load.uncertain)} had no known outcome"
        )


def certificate_for(folder: Path, release: str) -> dict[str, str]:
    """Returns a Secret with a certificate for the names that docs/operations/containers.md asks for."""
    ca, ca_key, cert, key = (folder / f"{release}-{name}" for name in ("ca.pem", "ca.key", "tls.pem", "tls.key"))
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    run(*new, "-subj", "/CN=ca", "-addext", "keyUsage=keyCertSign", "-keyout", ca_key, "-out", ca)
    name = f"{release}-beachdb"
    extensions = [
        "basicConstraints=CA:FALSE",
        "extendedKeyUsage=serverAuth,clientAuth",
        f"subjectAltName=DNS:{name}.{DOMAIN},DNS:{name}-headless.{DOMAIN},DNS:*.{name}-headless.{DOMAIN}",
    ]
    options = [word for extension in extensions for word in ("-addext", extension)]
    run(*new, "-subj", f"/CN={name}", "-CA", ca, "-CAkey", ca_key, *options, "-keyout", key, "-out", cert)
    return {"ca.crt": ca.read_text(), "tls.crt": cert.read_text(), "tls.key": key.read_text()}


def start_for_the_first_time(release: Release) -> None:
    print("== a first start, with one pod late", flush=True)
    early = [release.create(0), release.create(1)]
    liveness = release.probe("livenessProbe")
    release.wait_until("two pods are alive", lambda: all(liveness.passes(pod.address) for pod in early))
    release.wait_until("they have found each other", lambda: "found 2 of the 3" in str(release.status(0)))
    check("two pods form no cluster, and are not ready", (release.status(0)["cluster"], release.endpoints), (None, []))
    release.create_missing()


def check_confinement(release: Release) -> None:
    pod = release.pods[0]
    check("a pod does not run as root", pod.execute("id", "-u"), (0, "10001\n"))
    check("its root is read-only", "Read-only" in pod.execute("touch", "/var/tmp/file")[1])
    # The test creates no control group, so these files stand in for those of the kernel.
    proc = release.host.folder / "proc"
    (proc / "self").mkdir(parents=True)
    (proc / "self/cgroup").write_text("0::/\n")
    (proc / "self/mountinfo").write_text("2 1 0:2 / /proc ro - cgroup2 cgroup2 rw\n")
    limit_gib = int(release.server["resources"]["limits"]["memory"].removesuffix("Gi"))
    (proc / "memory.max").write_text(f"{limit_gib << 30}\n")
    command = [*pod.spec.containers[-1].command, "--check-config"]
    code, output = pod.execute(*command, mounts=[Mount(proc, "/proc", read_only=True)])
    check("its options cause no warning", (code, [line for line in output.splitlines() if "beachd:" in line]), (0, []))
    check("and follow its memory limit", '\nclient-memory = "256mb"\n' in output)


def change_all_addresses(watch: Watch) -> None:
    deployment = watch.deployment
    with watch.step("all pods are killed, and get new addresses"):
        deployment.kill(deployment.pods)
        deployment.create_missing()
    with watch.step("all pods are killed, and get each other's addresses"):
        addresses = [deployment.pods[ordinal].address for ordinal in range(deployment.size)]
        deployment.kill(deployment.pods)
        for ordinal in range(deployment.size):
            deployment.create(ordinal, addresses[ordinal - 1])


def lose_the_volume_of_the_leader(watch: Watch) -> None:
    deployment = watch.deployment
    with watch.step("the leader loses its volume", new_members=1):
        leader = next(each for each in deployment.pods if deployment.status(each).get("role") == "leader")
        deployment.lose_volume(leader)
        watch.await_writes()
        deployment.create_missing()


def update_and_scale(release: Release, watch: Watch) -> None:
    with watch.step("a rolling update"):
        release.upgrade({"options": {"max-connections": 777}})
        release.await_health()
        for pod in release.pods.values():
            with connect(pod.address, release.access()) as client:
                check("a pod has the new option", client.call("CONFIG", "GET", "max-connections")[1], b"777")
    with watch.step("a fourth pod", new_members=1):
        release.upgrade({"replicas": 4})
    with watch.step("three pods again"):
        first = release.pods[0]
        removal = ["cluster", "remove", release.status(3)["node"]]
        check("the last pod is removed", first.execute("beach", *release.connect_options(first), *removal)[0], 0)
        release.upgrade({"replicas": 3})


def flush_by_accident(release: Release) -> str:
    """Runs FLUSHALL, and destroys the cluster once that is archived. Returns the second before it."""
    print("== FLUSHALL, and the loss of all pods", flush=True)
    before = math.ceil(time.time()) + 1
    release.wait_until("that second is over", lambda: time.time() > before + 1)
    with connect(release.pods[0].address, release.access()) as client:
        client.call("FLUSHALL")

    def is_archived() -> bool:
        ends = [release.status(ordinal).get("archive", {}).get("restorable_to_ms", 0) for ordinal in release.pods]
        return bool(max(ends) > before * 1000)

    release.wait_until("the archive has FLUSHALL", is_archived)
    release.kill(release.pods)
    return datetime.datetime.fromtimestamp(before, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def restore(release: Release, at: str, lost: Load) -> None:
    print("== a new release on the old archive", flush=True)
    release.create_missing()
    release.wait_until(
        "a pod has refused to start empty, and has named the command that restores",
        lambda: any(pod.restarts and "beach backup restore" in pod.log.read_text() for pod in release.pods.values()),
    )
    release.apply({"restore": {"url": release.values["archive"]["url"], "at": at}})
    release.kill(release.pods)
    release.create_missing()
    watch = Watch(release, "restored")
    for pod in release.pods.values():
        lost.verify(pod.address, release.access())
    print(f"ok: with restore.at, every pod has the {len(lost.acknowledged)} writes from before FLUSHALL")

    with watch.step("the pod that restores loses its volume", new_members=1):
        release.lose_volume(0)
        release.create_missing()
    check("it has not restored again", "is a member of a cluster" in release.pods[0].log.read_text())
    with watch.step("it loses its volume while the others are down", new_members=1):
        release.kill([1, 2])
        release.lose_volume(0)
        first = release.create(0)
        release.wait_until("it has asked them twice", lambda: first.log.read_text().count("waiting for") >= 4)
        names = sorted(path.name for path in release.volume(0).rglob("*"))
        check("it waits for them, and restores nothing", names, ["db", "lost+found"])
        check("SIGTERM ends that wait", release.stop(0, 60), 143)
        release.create_missing()
    watch.load.stop()
    release.kill(release.pods)


def run_chart(host: Host, helm: Helm, store: SeaweedFS, endpoint: str) -> None:
    """Runs three pods with TLS and an archive, and then restores them into another release."""
    values: Json = {
        "tls": {"secret": "tls"},
        "archive": {"url": f"s3://{store.bucket}/shop"},
        "objectStore": {"secret": "keys", "region": REGION, "endpoint": endpoint},
    }

    def install(name: str) -> Release:
        keys = {"AWS_ACCESS_KEY_ID": store.access_key, "AWS_SECRET_ACCESS_KEY": store.secret_key}
        secrets: Secrets = {"keys": keys, "tls": certificate_for(host.folder, name)}
        return Release(host, helm, name, values, secrets)

    release = install("shop")
    start_for_the_first_time(release)
    watch = Watch(release, "shop")
    check_confinement(release)
    update_and_scale(release, watch)
    lose_the_volume_of_the_leader(watch)
    change_all_addresses(watch)
    watch.load.stop()
    at = flush_by_accident(release)
    restore(install("rescue"), at, watch.load)


def run_single_pod(host: Host, helm: Helm) -> None:
    print("== one pod, without TLS and archive", flush=True)
    release = Release(host, helm, "single", {"replicas": 1}, {})
    release.create_missing()
    watch = Watch(release, "single")
    with watch.step("an update of that pod"):
        release.upgrade({"options": {"log-format": "json"}})
    watch.load.stop()
    release.kill(release.pods)


def run_compose(host: Host) -> None:
    print("== the services of the Compose file", flush=True)
    project = ComposeProject(host)
    alone = project.create(0)
    project.wait_until("a service answers", lambda: project.status(0))
    check("its health check fails without a cluster", alone.execute(*project.health_check(0))[0] != 0)
    project.create_missing()
    watch = Watch(project, "compose")
    for ordinal, pod in project.pods.items():
        check(f"the health check of {pod.spec.name} passes", pod.execute(*project.health_check(ordinal))[0], 0)
    lose_the_volume_of_the_leader(watch)
    change_all_addresses(watch)
    watch.load.stop()
    project.kill(project.pods)
