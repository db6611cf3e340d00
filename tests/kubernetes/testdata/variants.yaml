# Values of the chart, by name. Each set must pass helm lint and the API server.
default: {}
open: {tls: {enabled: false}, auth: {enabled: false}, monitoring: {enabled: true}}
migrating: {tls: {mode: allow}, auth: {mode: optional}}
single: {replicaCount: 1, founders: 1, spread: {oneNodePerMachine: false}}
own-secrets:
  tls: {existingSecret: certs}
  auth: {existingSecret: tokens}
  backup: {existingClaim: archive}
  resize: {hook: always}
restore: {restore: {file: monday.hfb, onto: founders, args: [--generation=2]}}
recover: {recover: {node: 2, args: [--unsafe, --shard=3, --backup=/backups/monday.hfb]}}
everything:
  fullnameOverride: the-longest-name-that-the-chart-can-take
  image: {repository: registry.example.com/holdfast, tag: "1.10"}
  imagePullSecrets: [{name: registry}]
  replicaCount: 9
  founders: 5
  shardReplicas: 5
  settings: {shards: 64, max-hot-jobs: 1000000, beanstalk-tls-mode: off, http-hosts: "*.example.com"}
  storage: {className: fast}
  tls: {certManager: {issuerRef: {kind: ClusterIssuer, name: internal}, dnsNames: ["*.example.com"]}}
  auth: {tokens: {mailer: ["enqueue:mail.*", "work:mail.*"]}}
  service: {type: LoadBalancer, annotations: {example.com/internal: "true"}}
  networkPolicy: {clients: [{podSelector: {}}], monitors: []}
  spread: {zones: DoNotSchedule}
  monitoring: {enabled: true, labels: {release: prometheus}}
  nodeSelector: {pool: queues}
  tolerations: [{key: pool, operator: Exists}]
  podAnnotations: {example.com/note: "a: b"}
  jobPodAnnotations: {linkerd.io/inject: disabled}
  podLabels: {team: mail}
  serviceAccountName: default
  automountServiceAccountToken: true
  extraEnv: [{name: HOLDFAST_LOG_LEVEL, value: debug}]
  extraVolumes: [{name: rules, configMap: {name: rules}}]
  extraVolumeMounts: [{name: rules, mountPath: /etc/rules}]
