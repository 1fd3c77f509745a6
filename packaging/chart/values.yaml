# docs/operations/containers.md explains how to install and operate the chart.

image:
  # Required. BeachDB publishes no image, so build packaging/container/Containerfile and push it.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of nodes. Three survive the loss of one, and five the loss of two. A new release may
# have up to 15, and a sharded cluster can then grow to 32. Before you lower the number, run
# `beach cluster remove` for the last pod, which moves its replicas to the other nodes.
replicas: 3
# A damaged node sets its data aside and fetches a copy from the others.
autoRejoin: true
# The ordinals of pods, such as [0], that wait instead of starting their server once you have deleted
# them. Run commands such as `beach cluster recover /data/db` in their container "maintenance".
maintenance: []

# After an upgrade, this small pod replaces each node while all the others are ready.
updater:
  # Without it, the chart needs no Role, and you delete the outdated pods yourself.
  enabled: true
  # An image with sh, curl and jq. The default is the image of the nodes.
  image: ""
  podLabels: {}

# The account of the nodes, to which a cloud can attach a role for the object store.
serviceAccount:
  create: true
  # The default is the name of the StatefulSet, or "default" without create.
  name: ""
  # An example is {eks.amazonaws.com/role-arn: "arn:aws:iam::123456789012:role/backup"}.
  annotations: {}

sharding:
  # A list such as [0, 3] turns sharding on, and names the databases whose keys spread over the shards.
  # Neither can be undone. Every other database stays whole on one shard.
  hashedDatabases: []
  # Opens the port 7379, on which clients of Redis Cluster reach the leader of each slot directly.
  clusterPort: false
  # The label of a pod that holds its zone. The replicas of a shard are spread over the zones.
  zoneLabel: topology.kubernetes.io/zone

# The server's defaults for memory and threads follow these limits.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# Kubernetes does not allow changing these values in an existing release.
persistence:
  size: 10Gi
  # The default is the cluster's default class.
  storageClass: ""

# Each value names an existing Secret. If it is empty, the chart generates one, and keeps it across
# upgrades and after an uninstall. Tools that only render the chart, such as Argo CD, need existing ones.
secrets:
  # The key "password" holds the password of the user "default".
  password: ""
  # The key "peer-secret" holds at least 16 bytes, with which the nodes authenticate each other.
  peer: ""

tls:
  # The name of a Secret with tls.crt, tls.key and ca.crt. It turns TLS on for clients and between nodes.
  secret: ""

archive:
  # An address such as s3://bucket/prefix or gs://bucket/prefix turns the continuous backup on.
  url: ""
  # The name of a Secret whose key "archive-key" holds the key file that encrypts the archive.
  keySecret: ""

# A new release starts from this archive. Remove these values when the cluster runs.
restore:
  url: ""
  # A time such as "2026-01-31T09:30:00Z", or a position that beach backup list shows. The default is
  # the latest state.
  at: ""
  # The number of a backup or a base, as for beach backup restore --id. With 0, the restore chooses it.
  id: 0
  # The timeline's ID, as beach backup list shows it. It is needed only if several timelines fit.
  timeline: ""
  # The number of pods that each restore a part of a sharded state. It is at most the number of shards.
  # More than one part needs the timeline or a position.
  parts: 1
  # The Secret with this archive's key. The default is archive.keySecret if the two addresses are equal.
  keySecret: ""

# The object store of archive.url and restore.url.
objectStore:
  # The name of a Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. The nodes follow
  # a change of these keys without a restart. Leave it empty if serviceAccount has a role.
  secret: ""
  region: ""
  # The address of a store other than Amazon S3.
  endpoint: ""
  # Asks the store to encrypt each object: AES256, aws:kms or aws:kms:dsse.
  serverSideEncryption: ""
  # The store's key for that, such as the ARN of a KMS key.
  kmsKey: ""

# Further options of beachd, such as {archive-keep: 30d, log-format: json}. Write sizes with a unit.
options:
  # A pod keeps serving for this long after SIGTERM, while Kubernetes removes it from the Service.
  drain-time: 5s

service:
  type: ClusterIP
  port: 6379
  annotations: {}

# "required" never puts two nodes on one machine. Use "preferred" for a test on fewer machines.
antiAffinity: required
nodeAffinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""

clusterDomain: cluster.local
terminationGracePeriodSeconds: 60
podAnnotations: {}
podLabels: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# These lists provide further files and variables, such as a users-file or AWS_CA_BUNDLE.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
