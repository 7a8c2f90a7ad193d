{{/* The variables that the chart sets, as a YAML list. */}}
{{- define "kvorum.chartVariables" -}}
{{- $scheme := include "kvorum.scheme" . }}
{{- $host := printf "$(ETCD_NAME).%s-peers.%s.svc" .Release.Name .Release.Namespace -}}
- name: ETCD_NAME
  valueFrom: { fieldRef: { fieldPath: metadata.name } }
- { name: ETCD_DATA_DIR, value: /var/lib/etcd/data }
# A pod that has lost its volume replaces the member that it was.
- { name: ETCD_JOIN_REPLACE, value: "$(ETCD_NAME)" }
- { name: ETCD_INITIAL_CLUSTER_TOKEN, value: "{{ .Release.Namespace }}-{{ .Release.Name }}" }
- { name: ETCD_LISTEN_CLIENT_URLS, value: "{{ $scheme }}://0.0.0.0:2379" }
- { name: ETCD_LISTEN_PEER_URLS, value: "{{ $scheme }}://0.0.0.0:2380" }
- { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
- { name: ETCD_ADVERTISE_CLIENT_URLS, value: "{{ $scheme }}://{{ $host }}:2379" }
- { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "{{ $scheme }}://{{ $host }}:2380" }
- { name: ETCD_QUOTA_BACKEND_BYTES, value: {{ .Values.quotaBackendBytes | int64 | quote }} }
- { name: ETCD_AUTO_COMPACTION_RETENTION, value: {{ include "kvorum.text" .Values.autoCompactionRetention | quote }} }
{{- if .Values.tlsSecret }}
{{- range $prefix := list "ETCD" "ETCD_PEER" }}
- { name: {{ $prefix }}_CERT_FILE, value: /etc/etcd/tls/tls.crt }
- { name: {{ $prefix }}_KEY_FILE, value: /etc/etcd/tls/tls.key }
- { name: {{ $prefix }}_TRUSTED_CA_FILE, value: /etc/etcd/tls/ca.crt }
- { name: {{ $prefix }}_CLIENT_CERT_AUTH, value: "true" }
{{- end }}
{{- /* The peer port bypasses users and roles. Every member's certificate covers the name of pod 0. */}}
{{- if not (.Values.environment).ETCD_PEER_CERT_ALLOWED_CN }}
- { name: ETCD_PEER_CERT_ALLOWED_HOSTNAME, value: "{{ .Release.Name }}-0.{{ .Release.Name }}-peers.{{ .Release.Namespace }}.svc" }
{{- end }}
- { name: ETCD_JOIN_CERT, value: /etc/etcd/tls/tls.crt }
- { name: ETCD_JOIN_KEY, value: /etc/etcd/tls/tls.key }
- { name: ETCD_JOIN_CACERT, value: /etc/etcd/tls/ca.crt }
# For `kubectl exec`.
- { name: ETCDCTL_ENDPOINTS, value: "https://localhost:2379" }
{{- include "kvorum.etcdctlTls" . | nindent 0 }}
{{- end }}
{{- range $name, $value := include "kvorum.featureVariables" . | fromYaml }}
{{- if $value }}
- { name: {{ $name }}, value: {{ include "kvorum.text" $value | quote }} }
{{- end }}
{{- end }}
{{- end }}

{{/* The variables and mounts that a member and its init containers share. */}}
{{- define "kvorum.memberEnvironment" -}}
# Read at each container start. A later source overrides an earlier one.
envFrom:
  - configMapRef: { name: {{ .Release.Name }}-cluster }
  - configMapRef: { name: {{ .Release.Name }}-bootstrapped, optional: true }
  {{- with ((.Values.backup).s3).credentialsSecret }}
  - secretRef: { name: {{ . | quote }} }
  {{- end }}
env: {{- include "kvorum.memberVariables" . | nindent 2 }}
{{- end }}

{{- define "kvorum.memberMounts" -}}
- { name: data, mountPath: /var/lib/etcd }
{{- if .Values.tlsSecret }}
- { name: tls, mountPath: /etc/etcd/tls, readOnly: true }
{{- end }}
{{- if (.Values.auth).rootPasswordSecret }}
- { name: auth, mountPath: /etc/etcd/auth, readOnly: true }
{{- end }}
{{- if and (.Values.audit).enabled (.Values.audit).policy }}
- { name: audit, mountPath: /etc/etcd/audit, readOnly: true }
{{- end }}
{{- if (.Values.backup).claimName }}
- { name: backup, mountPath: /var/backups/etcd }
{{- end }}
{{- with .Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end }}
