{{- $scheme := include "kvorum.scheme" . }}
{{- $host := printf "$(ETCD_NAME).%s-peers.%s.svc" .Release.Name .Release.Namespace }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-peers
  replicas: {{ .Values.members }}
  # The initial members need a quorum before any of them becomes ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "kvorum.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kvorum.labels" . | nindent 8 }}
    spec:
      # Service link variables would start with ETCD_ if the release is named etcd.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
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
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/usr/local/bin/etcd]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          env:
            - name: ETCD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: ETCD_DATA_DIR, value: /var/lib/etcd/data }
            - { name: ETCD_INITIAL_CLUSTER, value: "{{ include "kvorum.initialCluster" . }}" }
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
            # For `kubectl exec`.
            - { name: ETCDCTL_ENDPOINTS, value: "https://localhost:2379" }
            - { name: ETCDCTL_CERT, value: /etc/etcd/tls/tls.crt }
            - { name: ETCDCTL_KEY, value: /etc/etcd/tls/tls.key }
            - { name: ETCDCTL_CACERT, value: /etc/etcd/tls/ca.crt }
            {{- end }}
            {{- range $name, $value := .Values.environment }}
            - { name: {{ $name }}, value: {{ $value | quote }} }
            {{- end }}
          # A store of several GB can be slow to open.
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
      {{- if .Values.tlsSecret }}
      volumes:
        - name: tls
          secret: { secretName: {{ .Values.tlsSecret }}, defaultMode: 0440 }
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
