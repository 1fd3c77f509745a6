"""Checks the rendered chart, and upgrades it in a real control plane while pods fail. It needs no image and no root."""

import contextlib
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from chart_checks import EVERY_VALUE, check_chart
from control_plane import APPS, CORE, PROGRAMS, ControlPlane
from helm import CHART, HELM, NAMESPACE, Helm
from kubelet import Kubelet, State
from release import expand
from steps import ROOT, Failure, check

RELEASED_CHART = ROOT / "tests/packages/released/chart/beachdb-0.5.0.tgz"
STATEFUL_SET = f"{APPS}/statefulsets/shop-beachdb"
BUDGET = f"/apis/policy/v1/namespaces/{NAMESPACE}/poddisruptionbudgets/shop-beachdb"


class Operator:
    """A stopped pod stays until `expect_replacement` ends it, so no check can miss one."""

    def __init__(self, plane: ControlPlane, kubelet: Kubelet) -> None:
        self.plane = plane
        self.kubelet = kubelet

    def upgrade(self, *options: str) -> None:
        self.plane.helm("upgrade", "shop", CHART, "--reuse-values", *options)

    def set_state(self, ordinal: int, state: State) -> None:
        self.kubelet.nodes[ordinal].state = state
        self.kubelet.step()

    def _says(self, words: str) -> bool:
        """Returns whether the latest message of the updater with the current values has these words."""
        checksum = self.plane.request("GET", STATEFUL_SET)["metadata"]["annotations"].get("checksum/values")
        logs = [each.log.read_text() for each in self.kubelet.updaters.values() if each.checksum == checksum]
        return any(words in log.rstrip().rpartition("\n")[2] for log in logs)

    def expect_rest(self, words: str) -> None:
        self.kubelet.run_until(f"the updater says '{words}'", lambda: self.kubelet.stopping() or self._says(words))
        self.kubelet.step()
        check(f"no pod is stopped, and the updater says '{words}'", self.kubelet.stopping(), [])

    def expect_replacement(self, ordinal: int, then: State = "ready") -> None:
        kubelet, name = self.kubelet, f"shop-beachdb-{ordinal}"
        kubelet.run_until("a pod is stopped", kubelet.stopping)
        # The stopping pod still passes its probes, as it does at first in reality.
        kubelet.run_until("the updater waits", lambda: kubelet.stopping() != [ordinal] or self._says(f"for {name}"))
        kubelet.step()
        check(f"only pod {ordinal} is stopped", kubelet.stopping(), [ordinal])
        self.plane.remove(name)
        kubelet.nodes[ordinal].state = then
        kubelet.run_until("the pod exists again", lambda: ordinal in kubelet.pods)

    def expect_completion(self, *ordinals: int) -> None:
        for ordinal in ordinals:
            self.expect_replacement(ordinal)
        self.expect_rest("all pods are current")
        revisions = {pod["metadata"]["labels"]["controller-revision-hash"] for pod in self.kubelet.pods.values()}
        check("Kubernetes agrees", revisions, {self.plane.request("GET", STATEFUL_SET)["status"]["updateRevision"]})


def upgrade_the_released_chart_while_a_pod_is_down(operator: Operator) -> None:
    operator.plane.helm("install", "shop", RELEASED_CHART, "--set=image.repository=beachdb")
    operator.kubelet.run_until("three pods exist", lambda: len(operator.kubelet.pods) == 3)
    secret = f"{CORE}/secrets/shop-beachdb-peer"
    before = operator.plane.request("GET", secret)["data"]
    operator.set_state(0, "down")
    operator.upgrade()
    operator.expect_replacement(0, then="down")
    operator.expect_rest("waiting for shop-beachdb-0 before replacing shop-beachdb-2")
    operator.set_state(0, "ready")
    operator.expect_completion(2, 1)
    check("the peer secret is the same", operator.plane.request("GET", secret)["data"] == before)


def wait_for_the_upgrade_of_a_healthy_cluster(operator: Operator) -> None:
    with ThreadPoolExecutor() as pool:
        helm = pool.submit(operator.upgrade, "--set=options.log-format=json", "--wait", "--timeout=3m")
        operator.expect_replacement(2)
        operator.expect_replacement(1)
        check("helm upgrade --wait still waits", helm.running())
        operator.expect_completion(0)
        operator.kubelet.run_until("Helm has ended", helm.done)
        helm.result()


def lose_pods_during_an_upgrade(operator: Operator) -> None:
    operator.upgrade("--set=options.log-format=text")
    operator.expect_replacement(2, then="down")
    operator.set_state(0, "down")
    operator.expect_rest("shop-beachdb-0, which is down too")
    operator.kubelet.close()
    operator.set_state(0, "silent")
    operator.set_state(2, "ready")
    operator.expect_rest("shop-beachdb-0, which fails /ready on")
    operator.set_state(1, "needed")
    operator.set_state(0, "ready")
    operator.expect_rest("shop-beachdb-1, which fails /ready?to=stop")
    operator.set_state(1, "ready")
    operator.expect_completion(1, 0)


