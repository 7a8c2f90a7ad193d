{{- $template := include "kvorum.podTemplate" . }}
{{- $checksum := fromYaml $template | toJson | sha256sum }}
{{- include "kvorum.checkQuorum" (list . $checksum) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
  annotations:
    # The installed template cannot be compared with a new one, because Kubernetes adds defaults to it.
    checksum/pod-template: {{ quote $checksum }}
spec:
  serviceName: {{ .Release.Name }}-peers
  replicas: {{ .Values.members }}
  # After a full restart, no member becomes ready until a quorum is running.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "kvorum.selector" . | nindent 6 }}
  template: {{- $template | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "kvorum.text" .Values.storage.size | quote }}
---
# A node drain evicts one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "kvorum.selector" . | nindent 6 }}
