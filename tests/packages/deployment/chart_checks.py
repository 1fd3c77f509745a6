"""Checks those properties of the rendered chart that starting its pods cannot show."""

from helm import Helm, of_kind
from steps import ROOT, Failure, Json, check

TOLERATION = {"key": "database", "operator": "Exists"}
SPREAD = {"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "ScheduleAnyway"}
RACK = {"matchExpressions": [{"key": "rack", "operator": "Exists"}]}
NODE_AFFINITY: Json = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [RACK]}}
EVERY_VALUE: Json = {
    "image": {"repository": "mine/beachdb", "tag": "7", "pullSecrets": [{"name": "registry"}]},
    "replicas": 5,
    "autoRejoin": False,
    "persistence": {"size": "1Ti", "storageClass": "fast"},
    "secrets": {"password": "mine", "peer": "mine"},
    "tls": {"secret": "certificate"},
    "maintenance": [4],
    "updater": {"image": "tools:1", "podLabels": {"g": "h"}},
    "serviceAccount": {"name": "backup", "annotations": {"role": "writer"}},
    "archive": {"url": "s3://bucket/new", "keySecret": "new-key"},
    "restore": {
        "url": "gs://bucket/old",
        "at": "0123456789012345:2=1042:3=77",
        "timeline": "0123456789012345",
        "id": 1_000_000,
        "parts": 2,
        "keySecret": "old-key",
    },
    "objectStore": {
        "secret": "keys",
        "region": "north",
        "endpoint": "https://store.example",
        "serverSideEncryption": "aws:kms",
        "kmsKey": "alias/backup",
    },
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
    ({"restore": {"id": 3}}, "need restore.url"),
    ({"restore": {"url": "s3://bucket", "parts": 4}}, "exceeds replicas"),
    ({"restore": {"url": "s3://bucket", "parts": 2, "at": "2026-01-31T09:30:00Z"}}, "needs restore.timeline"),
    ({"maintenance": [3]}, "the ordinals 0 to 2"),
    ({"serviceAccount": {"create": False, "annotations": {"a": "b"}}}, "need serviceAccount.create"),
    ({"archive": {"keySecret": "key"}, "options": {"archive-key-file": "/key"}}, "is set by the chart"),
    ({"options": {"cluster": "init"}}, "options.cluster is set by the chart"),
    ({"options": {"log_level": "debug"}}, "log_level"),
]


def check_defaults(helm: Helm) -> None:
    manifests = helm.render("shop", {})
    kinds = " ".join(sorted(manifest["kind"] for manifest in helm.render("shop", {"updater": {"enabled": False}})))
    expected = "ConfigMap PodDisruptionBudget Secret Secret Service Service ServiceAccount StatefulSet"
    check("the chart's objects without the updater", kinds, expected)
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
    command += " --archive-key-file /etc/beachdb/archive-key/archive-key"
    check("the server's command", server["args"], command.split())
    env = {entry["name"]: entry.get("value") for entry in server["env"]}
    found = [env[name] for name in ("BEACHD_MAX_CONNECTIONS", "BEACHD_DIRECT_READS", "AWS_CA_BUNDLE")]
    check("options become strings", found, ["1000000", "true", "/extra/ca"])
    volumes = {"data"} | {volume["name"] for volume in pod["volumes"]}
    for container in pod["initContainers"] + pod["containers"]:
        check(f"{container['name']} mounts every volume", {each["name"] for each in container["volumeMounts"]}, volumes)


def check_access_to_the_store(helm: Helm) -> None:
    def pod_of(manifests: list[Json]) -> Json:
        pod: Json = of_kind(manifests, "StatefulSet")["beachdb"]["spec"]["template"]["spec"]
        return pod

    def key_secrets(pod: Json) -> Json:
        return {each["name"]: each["secret"]["secretName"] for each in pod["volumes"] if each["name"].endswith("-key")}

    manifests = helm.render("beachdb", EVERY_VALUE)
    pod = pod_of(manifests)
    account = of_kind(manifests, "ServiceAccount")[pod["serviceAccountName"]]["metadata"]
    check("the pods' account has the role", (account["name"], account["annotations"]), ("backup", {"role": "writer"}))
    check("each archive has its key", key_secrets(pod), {"archive-key": "new-key", "restore-key": "old-key"})
    for container in pod["initContainers"] + pod["containers"]:
        names = [entry["name"] for entry in container["env"]]
        check(f"beach finds a key in the container {container['name']}", "BEACH_ARCHIVE_KEY_FILE" in names)
    env = {entry["name"]: entry.get("value") for entry in pod["initContainers"][-1]["env"]}
    found = [env[name] for name in ("BEACHDB_S3_SSE", "BEACHDB_S3_KMS_KEY", "RESTORE_ID")]
    check("the store's encryption and the backup's number are passed", found, ["aws:kms", "alias/backup", "1000000"])
    changes = {"restore": {"url": "s3://bucket/plain"}, "serviceAccount": {"create": False}}
    pod = pod_of(helm.render("beachdb", EVERY_VALUE | changes))
    check("a plain archive can be restored into an encrypted one", key_secrets(pod), {"archive-key": "new-key"})
    check("the pods can keep the default account", pod["serviceAccountName"], "default")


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
    check_access_to_the_store(helm)
    check_sharding(helm)
    for values, message in MISTAKES:
        check(f"the chart refuses {values}", message in refusal_of(helm, "shop", values))
    check("the chart refuses a name that is too long", "at most 52" in refusal_of(helm, "a" * 45, {}))
