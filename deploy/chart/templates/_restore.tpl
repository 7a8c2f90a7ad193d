{{/*
The init container that restores the first member from an archive. The other members then join it,
so they cannot start from different states. It does nothing once the cluster exists.
*/}}
{{- define "kvorum.restoreContainer" -}}
{{- $restore := .Values.restore }}
{{- $from := $restore.from | default (include "kvorum.backupUrl" .) }}
{{- if not $from }}{{ fail "restore.enabled needs restore.from, backup.url or backup.claimName" }}{{ end }}
{{- if gt (len (compact (list $restore.revision $restore.index $restore.time))) 1 }}
{{- fail "set only one of restore.revision, restore.index and restore.time" }}
{{- end -}}
- name: restore
  {{- include "kvorum.containerSettings" . | nindent 2 }}
  command:
    - /bin/sh
    - -ec
    - |
      [ "$ETCD_JOIN_BOOTSTRAP_MEMBER" = "$ETCD_NAME" ] || exit 0
      if [ -e "$ETCD_DATA_DIR/member" ] || [ -e "$ETCD_DATA_DIR/member.removed" ]; then exit 0; fi
      # The cluster may exist without its ConfigMap if the installation timed out.
      if output=`ETCDCTL_ENDPOINTS="$ETCD_JOIN" etcdctl member list 2>&1`; then exit 0; fi
      case "$output" in *etcdserver:*) exit 0 ;; esac
      work="$ETCD_DATA_DIR.restore"
      rm -rf "$work"
      mkdir "$work"
      kvorum backup restore --work-dir "$work" --data-dir "$ETCD_DATA_DIR" --name "$ETCD_NAME" \
        --initial-cluster "$ETCD_NAME=$ETCD_INITIAL_ADVERTISE_PEER_URLS" \
        --initial-advertise-peer-urls "$ETCD_INITIAL_ADVERTISE_PEER_URLS" \
        --initial-cluster-token "$ETCD_INITIAL_CLUSTER_TOKEN" "$@"
      rmdir "$work"
    - restore
  args:
    - {{ printf "--from=%s" $from | quote }}
    {{- range $name := list "chain" "time" }}
    {{- with get $restore $name }}
    - {{ printf "--%s=%s" $name . | quote }}
    {{- end }}
    {{- end }}
    {{- range $name := list "revision" "index" }}
    {{- with get $restore $name }}
    - --{{ $name }}={{ int64 . }}
    {{- end }}
    {{- end }}
    {{- if $restore.keepRevisions }}
    - --keep-revisions
    {{- end }}
    {{- if $restore.exact }}
    - --exact
    {{- end }}
    {{- if $restore.ageIdentitySecret }}
    - --backup-age-identity-file=/etc/etcd/age/identity
    {{- end }}
    {{- with (.Values.backup).s3 }}
    {{- range $flag, $value := dict "endpoint" .endpoint "region" .region "path-style" .pathStyle "credentials-source" .credentialsSource }}
    {{- if $value }}
    - {{ printf "--backup-s3-%s=%v" $flag $value | quote }}
    {{- end }}
    {{- end }}
    {{- end }}
  {{- include "kvorum.memberEnvironment" . | nindent 2 }}
  resources: {{- toYaml .Values.resources | nindent 4 }}
  volumeMounts:
    {{- include "kvorum.memberMounts" . | nindent 4 }}
    {{- if $restore.ageIdentitySecret }}
    - { name: age, mountPath: /etc/etcd/age, readOnly: true }
    {{- end }}
{{- end }}
