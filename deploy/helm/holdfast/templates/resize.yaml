{{- define "holdfast.adminContainer" -}}
{{ include "holdfast.container" . }}
resources: {{- toYaml .Values.jobResources | nindent 2 }}
env: {{- include "holdfast.clientEnv" (list . "admin") | nindent 2 }}
volumeMounts: {{- include "holdfast.credentialMounts" . | trim | nindent 2 }}
{{- end }}

{{- define "holdfast.resizeContainer" -}}
- name: resize
  args:
    - cluster
    - resize
    - {{ int .Values.replicaCount | quote }}
    - "--address={{ include "holdfast.address" (list . "{}") }}"
    - --undo-drains
    - --timeout=2m
  {{- include "holdfast.adminContainer" . | nindent 2 }}
{{- end }}

{{- if and .Values.resize.enabled (not (include "holdfast.offline" .)) }}
{{- $shrinks := gt (int (include "holdfast.livePods" .)) (int .Values.replicaCount) }}
# Admits new pods. It is not a hook: before an install there is no cluster, and with --wait, later
# hooks run only when those pods are ready.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "holdfast.name" . }}-members-{{ include "holdfast.jobSuffix" . }}
spec:
  backoffLimit: 20
  activeDeadlineSeconds: {{ int .Values.resize.timeoutSeconds }}
  template:
    {{- include "holdfast.pod" (list . "-resize") | nindent 4 }}
      restartPolicy: Never
      initContainers: {{- include "holdfast.resizeContainer" . | nindent 8 }}
      containers:
        - name: replicas
          args: [cluster, set, --replicas={{ .Values.shardReplicas }}, --timeout=2m]
          {{- include "holdfast.adminContainer" . | nindent 10 }}
      volumes: {{- include "holdfast.clientVolumes" (list . "admin") | trim | nindent 8 }}
---
# Drains nodes while their pods still run. Other upgrades skip it, so that they can repair a cluster
# that is down. A rollback renders nothing again, so it cannot tell whether it shrinks.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "holdfast.name" . }}-resize
  annotations:
    helm.sh/hook: pre-rollback{{ if or $shrinks (eq .Values.resize.hook "always") }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # A retry could shrink the cluster long after Helm has reported the failure.
  backoffLimit: 0
  activeDeadlineSeconds: {{ int .Values.resize.timeoutSeconds }}
  template:
    {{- include "holdfast.pod" (list . "-resize") | nindent 4 }}
      restartPolicy: Never
      containers: {{- include "holdfast.resizeContainer" . | nindent 8 }}
      volumes: {{- include "holdfast.clientVolumes" (list . "admin") | trim | nindent 8 }}
{{- end }}
