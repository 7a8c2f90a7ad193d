{{- $scheme := include "kvorum.scheme" . }}
{{- $host := printf "$(ETCD_NAME).%s-peers.%s.svc" .Release.Name .Release.Namespace }}
{{- $passwordSecret := (.Values.auth).rootPasswordSecret }}
{{- $hasAuditPolicy := and (.Values.audit).enabled (.Values.audit).policy }}
{{- $backupClaim := (.Values.backup).claimName }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-peers
  replicas: {{ .Values.members }}
  # After a full restart, no member becomes ready until a quorum is running.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "kvorum.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kvorum.labels" . | nindent 8 }}
    spec:
      {{- include "kvorum.podSettings" . | nindent 6 }}
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "kvorum.selector" . | nindent 20 }}
      containers:
        - name: etcd
          {{- include "kvorum.containerSettings" . | nindent 10 }}
          command: [/usr/local/bin/etcd]
          # After scaling down, a volume holds a removed member, which a later pod must not start as.
          # This is an argument so that an image without --join fails instead of bootstrapping a cluster.
          args: [--join-after-removal]
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          # Read at each container start. A later source overrides an earlier one.
          envFrom:
            - configMapRef: { name: {{ .Release.Name }}-cluster }
            - configMapRef: { name: {{ .Release.Name }}-bootstrapped, optional: true }
            {{- with ((.Values.backup).s3).credentialsSecret }}
            - secretRef: { name: {{ . }} }
            {{- end }}
          env:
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
            - { name: ETCD_AUTO_COMPACTION_RETENTION, value: {{ .Values.autoCompactionRetention | quote }} }
            {{- if .Values.tlsSecret }}
            {{- range $prefix := list "ETCD" "ETCD_PEER" }}
            - { name: {{ $prefix }}_CERT_FILE, value: /etc/etcd/tls/tls.crt }
            - { name: {{ $prefix }}_KEY_FILE, value: /etc/etcd/tls/tls.key }
            - { name: {{ $prefix }}_TRUSTED_CA_FILE, value: /etc/etcd/tls/ca.crt }
            - { name: {{ $prefix }}_CLIENT_CERT_AUTH, value: "true" }
            {{- end }}
            - { name: ETCD_JOIN_CERT, value: /etc/etcd/tls/tls.crt }
            - { name: ETCD_JOIN_KEY, value: /etc/etcd/tls/tls.key }
            - { name: ETCD_JOIN_CACERT, value: /etc/etcd/tls/ca.crt }
            # For `kubectl exec`.
            - { name: ETCDCTL_ENDPOINTS, value: "https://localhost:2379" }
            {{- include "kvorum.etcdctlTls" . | nindent 12 }}
            {{- end }}
            {{- range $name, $value := include "kvorum.featureVariables" . | fromYaml }}
            {{- if and $value (not (hasKey ($.Values.environment | default dict) $name)) }}
            - { name: {{ $name }}, value: {{ $value | quote }} }
            {{- end }}
            {{- end }}
            {{- range $name, $value := .Values.environment }}
            - { name: {{ $name }}, value: {{ $value | quote }} }
            {{- end }}
          # A large store is slow to open, and a joining member waits for the previous one. A restart resumes a join.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/etcd }
            {{- if .Values.tlsSecret }}
            - { name: tls, mountPath: /etc/etcd/tls, readOnly: true }
            {{- end }}
            {{- if $passwordSecret }}
            - { name: auth, mountPath: /etc/etcd/auth, readOnly: true }
            {{- end }}
            {{- if $hasAuditPolicy }}
            - { name: audit, mountPath: /etc/etcd/audit, readOnly: true }
            {{- end }}
            {{- if $backupClaim }}
            - { name: backup, mountPath: /var/backups/etcd }
            {{- end }}
      {{- if or .Values.tlsSecret $passwordSecret $hasAuditPolicy $backupClaim }}
      volumes:
        {{- with .Values.tlsSecret }}
        - name: tls
          secret: { secretName: {{ . }}, defaultMode: 0440 }
        {{- end }}
        {{- with $passwordSecret }}
        - name: auth
          secret: { secretName: {{ . }}, defaultMode: 0440 }
        {{- end }}
        {{- if $hasAuditPolicy }}
        - name: audit
          configMap: { name: {{ .Release.Name }}-audit }
        {{- end }}
        {{- with $backupClaim }}
        - name: backup
          persistentVolumeClaim: { claimName: {{ . }} }
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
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
