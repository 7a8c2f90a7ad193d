{{- define "kvorum.selector" -}}
app.kubernetes.io/name: kvorum
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "kvorum.labels" -}}
{{ include "kvorum.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Formats a value as it was typed. Helm reads numbers as floats, and would print 1.048576e+07. */}}
{{- define "kvorum.text" -}}
{{- if kindIs "float64" . }}
{{- if or (ge . 9007199254740992.0) (le . -9007199254740992.0) }}
{{- fail (printf "the number %v is too large to be read exactly; put it in quotes" .) }}
{{- end }}
{{- toJson . }}
{{- else if not (kindIs "invalid" .) }}{{ . }}{{ end }}
{{- end }}

{{- define "kvorum.scheme" -}}
{{ if .Values.tlsSecret }}https{{ else }}http{{ end }}
{{- end }}

{{/* The URL of a port of one pod. Takes the root context, the pod's ordinal and the port. */}}
{{- define "kvorum.podUrl" -}}
{{- $root := index . 0 -}}
{{- $name := $root.Release.Name -}}
{{ include "kvorum.scheme" $root }}://{{ $name }}-{{ index . 1 }}.{{ $name }}-peers.{{ $root.Release.Namespace }}.svc:{{ index . 2 }}
{{- end }}

{{- define "kvorum.clientUrl" -}}
{{ include "kvorum.scheme" . }}://{{ .Release.Name }}.{{ .Release.Namespace }}.svc:2379
{{- end }}

{{/* The settings that the members and the hook jobs share. */}}
{{- define "kvorum.podSettings" -}}
# Service link variables would start with ETCD_ if the release is named etcd.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- range $name := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $name }}
{{ $name }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* Empty for the namespace's default account. */}}
{{- define "kvorum.serviceAccountName" -}}
{{- with .Values.serviceAccount }}{{ .name | default (and .create $.Release.Name) | default "" }}{{ end }}
{{- end }}

{{/* Empty if backups are off. */}}
{{- define "kvorum.backupUrl" -}}
{{- with .Values.backup }}{{ .url | default (and .claimName "file:///var/backups/etcd") | default "" }}{{ end }}
{{- end }}

{{- define "kvorum.containerSettings" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion | include "kvorum.text" }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "kvorum.etcdctlTls" -}}
- { name: ETCDCTL_CERT, value: /etc/etcd/tls/tls.crt }
- { name: ETCDCTL_KEY, value: /etc/etcd/tls/tls.key }
- { name: ETCDCTL_CACERT, value: /etc/etcd/tls/ca.crt }
{{- end }}

{{/*
The variables of the optional features, as YAML. Empty values are dropped by the caller. Any section
may be missing, because `helm upgrade --reuse-values` omits the keys that the previous chart lacked.
*/}}
{{- define "kvorum.featureVariables" -}}
{{- with .Values.maintenance }}
ETCD_AUTO_DEFRAG: {{ toJson .autoDefrag }}
ETCD_AUTO_SPACE_RECOVERY: {{ toJson .autoSpaceRecovery }}
ETCD_AUTO_SPACE_MIN_HISTORY: {{ toJson .minHistory }}
{{- end }}
{{- with .Values.backup }}
{{- if and .url .claimName }}{{ fail "set either backup.url or backup.claimName" }}{{ end }}
{{- if or .url .claimName }}
ETCD_BACKUP_URL: {{ include "kvorum.backupUrl" $ | toJson }}
ETCD_BACKUP_RETENTION: {{ toJson .retention }}
ETCD_BACKUP_AGE_RECIPIENT: {{ join "," .ageRecipients | toJson }}
{{- end }}
{{- if .url }}
ETCD_BACKUP_S3_ENDPOINT: {{ toJson (.s3).endpoint }}
ETCD_BACKUP_S3_REGION: {{ toJson (.s3).region }}
ETCD_BACKUP_S3_PATH_STYLE: {{ toJson (.s3).pathStyle }}
ETCD_BACKUP_S3_CREDENTIALS_SOURCE: {{ toJson (.s3).credentialsSource }}
ETCD_BACKUP_S3_SSE: {{ toJson (.s3).sse }}
ETCD_BACKUP_S3_SSE_KMS_KEY_ID: {{ toJson (.s3).sseKmsKeyId }}
{{- end }}
{{- end }}
{{- if (.Values.audit).enabled }}
ETCD_AUDIT_LOG_PATH: "-"
ETCD_AUDIT_MODE: {{ toJson .Values.audit.mode }}
{{- if .Values.audit.policy }}
ETCD_AUDIT_POLICY_FILE: /etc/etcd/audit/policy.yaml
{{- end }}
{{- end }}
{{- if (.Values.console).enabled }}
ETCD_ENABLE_PLAIN_API: true
ETCD_PLAIN_API_READ_ONLY: {{ toJson .Values.console.readOnly }}
{{- end }}
{{- $enablesAuth := (.Values.auth).enabled }}
{{- if and $enablesAuth (not .Values.auth.rootPasswordSecret) }}{{ fail "auth.enabled requires auth.rootPasswordSecret" }}{{ end }}
{{- if (.Values.auth).rootPasswordSecret }}
{{- if $enablesAuth }}
ETCD_ROOT_PASSWORD_FILE: /etc/etcd/auth/password
{{- else if not (or (kindIs "bool" $enablesAuth) (.Values.environment).ETCD_ROOT_PASSWORD_FILE) }}
{{- fail "auth.rootPasswordSecret alone does not enable authentication. Set auth.enabled to true, so that clients must log in, or to false if you enable authentication yourself" }}
{{- end }}
ETCD_JOIN_USER: root
ETCD_JOIN_PASSWORD_FILE: /etc/etcd/auth/password
{{- end }}
{{- end }}
