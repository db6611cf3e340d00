# Three Holdfast nodes, for Kubernetes 1.28 or later. Set `image` before you apply this.

# The nodes find each other by these names, before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: holdfast}
  ports:
    - {name: grpc, port: 7400}
---
# Clients connect here.
apiVersion: v1
kind: Service
metadata:
  name: holdfast
spec:
  selector: {app.kubernetes.io/name: holdfast}
  ports:
    - {name: grpc, port: 7400}
    - {name: http, port: 7480}
    - {name: beanstalk, port: 11300}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: holdfast}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
spec:
  serviceName: holdfast-nodes
  # Changing this number does not change the members: see docs/operations.md.
  replicas: 3
  # A pod's number is its node id, and ids begin at 1.
  ordinals: {start: 1}
  # No node is ready without a quorum, so all must start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: holdfast}
  template:
    metadata:
      labels: {app.kubernetes.io/name: holdfast}
    spec:
      # Service links would add HOLDFAST_ variables that are not settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 20
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: holdfast}
      containers:
        - name: holdfast
          image: localhost/holdfast
          imagePullPolicy: IfNotPresent
          args:
            - serve
            - --node-id=$(NODE)
            - --advertise=holdfast-$(NODE).holdfast-nodes:7400
            - "--initial-cluster=\
              1=holdfast-1.holdfast-nodes:7400,\
              2=holdfast-2.holdfast-nodes:7400,\
              3=holdfast-3.holdfast-nodes:7400"
            - --log-format=json
          env:
            - name: NODE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
          ports:
            - {name: grpc, containerPort: 7400}
            - {name: http, containerPort: 7480}
            - {name: beanstalk, containerPort: 11300}
          # Ten minutes to replay the log, or to meet the other nodes for the first time.
          startupProbe:
            grpc: {port: 7400, service: alive}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            grpc: {port: 7400, service: alive}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            grpc: {port: 7400}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: 500m, memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
