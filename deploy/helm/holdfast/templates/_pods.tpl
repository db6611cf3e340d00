{{/* The start of every pod template. Takes (list $ SUFFIX), or (list $ ACCOUNT SUFFIX) for a hook
that calls the API server. Only the nodes' suffix is empty. */}}
{{- define "holdfast.pod" -}}
{{- $values := (first .).Values -}}
{{- $labels := include "holdfast.podLabels" . | fromYaml -}}
metadata:
  labels: {{- mergeOverwrite $labels ($values.podLabels | default dict) | toYaml | nindent 4 }}
  {{- with ternary $values.podAnnotations $values.jobPodAnnotations (empty (last .)) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  # Service links would add HOLDFAST_ variables that are not settings.
  enableServiceLinks: false
  {{- if eq (len .) 3 }}
  serviceAccountName: {{ index . 1 }}
  automountServiceAccountToken: true
  {{- else }}
  automountServiceAccountToken: {{ and (not (last .)) $values.automountServiceAccountToken }}
  {{- end }}
  securityContext: {{- toYaml $values.podSecurityContext | nindent 4 }}
  {{- if and (last .) (ne (last .) "-restore") ($values.affinity).nodeAffinity }}
  affinity: {{- pick $values.affinity "nodeAffinity" | toYaml | nindent 4 }}
  {{- end }}
  {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
  {{- if get $values $key }}
  {{- pick $values $key | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
{{- end }}

{{/* Spreads the pods with one suffix. Takes (list $ SUFFIX). */}}
{{- define "holdfast.spread" -}}
{{- $selector := print (include "holdfast.selector" (first .)) (last .) -}}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: {{ (first .).Values.spread.zones }}
    labelSelector:
      matchLabels:
        {{ $selector }}
{{- $affinity := (first .).Values.affinity | default dict | deepCopy }}
{{- if (first .).Values.spread.oneNodePerMachine }}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $rules := $affinity.podAntiAffinity | default dict }}
{{- $rule := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (fromYaml $selector)) }}
{{- $_ := set $rules $required (append (get $rules $required | default list) $rule) }}
{{- $_ = set $affinity "podAntiAffinity" $rules }}
{{- end }}
{{- with $affinity }}
affinity: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "holdfast.container" -}}
image: {{ .Values.image.repository }}{{ with .Values.image.tag }}:{{ . }}{{ end }}
  {{- with .Values.image.digest }}@{{ . }}{{ end }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* For the command line. It calls the founders, which no resize removes. Takes (list $ TOKEN). */}}
{{- define "holdfast.clientEnv" -}}
{{- $root := first . -}}
- name: HOLDFAST_ENDPOINT
  value: {{ regexReplaceAll "[0-9]+=" (include "holdfast.initialCluster" $root) "" }}
{{- include "holdfast.credentialEnv" . }}
{{- end }}

{{/* Takes (list $ TOKEN). */}}
{{- define "holdfast.credentialEnv" -}}
{{- $root := first . -}}
{{- if $root.Values.tls.enabled }}
- {name: HOLDFAST_CA, value: /etc/holdfast/tls/ca.pem}
- {name: HOLDFAST_SERVER_NAME, value: {{ include "holdfast.name" $root }}}
{{- end }}
{{- if $root.Values.auth.enabled }}
- {name: HOLDFAST_TOKEN_FILE, value: /etc/holdfast/tokens/{{ last . }}.token}
{{- end }}
{{- end }}

{{- define "holdfast.credentialMounts" -}}
{{- if .Values.tls.enabled }}
- {name: tls, mountPath: /etc/holdfast/tls, readOnly: true}
{{- end }}
{{- if .Values.auth.enabled }}
- {name: tokens, mountPath: /etc/holdfast/tokens, readOnly: true}
{{- end }}
{{- end }}

{{/* A Job gets the CA's certificate and one token, but no node's key. Takes (list $ TOKEN), or
(list $ "optional" TOKEN) for a hook that may run before the Secrets exist. */}}
{{- define "holdfast.clientVolumes" -}}
{{- $root := first . -}}
{{- $optional := eq (index . 1) "optional" -}}
{{- if $root.Values.tls.enabled }}
- name: tls
  projected:
    defaultMode: 0440
    sources:
      - secret:
          name: {{ include "holdfast.caSecret" $root }}
          items: [{key: {{ include "holdfast.caKey" $root }}, path: ca.pem}]
          optional: {{ $optional }}
{{- end }}
{{- if $root.Values.auth.enabled }}
- name: tokens
  projected:
    defaultMode: 0440
    sources:
      - secret:
          name: {{ include "holdfast.tokenSecret" $root }}
          items: [{key: {{ last . }}.token, path: {{ last . }}.token}]
          optional: {{ $optional }}
{{- end }}
{{- end }}

{{/* Not a variable: an older image would ignore that, and write plain backups. */}}
{{- define "holdfast.backupKeyFlag" -}}
--backup-key-file=/etc/holdfast/backup/backup.key
{{- end }}

{{- define "holdfast.backupKeyMount" -}}
- {name: backup-key, mountPath: /etc/holdfast/backup, readOnly: true}
{{- end }}

{{- define "holdfast.backupKeyVolume" -}}
- name: backup-key
  projected:
    defaultMode: 0440
    sources:
      - secret:
          name: {{ quote .Values.backup.keySecret }}
          items: [{key: backup.key, path: backup.key}]
{{- end }}

{{/* Takes .Values.storage or .Values.backup. */}}
{{- define "holdfast.claimSpec" -}}
accessModes: [{{ .accessMode | default "ReadWriteOnce" }}]
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .size }}}
{{- end }}

{{- define "holdfast.neverDelete" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
{{- end }}
