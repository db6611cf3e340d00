{{- if int .Values.recover.node }}
{{- $name := include "holdfast.name" . }}
{{- $backups := contains "/backups/" (join " " .Values.recover.args) }}
{{- /* Other recoveries must not wait for the Secret, which may be lost too. */}}
{{- $key := and .Values.backup.keySecret (regexMatch "(^| )--backup[ =]" (join " " .Values.recover.args)) }}
{{- $keyFlag := compact (list (and $key (include "holdfast.backupKeyFlag" .))) -}}
# A hook, so that no rollback repeats it. It retries while the stopping node locks its directory.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-recover
  labels: {{- include "holdfast.labels" (list . "-recover") | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
spec:
  ttlSecondsAfterFinished: 3600
  backoffLimit: 4
  template:
    {{- include "holdfast.pod" (list . "-recover") | nindent 4 }}
      restartPolicy: Never
      containers:
        - name: recover
          {{- include "holdfast.container" . | nindent 10 }}
          args: {{ concat (list "cluster" "recover") $keyFlag .Values.recover.args | toJson }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            {{- if $backups }}
            - {name: backups, mountPath: /backups, readOnly: true}
            {{- end }}
            {{- if $key }}
            {{- include "holdfast.backupKeyMount" . | nindent 12 }}
            {{- end }}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-{{ $name }}-{{ int .Values.recover.node }}}
        {{- if $backups }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ include "holdfast.backupClaim" . }}}
        {{- end }}
        {{- if $key }}
        {{- include "holdfast.backupKeyVolume" . | nindent 8 }}
        {{- end }}
{{- end }}
