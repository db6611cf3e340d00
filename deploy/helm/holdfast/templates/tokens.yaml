{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $name := include "holdfast.tokenSecret" . }}
{{- $digests := list }}
{{- $old := lookup "v1" "Secret" .Release.Namespace $name -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.labels" (list . "-tokens") | nindent 4 }}
  # Clients keep their tokens through a restore, which installs the chart again.
  annotations: {{- include "holdfast.neverDelete" . | nindent 4 }}
data:
  {{- range concat (list "admin" "monitor" "backup") (keys .Values.auth.tokens | sortAlpha) }}
  {{- $secret := dig "data" (print . ".token") (randAlphaNum 48 | b64enc) $old }}
  {{- $digests = append $digests (print . "=" (b64dec $secret | trim | sha256sum)) }}
  {{ . }}.token: {{ quote $secret }}
  {{- end }}
  {{- range $token, $permissions := .Values.auth.tokens }}
  {{ $token }}.allow: {{ join "," $permissions | b64enc | quote }}
  {{- end }}
{{- if include "holdfast.guarded" . }}
---
# A rollback to this revision restores the Secret above. This hook fails if that revives a token.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "holdfast.name" . }}-no-revoked-tokens
  labels: {{- include "holdfast.labels" (list . "-guard") | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 3600
  template:
    {{- include "holdfast.pod" (list . "-guard") | nindent 4 }}
      restartPolicy: Never
      containers:
        - name: tokens
          {{- include "holdfast.container" . | nindent 10 }}
          args: {{ concat (list "kubernetes" "check-tokens" "--" "/etc/holdfast/tokens") $digests | toJson }}
          resources: {{- toYaml .Values.jobResources | nindent 12 }}
          volumeMounts: [{name: tokens, mountPath: /etc/holdfast/tokens, readOnly: true}]
      volumes:
        - name: tokens
          projected:
            defaultMode: 0440
            sources: [{secret: {name: {{ $name }}, optional: true}}]
{{- end }}
{{- end }}
