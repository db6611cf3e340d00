{{- define "holdfast.name" -}}
{{- $suffix := ternary "" "-holdfast" (contains "holdfast" .Release.Name) -}}
{{- .Values.fullnameOverride | default (print .Release.Name $suffix) -}}
{{- end }}

{{/* Selects the nodes. It is immutable, and must stay that of the released plain manifest. */}}
{{- define "holdfast.selector" -}}
app.kubernetes.io/name: {{ include "holdfast.name" . }}
{{- end }}

{{- define "holdfast.version" -}}
{{- $version := .Values.image.tag | default .Chart.AppVersion | splitList "@" | first -}}
{{ regexReplaceAll "[^A-Za-z0-9._-]" $version "_" | trunc 63 | trimAll "._-" }}
{{- end }}

{{/* Takes (list $ SUFFIX). They omit the chart's version, which would restart the nodes. */}}
{{- define "holdfast.podLabels" -}}
{{ include "holdfast.selector" (first .) }}{{ last . }}
app.kubernetes.io/instance: {{ quote (first .).Release.Name }}
app.kubernetes.io/part-of: holdfast
app.kubernetes.io/version: {{ include "holdfast.version" (first .) | quote }}
{{- end }}

{{/* Takes (list $ SUFFIX). */}}
{{- define "holdfast.labels" -}}
{{ include "holdfast.podLabels" . }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
helm.sh/chart: {{ (first .).Chart.Name }}-{{ (first .).Chart.Version | replace "+" "_" }}
{{- end }}

{{/* Takes (list $ NODE). */}}
{{- define "holdfast.address" -}}
{{- $name := include "holdfast.name" (first .) -}}
{{ $name }}-{{ last . }}.{{ $name }}-nodes:7400
{{- end }}

{{- define "holdfast.initialCluster" -}}
{{- range $index := until (int .Values.founders) -}}
{{ if $index }},{{ end }}{{ add1 $index }}={{ include "holdfast.address" (list $ (add1 $index)) }}
{{- end -}}
{{- end }}

{{/* A Job cannot change, so each revision gets a new one. With Argo CD, the revision is always 1. */}}
{{- define "holdfast.jobSuffix" -}}
{{ list .Values .Chart.Version .Release.Revision | toJson | sha256sum | trunc 8 }}
{{- end }}

{{- define "holdfast.tokenSecret" -}}
{{ .Values.auth.existingSecret | default (print (include "holdfast.name" .) "-tokens") }}
{{- end }}

{{- define "holdfast.caSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "holdfast.name" .) "-tls-1") }}
{{- end }}

{{- define "holdfast.caKey" -}}
{{ if .Values.tls.existingSecret }}ca.pem{{ else }}ca.crt{{ end }}
{{- end }}

{{- define "holdfast.backupClaim" -}}
{{ .Values.backup.existingClaim | default (print (include "holdfast.name" .) "-backups") }}
{{- end }}

{{/* Not empty while Jobs work on the nodes' volumes. */}}
{{- define "holdfast.offline" -}}
{{ if or .Values.restore.file (int .Values.recover.node) }}yes{{ end }}
{{- end }}

{{/* The number of pods before this upgrade. 0 if Helm cannot ask the API server. */}}
{{- define "holdfast.livePods" -}}
{{ lookup "apps/v1" "StatefulSet" .Release.Namespace (include "holdfast.name" .) | dig "spec" "replicas" 0 }}
{{- end }}

{{/* Not empty if the guards are on. With --reuse-values, guard.enabled may be missing. */}}
{{- define "holdfast.guarded" -}}
{{ if ne (toString (.Values.guard).enabled) "false" }}yes{{ end }}
{{- end }}

{{/* Not empty if hooks must ask the API server, because lookup cannot, as under Argo CD. */}}
{{- define "holdfast.hooksLookUp" -}}
{{- if include "holdfast.guarded" . -}}
{{ if not (lookup "batch/v1" "Job" .Release.Namespace "") }}yes{{ end }}
{{- end -}}
{{- end }}
