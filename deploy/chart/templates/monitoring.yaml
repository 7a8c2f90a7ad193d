{{- if (.Values.serviceMonitor).enabled }}
# Scrapes the peers service, which also lists the members that are not ready.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{- merge (dict) (.Values.serviceMonitor.labels | default dict) (include "kvorum.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "kvorum.selector" . | nindent 6 }}
      app.kubernetes.io/component: peers
  jobLabel: app.kubernetes.io/instance
  endpoints:
    - port: metrics
      {{- with .Values.serviceMonitor.interval }}
      interval: {{ . | quote }}
      {{- end }}
{{- end }}
