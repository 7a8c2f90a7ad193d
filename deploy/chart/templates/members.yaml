{{- $passwordSecret := (.Values.auth).rootPasswordSecret }}
{{- $hasAuditPolicy := and (.Values.audit).enabled (.Values.audit).policy }}
{{- $backupClaim := (.Values.backup).claimName }}
{{- $ageSecret := and (.Values.restore).enabled (.Values.restore).ageIdentitySecret }}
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
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "kvorum.podSettings" . | nindent 6 }}
      {{- with include "kvorum.serviceAccountName" . }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "kvorum.selector" . | nindent 20 }}
      {{- if or (.Values.restore).enabled (.Values.recover).memberId }}
      initContainers:
        {{- if (.Values.restore).enabled }}
        {{- include "kvorum.restoreContainer" . | nindent 8 }}
        {{- end }}
        {{- if (.Values.recover).memberId }}
        {{- include "kvorum.recoverContainer" . | nindent 8 }}
        {{- end }}
      {{- end }}
      containers:
        - name: etcd
          {{- include "kvorum.containerSettings" . | nindent 10 }}
          command: [/usr/local/bin/etcd]
          # After scaling down, a volume holds a removed member, which a later pod must not start as.
          # This is an argument so that an image without --join fails instead of bootstrapping a cluster.
          args: [--join-after-removal{{ if .Values.joinAfterDamage }}, --join-after-damage{{ end }}]
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          {{- include "kvorum.memberEnvironment" . | nindent 10 }}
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
            {{- include "kvorum.memberMounts" . | nindent 12 }}
      {{- if or .Values.tlsSecret $passwordSecret $hasAuditPolicy $backupClaim $ageSecret .Values.extraVolumes }}
      volumes:
        {{- with .Values.tlsSecret }}
        - name: tls
          secret: { secretName: {{ . | quote }}, defaultMode: 0440 }
        {{- end }}
        {{- with $passwordSecret }}
        - name: auth
          secret: { secretName: {{ . | quote }}, defaultMode: 0440 }
        {{- end }}
        {{- if $hasAuditPolicy }}
        - name: audit
          configMap: { name: {{ .Release.Name }}-audit }
        {{- end }}
        {{- with $backupClaim }}
        - name: backup
          persistentVolumeClaim: { claimName: {{ . | quote }} }
        {{- end }}
        {{- with $ageSecret }}
        # Optional, so that the private key can be deleted after the restore.
        - name: age
          secret: { secretName: {{ . | quote }}, defaultMode: 0440, optional: true }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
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
