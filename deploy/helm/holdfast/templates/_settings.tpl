{{/* The flags of holdfast serve. */}}
{{- define "holdfast.serveFlags" -}}
- --node-id=$(NODE)
- --advertise={{ include "holdfast.address" (list . "$(NODE)") }}
- --initial-cluster={{ include "holdfast.initialCluster" . }}
- --rejoin
- --log-format=json
{{- if ne (toString .Values.shardReplicas) "all" }}
- --replicas={{ .Values.shardReplicas }}
{{- end }}
{{- /* Only an explicit flag opens a secured cluster. It must not override the user's own settings. */}}
{{- $own := keys (.Values.settings | default dict) }}
{{- range .Values.extraEnv }}
{{- if hasPrefix "HOLDFAST_" .name }}{{ $own = append $own (lower .name) }}{{ end }}
{{- end }}
{{- if .Values.tls.enabled }}
- --tls-dir=/etc/holdfast/tls
- --tls-mode={{ .Values.tls.mode }}
{{- else if not (regexMatch "tls|config" (join " " $own)) }}
- --tls-mode=off
{{- end }}
{{- if .Values.auth.enabled }}
- --auth={{ .Values.auth.mode }}
- --tokens-dir=/etc/holdfast/tokens
{{- else if not (regexMatch "holdfast_auth|config" (join " " $own)) }}
- --auth=optional
{{- end }}
{{- if (.Values.sqs).enabled }}
- "--listen-sqs=[::]:9324"
{{- end }}
{{- if (.Values.sqs).keySecret }}
- --sqs-key-file=/etc/holdfast/sqs/sqs.key
{{- end }}
{{- if (.Values.push).proxySecret }}
- --push-proxy-credentials-file=/etc/holdfast/push-proxy/credentials
{{- end }}
{{- if (.Values.push).certSecret }}
- --push-cert=/etc/holdfast/push-cert/tls.crt
- --push-key=/etc/holdfast/push-cert/tls.key
{{- end }}
{{- range $key, $value := .Values.settings }}
{{- /* Without toJson, a million would become 1e+06. YAML reads off as false. */}}
{{- $text := ternary $value (toJson $value) (kindIs "string" $value) }}
{{- if and (hasSuffix "-mode" $key) (eq $text "false") }}{{ $text = "off" }}{{ end }}
- {{ printf "--%s=%s" $key $text | quote }}
{{- end }}
{{- end }}

{{/* Changes whenever the settings need another check. */}}
{{- define "holdfast.settingsHash" -}}
{{ list (include "holdfast.serveFlags" .) (include "holdfast.guarded" .) .Values.image .Values.extraEnv | toJson | sha256sum | trunc 16 }}
{{- end }}
