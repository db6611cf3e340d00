# Values of the chart, by name. Each set must pass helm lint and the API server.
default: {}
open: {tls: {enabled: false}, auth: {enabled: false}, monitoring: {enabled: true}}
migrating: {tls: {mode: allow}, auth: {mode: optional}}
unguarded: {guard: {enabled: false}}
single: {replicaCount: 1, founders: 1, shardReplicas: all, spread: {oneNodePerMachine: false}}
own-secrets:
  tls: {existingSecret: certs}
  auth: {existingSecret: tokens}
  backup: {existingClaim: archive, keySecret: keys}
  resize: {hook: always}
restore:
  restore: {file: monday.hfb, onto: founders, args: [--generation=2]}
  backup: {keySecret: keys}
recover:
  recover: {node: 2, args: [--unsafe, --shard=3, --backup=/backups/monday.hfb]}
  backup: {keySecret: keys}
everything:
  fullnameOverride: the-longest-name-that-the-chart-can-take
  image:
    repository: registry.example.com/holdfast
    tag: "1.10"
    digest: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
  imagePullSecrets: [{name: registry}]
  replicaCount: 9
  founders: 5
  shardReplicas: 5
  settings: {shards: 64, max-hot-jobs: 1000000, beanstalk-tls-mode: off, http-hosts: "*.example.com"}
  storage: {className: fast}
  tls: {certManager: {issuerRef: {kind: ClusterIssuer, name: internal}, dnsNames: ["*.example.com"]}}
  auth: {tokens: {mailer: ["enqueue:mail.*", "work:mail.*"]}}
  service: {type: LoadBalancer, annotations: {example.com/internal: "true"}, ipFamilyPolicy: PreferDualStack}
  networkPolicy: {clients: [{podSelector: {}}], monitors: []}
  spread: {zones: DoNotSchedule}
  monitoring: {enabled: true, labels: {release: prometheus}}
  nodeSelector: {pool: queues}
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: database}}}
  tolerations: [{key: pool, operator: Exists}]
  podAnnotations: {example.com/note: "a: b"}
  jobPodAnnotations: {linkerd.io/inject: disabled}
  podLabels: {team: mail, app.kubernetes.io/part-of: shop}
  serviceAccountName: default
  automountServiceAccountToken: true
  extraEnv: [{name: HOLDFAST_LOG_LEVEL, value: debug}]
  extraVolumes: [{name: rules, configMap: {name: rules}}]
  extraVolumeMounts: [{name: rules, mountPath: /etc/rules}]
