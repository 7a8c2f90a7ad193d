{{- /* The pod of a hook job, up to its container's command. Its labels keep it out of the services. */}}
{{- define "kvorum.hookPod" -}}
metadata:
  labels:
    app.kubernetes.io/name: kvorum-hook
    app.kubernetes.io/instance: {{ .Release.Name }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "kvorum.podSettings" . | nindent 2 }}
  {{- with .Values.tlsSecret }}
  volumes:
    - name: tls
      secret: { secretName: {{ . | quote }}, defaultMode: 0440 }
  {{- end }}
  containers:
    - name: hook
      {{- include "kvorum.containerSettings" . | nindent 6 }}
      resources:
        requests: { cpu: 50m, memory: 64Mi }
        limits: { memory: 256Mi }
      {{- if .Values.tlsSecret }}
      volumeMounts:
        - { name: tls, mountPath: /etc/etcd/tls, readOnly: true }
      {{- end }}
      env:
        - { name: ETCDCTL_ENDPOINTS, value: {{ include "kvorum.clientUrl" . | quote }} }
        {{- if .Values.tlsSecret }}
        {{- include "kvorum.etcdctlTls" . | nindent 8 }}
        {{- end }}
        {{- with (.Values.auth).rootPasswordSecret }}
        - { name: ETCDCTL_USER, value: root }
        - name: ETCDCTL_PASSWORD
          valueFrom: { secretKeyRef: { name: {{ . | quote }}, key: password } }
        {{- end }}
{{- end -}}

# Removes surplus members from the cluster before their pods are deleted. If that is unsafe, the job
# fails and Helm changes nothing. The second run removes a member that rejoined during a slow upgrade.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-scale-down
  labels: {{- include "kvorum.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback,post-upgrade,post-rollback
    helm.sh/hook-weight: "3"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 1
  template:
    {{- include "kvorum.hookPod" . | nindent 4 }}
          command: [/usr/local/bin/kvorum, member, remove, --apply, --ignore-missing]
          args:
            {{- range untilStep (int .Values.members) 16 1 }}
            - {{ include "kvorum.podUrl" (list $ . 2380) | quote }}
            {{- end }}
---
# Waits until a member serves clients. An error from the server, such as a missing user, proves that too.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-wait
  labels: {{- include "kvorum.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  activeDeadlineSeconds: 3600
  template:
    {{- include "kvorum.hookPod" . | nindent 4 }}
          command:
            - /bin/sh
            - -c
            - |
              until output=`etcdctl member list 2>&1`; do
                case "$output" in *etcdserver:*) break ;; esac
                echo "$output"
                sleep 1
              done
---
# Records that the cluster exists. From then on, a pod without data can only join it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-bootstrapped
  labels: {{- include "kvorum.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: "2"
data:
  ETCD_JOIN_BOOTSTRAP_MEMBER: ""
---
# Helm does not uninstall hook resources. This hook replaces the record above and is then deleted.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-bootstrapped
  annotations:
    helm.sh/hook: post-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
