# The values of deploy/container/kubernetes.yaml. People apply it over its earlier versions, so it
# must not lock out their clients, limit their memory or move their shards.
tls: {enabled: false}
auth: {enabled: false}
networkPolicy: {enabled: false}
backup: {enabled: false}
resize: {enabled: false}
shardReplicas: all
resources: {limits: null}
