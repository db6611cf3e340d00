# docs/kubernetes.md is the manual.

image:
  repository: localhost/holdfast
  tag: ""
  # Such as sha256:9f86d0... It takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
# The name of the Service, and the prefix of all other names. It cannot change later.
fullnameOverride: ""
clusterDomain: cluster.local

# The number of pods. Changing it grows or drains the cluster. Never use kubectl scale.
replicaCount: 3
# How many of the first pods create the cluster. It need not follow replicaCount.
founders: 3
# How many nodes keep each shard: 3, 5 or all.
shardReplicas: 3
# Further flags of holdfast serve, such as {shards: 64, max-body-bytes: 4MiB}.
settings: {}
# A pod is ready no sooner than this, so that its old address has left the DNS caches before the
# next pod stops.
readyDelaySeconds: 30

guard:
  # A pod stops only when no quorum needs it, and a hook checks each upgrade first.
  enabled: true
  # After this long, a deleted pod stops even if a quorum needs it.
  maxWaitSeconds: 2592000

# An upgrade alone cannot change these. docs/kubernetes.md shows how to grow the volumes.
storage:
  size: 20Gi
  className: ""

# A node sizes its caches and buffers by its memory limit.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}
jobResources:
  requests: {cpu: 100m, memory: 128Mi}
  limits: {memory: 1Gi}

tls:
  enabled: true
  # allow and prefer are the steps for turning on TLS in a running cluster.
  mode: require
  # A Secret with ca.pem, and node-N.pem and node-N.key for each pod. Empty: use cert-manager.
  existingSecret: ""
  certManager:
    # Such as {kind: ClusterIssuer, name: internal}. Empty: the chart creates a CA.
    issuerRef: {}
    duration: 2160h
    # Further names at which clients reach the cluster.
    dnsNames: []
    # The largest replicaCount. Changing it restarts the pods.
    maxNodes: 16

# To accept an identity provider's JWTs too, add jwt-issuer and jwt-audience to `settings`. The nodes
# find the keys through OpenID discovery. For Cognito, also add jwt-audience-claim: client_id.
auth:
  enabled: true
  # optional protects nothing. It is the step for handing out tokens in a running cluster.
  mode: required
  # A Secret with admin.token, monitor.token and backup.token. Empty: the chart creates one.
  existingSecret: ""
  # Further tokens to create, such as {mailer: ["enqueue:mail.*", "work:mail.*"]}.
  tokens: {}

# For long delays or Terraform, add sqs-max-delay or sqs-unenforced-attributes to `settings`.
sqs:
  # Serves the API of Amazon SQS on port 9324.
  enabled: false
  # A Secret with sqs.key, the output of openssl rand -hex 32. Access keys need it.
  keySecret: ""

# For a proxy, add push-proxy and push-no-proxy to `settings`.
push:
  # A Secret with the key credentials, which holds the proxy's USER:PASSWORD.
  proxySecret: ""
  # A Secret with tls.crt and tls.key, for receivers that ask for a client certificate.
  certSecret: ""

service:
  type: ClusterIP
  annotations: {}
  # For a dual-stack cluster, such as PreferDualStack and [IPv6, IPv4]. Empty: its first family.
  ipFamilyPolicy: ""
  ipFamilies: []

networkPolicy:
  enabled: true
  # Peers that may use all ports, besides this namespace's pods with the label NAME-client: "true".
  clients: []
  # Peers that may use the HTTP port.
  monitors:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}

spread:
  # false lets pods share a machine, which suits only a trial.
  oneNodePerMachine: true
  # DoNotSchedule enforces an even spread, and needs a zone label on the machines.
  zones: ScheduleAnyway
  # The pod's label that holds its zone. Kubernetes sets this one from version 1.35 on.
  zoneLabel: topology.kubernetes.io/zone

resize:
  # false: the chart leaves the members and their number of replicas to you.
  enabled: true
  # When an upgrade first drains the surplus nodes. auto: if there are more pods than replicaCount.
  # With guard.enabled=false, tools that only render the chart need always in order to shrink.
  hook: auto
  timeoutSeconds: 21600

monitoring:
  # true, false, or auto: if the Prometheus Operator is installed.
  enabled: auto
  # The alerts cover all releases, so one set is enough for a Prometheus.
  alerts: true
  interval: 15s
  # The labels by which your Prometheus selects ServiceMonitors and rules.
  labels: {}

backup:
  enabled: true
  schedule: "17 * * * *"
  keep: 24
  # A Secret with backup.key, the output of holdfast backup key. Backups are then encrypted, and
  # restores and recoveries use it too. Create it yourself, and keep a copy outside the cluster.
  keySecret: ""
  timeoutSeconds: 21600
  # Empty: the chart creates a claim, which outlives the release.
  existingClaim: ""
  # It must hold keep + 1 full backups.
  size: 100Gi
  className: ""
  accessMode: ReadWriteOnce

restore:
  # A file on the backup volume. While it is set, Jobs restore it and no node runs.
  file: ""
  # first: onto node 1, from which the others copy. founders: each founder takes its share, which
  # needs a backup volume that several machines can mount.
  onto: first
  # Further flags of holdfast backup restore, such as --resume-pushing. With backup.keySecret, a
  # backup that is not encrypted needs --allow-plain.
  args: []
  # Allows a new, empty cluster although the backups of an earlier one exist.
  startEmpty: false

recover:
  # While this is not 0, no node runs, and a Job runs holdfast cluster recover on this one's volume.
  node: 0
  args: [--dry-run]

# For all pods, including those of Jobs.
podSecurityContext:
  runAsNonRoot: true
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
nodeSelector: {}
# It adds to spread. Jobs use only nodeAffinity, except those of a restore.
affinity: {}
tolerations: []
priorityClassName: ""
podLabels: {}

# For Jobs only. Turn off a mesh's sidecar here if it would keep them running.
jobPodAnnotations: {}

# For the nodes only.
podAnnotations: {}
serviceAccountName: ""
automountServiceAccountToken: false
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
