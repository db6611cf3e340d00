{{- if .Values.restore.file }}
{{- $name := include "holdfast.name" . }}
{{- $founders := eq .Values.restore.onto "founders" }}
{{- range until (ternary (int .Values.founders) 1 $founders) }}
{{- $node := add1 . }}
---
# The StatefulSet finds this claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-{{ $node }}
  labels: {{- include "holdfast.labels" (list $ "") | nindent 4 }}
  annotations: {{- include "holdfast.neverDelete" $ | nindent 4 }}
spec: {{- include "holdfast.claimSpec" $.Values.storage | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore-{{ $node }}-{{ include "holdfast.jobSuffix" $ }}
  labels: {{- include "holdfast.labels" (list $ "-restore") | nindent 4 }}
spec:
  backoffLimit: 0
  template:
    {{- include "holdfast.pod" (list $ "-restore") | nindent 4 }}
      # A volume stays where its first pod ran.
      {{- include "holdfast.spread" (list $ "-restore") | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: restore
          {{- include "holdfast.container" $ | nindent 10 }}
          args:
            - backup
            - restore
            - {{ print "/backups/" (trimPrefix "/backups/" $.Values.restore.file) | quote }}
            - --data-dir=/var/lib/holdfast/data
            - --node-id={{ $node }}
            {{- if $founders }}
            - --initial-cluster={{ include "holdfast.initialCluster" $ }}
            - --replicas={{ $.Values.shardReplicas }}
            {{- end }}
            {{- if $.Values.backup.keySecret }}
            - {{ include "holdfast.backupKeyFlag" $ }}
            {{- end }}
            {{- range $.Values.restore.args }}
            - {{ quote . }}
            {{- end }}
          resources: {{- toYaml $.Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: backups, mountPath: /backups, readOnly: true}
            {{- if $.Values.backup.keySecret }}
            {{- include "holdfast.backupKeyMount" $ | nindent 12 }}
            {{- end }}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-{{ $name }}-{{ $node }}}
        - name: backups
          persistentVolumeClaim: {claimName: {{ include "holdfast.backupClaim" $ }}}
        {{- if $.Values.backup.keySecret }}
        {{- include "holdfast.backupKeyVolume" $ | nindent 8 }}
        {{- end }}
{{- end }}
{{- end }}
