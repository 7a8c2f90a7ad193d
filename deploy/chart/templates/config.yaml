{{- $members := int .Values.members }}
{{- if or (lt $members 1) (gt $members 15) }}{{ fail "members must be between 1 and 15" }}{{ end }}
{{- $name := printf "%s-cluster" .Release.Name }}
{{- $urls := list }}
{{- range until $members }}{{ $urls = append $urls (include "kvorum.podUrl" (list $ . 2379)) }}{{ end }}
{{- /* An upgrade may bootstrap only if it repairs an installation that never started. */}}
{{- $wasAllowed := dig "data" "ETCD_JOIN_BOOTSTRAP_MEMBER" "" (lookup "v1" "ConfigMap" .Release.Namespace $name) }}
{{- $marker := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-bootstrapped" .Release.Name) }}
# These variables are not in the pod template, so that scaling restarts no member.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
data:
  ETCD_JOIN: {{ join "," $urls | quote }}
  {{- if or .Release.IsInstall (and $wasAllowed (not $marker)) }}
  # Overridden by the ConfigMap {{ .Release.Name }}-bootstrapped as soon as the cluster exists.
  ETCD_JOIN_BOOTSTRAP_MEMBER: {{ .Release.Name }}-0
  {{- end }}
{{- if and (.Values.audit).enabled (.Values.audit).policy }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-audit
  labels: {{- include "kvorum.labels" . | nindent 4 }}
data:
  policy.yaml: {{ toYaml .Values.audit.policy | quote }}
{{- end }}