def correct_bad_values(operator: Operator) -> None:
    kubelet = operator.kubelet
    kubelet.run_until("one updater is left", lambda: len(kubelet.updaters) == 1)
    (old,) = kubelet.updaters.values()
    operator.upgrade("--set=image.tag=missing")
    kubelet.run_until("the old updater rests", lambda: old.log.read_text().endswith("than this updater\n"))
    check("an image that cannot be pulled stops no pod", kubelet.stopping(), [])
    operator.upgrade("--set=image.tag=present,options.log-format=jsno")
    operator.expect_replacement(2, then="down")
    operator.expect_rest("waiting for shop-beachdb-2")
    operator.upgrade("--set=options.log-format=json")
    operator.expect_completion(2, 1, 0)
    operator.upgrade("--set=options.log-format=jsno")
    operator.expect_replacement(2, then="down")
    operator.plane.helm("rollback", "shop")
    operator.expect_completion(2)


def restart_within_the_disruption_budget(operator: Operator) -> None:
    operator.plane.request("PATCH", BUDGET, {"spec": {"maxUnavailable": 0}})
    restart = {"annotations": {"kubectl.kubernetes.io/restartedAt": "now"}}
    operator.plane.request("PATCH", STATEFUL_SET, {"spec": {"template": {"metadata": restart}}})
    operator.expect_rest("disruption budget")
    operator.plane.request("PATCH", BUDGET, {"spec": {"maxUnavailable": 1}})
    operator.expect_completion(2, 1, 0)


def begin_and_end_a_maintenance(operator: Operator) -> None:
    def listed() -> list[str]:
        return list(operator.plane.request("GET", f"{CORE}/configmaps/shop-beachdb-maintenance").get("data", {}))

    operator.upgrade("--set-json=maintenance=[1]")
    operator.kubelet.run_until("no updater runs", lambda: not operator.plane.pods("beachdb-updater"))
    check("the pod is listed", listed(), ["shop-beachdb-1"])
    operator.upgrade("--set-json=maintenance=[]")
    operator.expect_completion()
    check("it is no longer listed", listed(), [])


def restore_each_state_only_once(operator: Operator) -> None:
    def restores() -> bool:
        """Runs the first pod's script on an empty volume, with a `beach` that only creates the directory."""
        containers = operator.plane.request("GET", STATEFUL_SET)["spec"]["template"]["spec"]["initContainers"]
        (container,) = (each for each in containers if each["name"] == "restore")
        env = {entry["name"]: entry.get("value", "") for entry in container["env"]}
        with tempfile.TemporaryDirectory() as folder:
            for key in operator.plane.request("GET", f"{CORE}/configmaps/shop-beachdb-restored").get("data", {}):
                Path(folder, key).touch()
            env |= {"POD_NAME": "shop-beachdb-0", "REPLICAS": "1", "BEACHD_DIR": f"{folder}/db"}
            env |= {"RESTORE_RECORD": f"{folder}/{Path(env['RESTORE_RECORD']).name}"}
            script = 'beach() { mkdir "$4"; }\n' + expand(container["command"][2], env)
            ran = subprocess.run(["sh", "-c", script], env=env, capture_output=True, text=True, check=False)
        check("the script restores, or names the record", ran.returncode == 0 or "shop-beachdb-restored" in ran.stdout)
        return ran.returncode == 0

    operator.upgrade("--set=restore.url=s3://bucket/old,restore.at=2026-01-31T09:30:00Z")
    check("a new state is restored", restores())
    operator.expect_completion(2, 1, 0)
    check("it is not restored again", not restores())
    operator.upgrade()
    check("an upgrade keeps the record", not restores())
    operator.upgrade("--set=restore.at=")
    check("another state is restored", restores())


SCENARIOS = (
    upgrade_the_released_chart_while_a_pod_is_down,
    wait_for_the_upgrade_of_a_healthy_cluster,
    lose_pods_during_an_upgrade,
    correct_bad_values,
    restart_within_the_disruption_budget,
    begin_and_end_a_maintenance,
    restore_each_state_only_once,
)


def run_all(folder: Path) -> None:
    helm = Helm(folder)
    check_chart(helm)
    with ControlPlane(folder).running() as plane, contextlib.closing(Kubelet(plane, 3)) as kubelet:
        for scenario in SCENARIOS:
            print("==", scenario.__name__.replace("_", " "), flush=True)
            scenario(Operator(plane, kubelet))
        plane.helm("install", "every", CHART, "--values", helm.values_file(EVERY_VALUE))
        print(f"ok: Kubernetes {plane.request('GET', '/version')['gitVersion']} accepts a release with every value")


def main() -> int:
    if not (PROGRAMS / "kube-apiserver").exists() or not shutil.which(HELM):
        print("skipped: Kubernetes or Helm is missing: install micromamba, and run make test-tools")
        return 0
    folder = Path(tempfile.mkdtemp(prefix="beachdb-chart-"))
    try:
        run_all(folder)
    except Failure as failure:
        print(f"FAILED: {failure}\nThe logs of Kubernetes and of the updaters are in {folder}.")
        return 1
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
