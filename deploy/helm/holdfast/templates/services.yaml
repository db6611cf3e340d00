# The nodes find each other by these names, before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "holdfast.name" . }}-nodes
  labels:
    {{ include "holdfast.selector" . }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{ include "holdfast.selector" . }}
  ports:
    - {name: grpc, port: 7400}
    - {name: http, port: 7480}
---
# Clients connect here.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "holdfast.name" . }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if ne .Values.service.type "ClusterIP" }}
  type: {{ .Values.service.type }}
  {{- end }}
  selector:
    {{ include "holdfast.selector" . }}
  ports:
    - {name: grpc, port: 7400}
    - {name: http, port: 7480}
    - {name: beanstalk, port: 11300}
    {{- if (.Values.sqs).enabled }}
    - {name: sqs, port: 9324}
    {{- end }}
