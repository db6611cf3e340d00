{{/* It ends with env, so that a caller can append variables. */}}
{{- define "holdfast.adminContainer" -}}
{{ include "holdfast.container" . }}
resources: {{- toYaml .Values.jobResources | nindent 2 }}
volumeMounts: {{- include "holdfast.credentialMounts" . | trim | nindent 2 }}
env: {{- include "holdfast.clientEnv" (list . "admin") | nindent 2 }}
{{- end }}

{{/* Takes (list $ WORDS), where the words precede the command. */}}
{{- define "holdfast.resizeContainer" -}}
{{- $words := last . -}}
{{- with first . -}}
- name: resize
  args:
    {{- range $words }}
    - {{ quote . }}
    {{- end }}
    - cluster
    - resize
    - {{ int .Values.replicaCount | quote }}
    - "--address={{ include "holdfast.address" (list . "{}") }}"
    - --undo-drains
    - --timeout=2m
  {{- include "holdfast.adminContainer" . | nindent 2 }}
{{- end }}
{{- end }}

{{/* A lower replicaCount confirms the removals. Older images lack --yes, but ignore this. */}}
{{- define "holdfast.confirmedShrink" -}}
- {name: HOLDFAST_ACCEPT, value: resize_removes_region}
{{- end }}

{{- if and .Values.resize.enabled (not (include "holdfast.offline" .)) }}
{{- $shrinks := gt (int (include "holdfast.livePods" .)) (int .Values.replicaCount) }}
{{- $name := include "holdfast.name" . }}
{{- $looksUp := include "holdfast.hooksLookUp" . }}
# Admits new pods. It is not a hook: before an install there is no cluster, and with --wait, later
# hooks run only when those pods are ready.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-members-{{ include "holdfast.jobSuffix" . }}
  labels: {{- include "holdfast.labels" (list . "-resize") | nindent 4 }}
spec:
  backoffLimit: 20
  activeDeadlineSeconds: {{ int .Values.resize.timeoutSeconds }}
  template:
    {{- include "holdfast.pod" (list . "-resize") | nindent 4 }}
      restartPolicy: Never
      initContainers: {{- include "holdfast.resizeContainer" (list . list) | nindent 8 }}
            # An upgrade during a switch-over must not remove the other region.
            - {name: HOLDFAST_WARNINGS, value: error}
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
  name: {{ $name }}-resize
  labels: {{- include "holdfast.labels" (list . "-resize") | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback{{ if or $shrinks $looksUp (eq .Values.resize.hook "always") }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # A retry could shrink the cluster long after Helm has reported the failure.
  backoffLimit: 0
  activeDeadlineSeconds: {{ int .Values.resize.timeoutSeconds }}
  template:
    {{- if $looksUp }}
    {{- $condition := list "kubernetes" "if-shrinking" $name (printf "--pods=%d" (int .Values.replicaCount)) "--" }}
    {{- include "holdfast.pod" (list . (print $name "-check") "-resize") | nindent 4 }}
      containers: {{- include "holdfast.resizeContainer" (list . $condition) | nindent 8 }}
            {{- include "holdfast.confirmedShrink" . | nindent 12 }}
      volumes: {{- include "holdfast.clientVolumes" (list . "optional" "admin") | trim | nindent 8 }}
    {{- else }}
    {{- include "holdfast.pod" (list . "-resize") | nindent 4 }}
      containers: {{- include "holdfast.resizeContainer" (list . list) | nindent 8 }}
            {{- if $shrinks }}
            {{- include "holdfast.confirmedShrink" . | nindent 12 }}
            {{- else }}
            # A rollback during a switch-over must not remove the other region either.
            - {name: HOLDFAST_WARNINGS, value: error}
            {{- end }}
      volumes: {{- include "holdfast.clientVolumes" (list . "admin") | trim | nindent 8 }}
    {{- end }}
      restartPolicy: Never
{{- end }}
