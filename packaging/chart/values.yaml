# docs/operations/containers.md explains how to install and operate the chart.
# `make reference` copies the comment above each value to docs/reference/chart.md.

image:
  # Required. The repository to which you have pushed the image.
  repository: ""
  # The image's tag. The default is the chart's `appVersion`.
  tag: ""
  # When to pull the image.
  pullPolicy: IfNotPresent
  # The pods' `imagePullSecrets`.
  pullSecrets: []

# The number of nodes. Three survive the loss of one, and five the loss of two. Only a cluster that is
# already sharded can have more than 15. Before you lower it, run `beach cluster remove` for the last pod.
replicas: 3
# Lets a damaged node set its data aside and fetch a copy from the others.
autoRejoin: true
# The ordinals of pods, such as `[0]`, that wait in their container `maintenance` instead of starting the
# server, once you have deleted them.
maintenance: []

updater:
  # Runs a small pod that replaces the nodes after an upgrade. Without it, the chart needs no Role, and
  # you delete the outdated pods yourself.
  enabled: true
  # An image with `sh`, `curl` and `jq`. The default is the image of the nodes.
  image: ""
  # Further labels of the updater's pod.
  podLabels: {}

serviceAccount:
  # Creates an account for the nodes, to which a cloud can attach a role for the object store.
  create: true
  # The account's name. The default is the name of the StatefulSet, or `default` without `create`.
  name: ""
  # The account's annotations, such as `eks.amazonaws.com/role-arn`. EKS Pod Identity needs none.
  annotations: {}

sharding:
  # A list such as `[0, 3]` turns sharding on, and names the databases whose keys spread over the shards.
  # Neither can be undone.
  hashedDatabases: []
  # Opens port 7379 for clients of Redis Cluster, which must be able to resolve and reach the pods' names.
  clusterPort: false
  # The pod's label from which a starting node reads its zone. Kubernetes sets this one only with the
  # admission plugin `PodTopologyLabels`. Without the label, all nodes count as one zone.
  zoneLabel: topology.kubernetes.io/zone

# The resources of a node. The server's defaults for memory and threads follow the limits.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

persistence:
  # The size of each volume. An existing release cannot change it.
  size: 10Gi
  # The class of the volumes, if not the cluster's default. An existing release cannot change it.
  storageClass: ""

secrets:
  # A Secret whose key `password` holds the password of the user `default`. By default, the chart generates
  # one. Tools that only render the chart, such as Argo CD, need existing Secrets here and in `peer`.
  password: ""
  # A Secret whose key `peer-secret` holds at least 16 bytes, with which the nodes authenticate each
  # other. By default, the chart generates one.
  peer: ""

tls:
  # A Secret with `tls.crt`, `tls.key` and `ca.crt`, as cert-manager creates it. It turns TLS on for
  # clients, for probes and between the nodes.
  secret: ""

archive:
  # An address such as `s3://bucket/prefix` or `gs://bucket/prefix` turns the continuous backup on.
  url: ""
  # A Secret whose key `archive-key` holds the key file that encrypts the archive. An existing plain
  # archive then needs a new `url`.
  keySecret: ""

restore:
  # The archive from which a new release starts. A release restores each state only once.
  url: ""
  # A time such as `2026-01-31T09:30:00Z`, or a position from `beach backup list`. The default is the
  # latest state.
  at: ""
  # The number of a backup or a base, as for `beach backup restore --id`. With 0, the restore chooses it.
  id: 0
  # The timeline's ID, which is needed if several timelines fit.
  timeline: ""
  # Restores what is there although the archive lacks writes, as `beach backup restore --force` does.
  force: false
  # The number of pods that each restore a part of a sharded state. Use `replicas`, or the number of shards
  # if that is lower. Several parts need `timeline` or a position.
  parts: 1
  # The Secret with this archive's key. The default is `archive.keySecret` if the two addresses are equal.
  keySecret: ""

objectStore:
  # A Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, for `archive` and `restore`.
  # The nodes follow its changes without a restart. Leave it empty to use a role.
  secret: ""
  # The store's region.
  region: ""
  # The address of a store other than Amazon S3. It also redirects STS, so with a role, set
  # `AWS_ENDPOINT_URL_S3` in `extraEnv` instead.
  endpoint: ""
  # Asks the store to encrypt each object.
  serverSideEncryption: ""
  # The store's key for that encryption, such as the ARN of a KMS key.
  kmsKey: ""

# Further options of `beachd`, such as `archive-keep: 30d`. Write sizes with a unit. A network with only
# IPv6 needs `bind: "::"`. During `drain-time`, Kubernetes removes a stopping pod from the Service.
options:
  drain-time: 5s

service:
  # The type of the clients' Service.
  type: ClusterIP
  # The port of that Service.
  port: 6379
  # The annotations of that Service.
  annotations: {}

# With `required`, no two nodes share a machine. With both values, they prefer different machines and zones.
antiAffinity: required
# The nodes' `affinity.nodeAffinity`.
nodeAffinity: {}
# Copied to all pods.
nodeSelector: {}
# Copied to all pods.
tolerations: []
# Copied to the nodes' pods.
topologySpreadConstraints: []
# Copied to the nodes' pods.
priorityClassName: ""

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local
# The time that a node has for its shutdown.
terminationGracePeriodSeconds: 60
# Further annotations of the nodes' pods.
podAnnotations: {}
# Further labels of the nodes' pods.
podLabels: {}

# The security context of all pods.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
# The security context of all containers.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# Further variables of the nodes, such as `AWS_CA_BUNDLE`.
extraEnv: []
# Further volumes of the nodes, such as one with a `users-file`.
extraVolumes: []
# The mounts of those volumes.
extraVolumeMounts: []
