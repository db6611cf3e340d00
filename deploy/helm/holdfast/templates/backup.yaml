{{- define "holdfast.backupJob" -}}
activeDeadlineSeconds: {{ int .Values.backup.timeoutSeconds }}
template:
  {{- include "holdfast.pod" (list . "-backup") | nindent 2 }}
    restartPolicy: Never
    containers:
      - name: backup
        {{- include "holdfast.container" . | nindent 8 }}
        args: [backup, create, /backups, --keep={{ int .Values.backup.keep }}, --timeout=2m
          {{- if .Values.backup.keySecret }}, {{ include "holdfast.backupKeyFlag" . }}{{ end }}]
        resources: {{- toYaml .Values.jobResources | nindent 10 }}
        env: {{- include "holdfast.clientEnv" (list . "backup") | nindent 10 }}
        volumeMounts:
          - {name: backups, mountPath: /backups}
          {{- if .Values.backup.keySecret }}
          {{- include "holdfast.backupKeyMount" . | nindent 10 }}
          {{- end }}
          {{- include "holdfast.credentialMounts" . | trim | nindent 10 }}
    volumes:
      - name: backups
        persistentVolumeClaim: {claimName: {{ include "holdfast.backupClaim" . }}}
      {{- if .Values.backup.keySecret }}
      {{- include "holdfast.backupKeyVolume" . | nindent 6 }}
      {{- end }}
      {{- include "holdfast.clientVolumes" (list . "backup") | trim | nindent 6 }}
{{- end }}

{{- if .Values.backup.enabled }}
{{- $claim := include "holdfast.backupClaim" . }}
{{- $offline := include "holdfast.offline" . }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "holdfast.name" . }}-backup
  labels: {{- include "holdfast.labels" (list . "-backup") | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  suspend: {{ not (empty $offline) }}
  jobTemplate:
    spec: {{- include "holdfast.backupJob" . | nindent 6 }}
{{- if not .Values.backup.existingClaim }}
---
# Its name label is not the nodes', so that deleting their volumes by label spares the backups.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $claim }}
  labels: {{- include "holdfast.labels" (list . "-backup") | nindent 4 }}
  annotations: {{- include "holdfast.neverDelete" . | nindent 4 }}
spec: {{- include "holdfast.claimSpec" .Values.backup | nindent 2 }}
{{- $phase := lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim | dig "status" "phase" "" }}
{{- if and (ne $phase "Bound") (not $offline) }}
---
# The first backup. Most claims are bound only when a pod uses them, and --wait waits for that.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "holdfast.name" . }}-backup-{{ include "holdfast.jobSuffix" . }}
  labels: {{- include "holdfast.labels" (list . "-backup") | nindent 4 }}
spec: {{- include "holdfast.backupJob" . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
