{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kvorum.serviceAccountName" . | quote }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
# Members never call the Kubernetes API. EKS mounts its own token for AWS.
automountServiceAccountToken: false
{{- end }}
