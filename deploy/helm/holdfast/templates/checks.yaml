{{/* Refuses values that the schema cannot judge, before Helm changes anything. Each check of
live objects has a twin in cli/kubernetes/release_check.cc, for tools that have no lookup. */}}
{{- $pods := int .Values.replicaCount }}
{{- $live := int (include "holdfast.livePods" .) }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" (include "holdfast.name" .)) }}
  {{- fail "the name must begin with a letter, and have at most 40 letters, digits and hyphens: set fullnameOverride" }}
{{- end }}
{{- if lt $pods (int .Values.founders) }}
  {{- fail "replicaCount is less than founders: for a single node, set both to 1, and shardReplicas to all" }}
{{- end }}
{{- if and .Values.auth.enabled (not .Values.tls.enabled) }}
  {{- fail "tokens need TLS: set tls.enabled=true or auth.enabled=false" }}
{{- end }}
{{- if and .Values.auth.enabled (eq .Values.auth.mode "required") (ne .Values.tls.mode "require") }}
  {{- fail "set auth.mode=optional until tls.mode is require" }}
{{- end }}
{{- if and .Values.auth.existingSecret .Values.auth.tokens }}
  {{- fail "auth.tokens has no effect with auth.existingSecret: add the tokens to that Secret" }}
{{- end }}
{{- if hasKey .Values.podLabels "app.kubernetes.io/name" }}
  {{- fail "podLabels cannot set app.kubernetes.io/name, which selects the pods" }}
{{- end }}
{{- range list "node-id" "advertise" "initial-cluster" "join" "rejoin" "existing" "sync" "replicas" "data-dir" "listen" "listen-http" "auth" "tokens-dir" "tls-dir" "tls-mode" "tls-client-auth" "http-tls-mode" }}
  {{- if hasKey $.Values.settings . }}
    {{- fail (printf "settings.%s cannot be set, because the chart depends on it: see values.yaml" .) }}
  {{- end }}
{{- end }}
{{- if contains "@" (get (.Values.settings | default dict) "push-proxy" | toString) }}
  {{- fail "settings.push-proxy would show its password to all who can read pods: use push.proxySecret" }}
{{- end }}
{{- if contains "hfbk1:" (.Values.backup.keySecret | default "") }}
  {{- fail "backup.keySecret is the name of a Secret, not the key: put the key into a Secret as backup.key" }}
{{- end }}
{{- if and .Values.restore.file (int .Values.recover.node) }}
  {{- fail "set either restore.file or recover.node" }}
{{- end }}
{{- if and .Values.restore.file $live }}
  {{- fail "restore.file would stop the running cluster: uninstall it and delete its data volumes first" }}
{{- end }}
{{- if and .Values.tls.enabled .Values.tls.existingSecret }}
  {{- with (lookup "v1" "Secret" .Release.Namespace .Values.tls.existingSecret).data }}
    {{- $files := . }}
    {{- if hasKey $files "ca.key" }}
      {{- fail "tls.existingSecret holds ca.key, which can sign new members: leave it out" }}
    {{- end }}
    {{- range until $pods }}
      {{- range list "ca.pem" (printf "node-%d.pem" (add1 .)) (printf "node-%d.key" (add1 .)) }}
        {{- if not (hasKey $files .) }}
          {{- fail (printf "tls.existingSecret lacks %s: add it first" .) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- else if and .Values.tls.enabled (gt $pods (int .Values.tls.certManager.maxNodes)) }}
  {{- fail "replicaCount is more than tls.certManager.maxNodes: raise that first" }}
{{- end }}
{{- if and (gt (int .Values.recover.node) (int .Values.founders)) (has "--unsafe" .Values.recover.args) (not (contains "--shard" (join " " .Values.recover.args))) }}
  {{- fail "recover.node is not a founder, so the founders could create a second cluster: raise founders" }}
{{- end }}
{{- $name := include "holdfast.name" . }}
{{- if and $live (include "holdfast.guarded" .) (not (include "holdfast.offline" .)) }}
  {{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $podsWait := first $set.spec.template.spec.containers | dig "lifecycle" "preStop" "exec" "" }}
  {{- $ready := dig "status" "readyReplicas" 0 $set | int }}
  {{- if and (not $podsWait) $ready (lt $ready $live) }}
    {{- fail "a pod is not ready, and the running pods would stop even if the quorum needs them: bring it back first, or set guard.enabled=false" }}
  {{- end }}
{{- end }}
{{- $draining := lookup "batch/v1" "Job" .Release.Namespace (print $name "-resize") | dig "status" "active" 0 }}
{{- if and $draining (ge $pods $live) }}
  {{- fail (printf "the Job %s-resize is still removing nodes: repeat that upgrade, or delete the Job" $name) }}
{{- end }}
{{- if not (or $live (include "holdfast.offline" .) .Values.restore.startEmpty) }}
  {{- $backups := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print $name "-backups") }}
  {{- $data := lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" | dig "items" list | toJson }}
  {{- if and $backups (not (regexMatch (printf "\"data-%s-[0-9]+\"" $name) $data)) }}
    {{- fail "there are backups but no data volumes: set restore.file, or restore.startEmpty=true" }}
  {{- end }}
  {{- $restores := list }}
  {{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
    {{- if hasPrefix (print $name "-restore-") .metadata.name }}
      {{- $restores = append $restores (dig "status" "succeeded" 0 .) }}
    {{- end }}
  {{- end }}
  {{- if and $restores (not (compact $restores)) }}
    {{- fail "the restore has not succeeded: wait, correct restore.file, or set restore.startEmpty=true" }}
  {{- end }}
{{- end }}
