{{/* The pod template of the members. Any change to it restarts them. */}}
{{- define "kvorum.podTemplate" -}}
{{- $passwordSecret := (.Values.auth).rootPasswordSecret }}
{{- $hasAuditPolicy := and (.Values.audit).enabled (.Values.audit).policy }}
{{- $backupClaim := (.Values.backup).claimName }}
{{- $ageSecret := and (.Values.restore).enabled (.Values.restore).ageIdentitySecret -}}
metadata:
  labels: {{- include "kvorum.labels" . | nindent 4 }}
  {{- with .Values.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- include "kvorum.podSettings" . | nindent 2 }}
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
              matchLabels: {{- include "kvorum.selector" . | nindent 16 }}
  {{- if or (.Values.restore).enabled (.Values.recover).memberId }}
  initContainers:
    {{- if (.Values.restore).enabled }}
    {{- include "kvorum.restoreContainer" . | nindent 4 }}
    {{- end }}
    {{- if (.Values.recover).memberId }}
    {{- include "kvorum.recoverContainer" . | nindent 4 }}
    {{- end }}
  {{- end }}
  containers:
    - name: etcd
      {{- include "kvorum.containerSettings" . | nindent 6 }}
      command: [/usr/local/bin/etcd]
      # After scaling down, a volume holds a removed member, which a later pod must not start as.
      # This is an argument so that an image without --join fails instead of bootstrapping a cluster.
      args: [--join-after-removal{{ if .Values.joinAfterDamage }}, --join-after-damage{{ end }}]
      ports:
        - { name: client, containerPort: 2379 }
        - { name: peer, containerPort: 2380 }
        - { name: metrics, containerPort: 2381 }
      {{- include "kvorum.memberEnvironment" . | nindent 6 }}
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
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        {{- include "kvorum.memberMounts" . | nindent 8 }}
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
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end }}
