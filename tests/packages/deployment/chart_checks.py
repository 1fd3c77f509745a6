"""Checks those properties of the rendered chart that starting its pods cannot show."""

from helm import Helm, of_kind
from steps import ROOT, Failure, Json, check

TOLERATION = {"key": "database", "operator": "Exists"}
SPREAD = {"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "ScheduleAnyway"}
NODE_AFFINITY: Json = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": []}}
EVERY_VALUE: Json = {
    "image": {"repository": "mine/beachdb", "tag": "7", "pullSecrets": [{"name": "registry"}]},
    "replicas": 5,
    "autoRejoin": False,
    "persistence": {"size": "1Ti", "storageClass": "fast"},
    "secrets": {"password": "mine", "peer": "mine"},
    "tls": {"secret": "certificate"},
    "archive": {"url": "s3://bucket/new"},
    "restore": {"url": "s3://bucket/old", "at": "2026-01-31T09:30:00Z", "timeline": "0123456789012345"},
    "objectStore": {"secret": "keys", "region": "north", "endpoint": "https://store.example"},
    "options": {"max-connections": 1_000_000, "direct-reads": True, "drain-time": "1s"},
    "service": {"type": "LoadBalancer", "port": 7000, "annotations": {"a": "b"}},
    "antiAffinity": "preferred",
    "nodeAffinity": NODE_AFFINITY,
    "nodeSelector": {"disk": "ssd"},
    "tolerations": [TOLERATION],
    "topologySpreadConstraints": [SPREAD],
    "priorityClassName": "high",
    "clusterDomain": "example",
    "podAnnotations": {"c": "d"},
    "podLabels": {"e": "f"},
    "extraEnv": [{"name": "AWS_CA_BUNDLE", "value": "/extra/ca"}],
    "extraVolumes": [{"name": "extra", "configMap": {"name": "extra"}}],
    "extraVolumeMounts": [{"name": "extra", "mountPath": "/extra"}],
}
MISTAKES: list[tuple[Json, str]] = [
    ({"image": {"repository": ""}}, "set image.repository"),
    ({"replica": 3}, "replica"),
    ({"replicas": 16}, "need sharding.hashedDatabases"),
    ({"replicas": 33, "sharding": {"hashedDatabases": [0]}}, "replicas"),
    ({"sharding": {"clusterPort": True}}, "need sharding.hashedDatabases"),
    ({"sharding": {"hashedDatabases": [16]}}, "hashedDatabases"),
    ({"archive": {"url": "/on/the/volume"}}, "archive"),
    ({"restore": {"at": "2026-01-31T09:30:00Z"}}, "need restore.url"),
    ({"options": {"cluster": "init"}}, "options.cluster is set by the chart"),
    ({"options": {"log_level": "debug"}}, "log_level"),
]


def check_defaults(helm: Helm) -> None:
    manifests = helm.render("shop", {})
    kinds = " ".join(sorted(manifest["kind"] for manifest in manifests))
    check("the chart's objects", kinds, "PodDisruptionBudget Secret Secret Service Service StatefulSet")
    stateful_set = of_kind(manifests, "StatefulSet")["shop-beachdb"]["spec"]
    pod, labels = stateful_set["template"]["spec"], stateful_set["template"]["metadata"]["labels"]
    budget = of_kind(manifests, "PodDisruptionBudget")["shop-beachdb"]["spec"]
    (apart,) = pod["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
    selectors = [service["spec"]["selector"] for service in of_kind(manifests, "Service").values()]
    others = (stateful_set["selector"], budget["selector"], apart["labelSelector"])
    selectors += [each["matchLabels"] for each in others]
    check("every selector matches the pods", selectors, [labels] * 5)
    check("the pods start in parallel", stateful_set["podManagementPolicy"], "Parallel")
    check("only one pod may be evicted", budget["maxUnavailable"], 1)
    check("no two pods share a machine", apart["topologyKey"], "kubernetes.io/hostname")
    check("the pods must not run as root", pod["securityContext"]["runAsNonRoot"])
    check("they have a seccomp profile", pod["securityContext"]["seccompProfile"]["type"], "RuntimeDefault")
    version = (ROOT / "VERSION.txt").read_text().strip()
    check("the image has the project's version", pod["containers"][0]["image"], f"beachdb:{version}")


def check_secrets(helm: Helm) -> None:
    first = helm.render("shop", {})
    again = helm.render("shop", {})
    values = {value for each in first + again if each["kind"] == "Secret" for value in each["data"].values()}
    check("each installation generates two new secrets", len(values), 4)
    upgraded = helm.render("shop", {"replicas": 5}, installed=first)
    check("an upgrade keeps them", of_kind(upgraded, "Secret") == of_kind(first, "Secret"))


def check_every_value(helm: Helm) -> None:
    manifests = helm.render("beachdb", EVERY_VALUE)
    check("existing secrets replace the generated ones", of_kind(manifests, "Secret"), {})
    stateful_set = of_kind(manifests, "StatefulSet")["beachdb"]["spec"]
    pod = stateful_set["template"]["spec"]
    for name in ("nodeSelector", "tolerations", "topologySpreadConstraints", "priorityClassName"):
        check(f"the pods get {name}", pod[name], EVERY_VALUE[name])
    check("the pods get nodeAffinity", pod["affinity"]["nodeAffinity"], NODE_AFFINITY)
    check("the volumes get their class", stateful_set["volumeClaimTemplates"][0]["spec"]["storageClassName"], "fast")
    server = pod["containers"][0]
    peers = "beachdb-headless.tidepool.svc.example"
    command = f"--cluster auto --cluster-peers {peers} --cluster-size 5 --auto-rejoin no --archive s3://bucket/new"
    check("the server's command", server["args"], command.split())
    env = {entry["name"]: entry.get("value") for entry in server["env"]}
    found = [env[name] for name in ("BEACHD_MAX_CONNECTIONS", "BEACHD_DIRECT_READS", "AWS_CA_BUNDLE")]
    check("options become strings", found, ["1000000", "true", "/extra/ca"])
    volumes = {"data"} | {volume["name"] for volume in pod["volumes"]}
    for container in pod["initContainers"] + pod["containers"]:
        check(f"{container['name']} mounts every volume", {each["name"] for each in container["volumeMounts"]}, volumes)


def check_sharding(helm: Helm) -> None:
    values: Json = {"replicas": 20, "sharding": {"hashedDatabases": [0, 3], "clusterPort": True}}
    helm.lint(values)
    manifests = helm.render("shop", values)
    (server,) = of_kind(manifests, "StatefulSet")["shop-beachdb"]["spec"]["template"]["spec"]["containers"]
    env = {entry["name"]: entry.get("value", entry.get("valueFrom")) for entry in server["env"]}
    check("the nodes open the cluster port", env["BEACHD_REDIS_CLUSTER_PORT"], "7379")
    zone = "metadata.labels['topology.kubernetes.io/zone']"
    check("they take their zone from a label", env["BEACHD_ZONE"]["fieldRef"]["fieldPath"], zone)
    ports = [service["spec"]["ports"][-1]["port"] for service in of_kind(manifests, "Service").values()]
    check("both Services offer that port", ports, [7379, 7379])
    pod = of_kind(manifests, "Job")["shop-beachdb-shard"]["spec"]["template"]
    check("no Service leads to the Job", "metadata" not in pod)
    check("the Job hashes the databases", pod["spec"]["containers"][0]["env"][-1]["value"], "0,3")


def refusal_of(helm: Helm, release: str, values: Json) -> str:
    try:
        helm.render(release, values)
    except Failure as failure:
        return str(failure).partition("\n")[2]
    return ""


def check_chart(helm: Helm) -> None:
    helm.lint({})
    helm.lint(EVERY_VALUE)
    print(f"ok: Helm {helm.run('version', '--short').strip()} finds no problem in the chart")
    check_defaults(helm)
    check_secrets(helm)
    check_every_value(helm)
    check_sharding(helm)
    for values, message in MISTAKES:
        check(f"the chart refuses {values}", message in refusal_of(helm, "shop", values))
    check("the chart refuses a name that is too long", "at most 52" in refusal_of(helm, "a" * 45, {}))
