# Prometheus alert rules for Kvorum. They assume that each cluster is scraped as one job.
# The rules of an optional feature match nothing while that feature is off.
groups:
  - name: kvorum
    rules:
      - alert: EtcdMemberDown
        expr: up == 0 and on (job) count by (job) (last_over_time(etcd_server_has_leader[1d]))
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
      - alert: EtcdNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no leader. The cluster may have lost its quorum."
      - alert: KvorumLearnerLagging
        expr: kvorum_learner_lag_seconds > 30
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The learner {{ $labels.instance }} is over 30 s behind. A recovery from it would lose those writes."
      - alert: KvorumCertificateExpiring
        expr: kvorum_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Certificate {{ $labels.position }} in --{{ $labels.flag }} of {{ $labels.instance }} expires within 14 days, or is unusable. Run kvorum cert check and kvorum cert renew."
      - alert: EtcdFrequentLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total[1h]) > 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The leader of {{ $labels.job }} changes often. Check the disks, the CPU and the network."
      - alert: EtcdProposalsFailing
        expr: rate(etcd_server_proposals_failed_total[5m]) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Writes on {{ $labels.instance }} are rejected or time out."
      - alert: KvorumDiskStalled
        expr: max_over_time(kvorum_wal_sync_age_seconds[5m]) >= 5
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} has stalled. During a stall, this member does not count toward the quorum."
      - alert: EtcdSlowWalFsync
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The 99th percentile of WAL fsync on {{ $labels.instance }} exceeds 100 ms."
      - alert: EtcdSlowStoreCommit
        expr: histogram_quantile(0.99, rate(etcd_disk_backend_commit_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The 99th percentile of store commits on {{ $labels.instance }} exceeds 250 ms."
      - alert: EtcdSlowPeer
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The round trip from {{ $labels.instance }} to {{ $labels.To }} exceeds the default heartbeat interval."
      - alert: EtcdQuotaNearlyFull
        expr: etcd_mvcc_db_total_size_in_bytes / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The store of {{ $labels.instance }} exceeds 80 % of its quota. Compact and defragment it."
      - alert: EtcdAlarmActive
        expr: etcd_debugging_server_alarms > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} has an active alarm. Run etcdctl alarm list."
      - alert: EtcdFileDescriptorsNearlyExhausted
        expr: process_open_fds / process_max_fds > 0.8 and on (instance) etcd_server_has_leader
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its file descriptors."
      - alert: KvorumDiskNearlyFull
        expr: kvorum_disk_available_bytes < etcd_mvcc_db_total_size_in_use_in_bytes + 128 * 1024 * 1024
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} has no space for a copy of the store. Run 'kvorum doctor'."
      - alert: KvorumSettingsDiffer
        expr: max by (job, name) (kvorum_setting) != min by (job, name) (kvorum_setting)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The members of {{ $labels.job }} have different values for {{ $labels.name }}."
      - alert: KvorumHeapRejections
        expr: increase(kvorum_heap_rejections_total[10m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} rejects requests because its heap is nearly full."
      - alert: KvorumEventLoopBlocked
        expr: increase(kvorum_event_loop_hold_duration_seconds_count[5m]) - ignoring (le) increase(kvorum_event_loop_hold_duration_seconds_bucket{le="0.1"}[5m]) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The event loop of {{ $labels.instance }} is repeatedly blocked for more than 100 ms by {{ $labels.cause }}."
      - alert: KvorumExtensionStopped
        expr: kvorum_extension_stopped == 1
        labels:
          severity: critical
        annotations:
          summary: "The {{ $labels.extension }} feature of {{ $labels.instance }} stopped after a failed assertion. Restart the member."
      - alert: KvorumExtensionFailing
        expr: increase(kvorum_extension_failures_total[10m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "An extension on {{ $labels.instance }} keeps failing. See the log."
  - name: kvorum-audit
    rules:
      - alert: KvorumAuditWriteFailing
        expr: kvorum_audit_write_failing == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit log."
      - alert: KvorumAuditRecordsDropped
        expr: increase(kvorum_audit_dropped_total[10m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} discards audit records because its destination is too slow or full."
      - alert: KvorumAuditRejectsRequests
        expr: increase(kvorum_audit_rejected_total[10m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} rejects requests because it cannot write its audit log."
      - alert: KvorumAuditPolicyInvalid
        expr: kvorum_audit_policy_invalid == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The audit policy of {{ $labels.instance }} is invalid, and would prevent a restart."
  - name: kvorum-space
    rules:
      - alert: KvorumSpaceRecoveryBlocked
        expr: max_over_time(kvorum_space_blocked{reason=~"live_data|disarm_limit|defrag_failed|other_alarm"}[1m]) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot recover space ({{ $labels.reason }}). See docs/operate/maintenance.md."
      - alert: KvorumMaintenanceDelayed
        expr: max_over_time(kvorum_space_blocked{reason=~"min_history|unhealthy"}[1m]) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Automatic maintenance on {{ $labels.instance }} is delayed ({{ $labels.reason }})."
      - alert: KvorumMaintenanceFailing
        expr: increase(kvorum_space_actions_total{result="failure"}[1h]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "An automatic {{ $labels.action }} on {{ $labels.instance }} failed. See the log."
      - alert: KvorumQuotaAlarmDisarmed
        expr: increase(kvorum_space_actions_total{action="disarm", result="success"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} recovered from NOSPACE, but writes failed until it did. Run kvorum usage."
  - name: kvorum-catalog
    rules:
      - alert: KvorumServiceDown
        expr: max by (job) (kvorum_catalog_services_down) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} services in {{ $labels.job }} have no healthy instance. Run kvorum service list."
      - alert: KvorumInstancesUnchecked
        expr: max by (job) (kvorum_catalog_unchecked_instances) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "No member of {{ $labels.job }} runs the checks of {{ $value }} instances, so their state is frozen."
      - alert: KvorumCatalogKeysUnreadable
        expr: max by (job) (kvorum_catalog_unreadable_keys) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} catalog keys in {{ $labels.job }} are invalid or need a later release. Run kvorum service list."
      - alert: KvorumCatalogIncomplete
        expr: kvorum_catalog_incomplete > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} ignores service instances because the catalog is too large. Run kvorum usage."
      - alert: KvorumCheckerResigning
        expr: increase(kvorum_catalog_resignations_total[15m]) > 2
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot reach most check targets. Check its network and --health-check-allow."
      - alert: KvorumProbesDelayed
        expr: min_over_time(kvorum_catalog_waiting_probes[5m]) > 100
        labels:
          severity: warning
        annotations:
          summary: "Health checks on {{ $labels.instance }} run late. Raise their intervals or lower their timeouts."
      - alert: KvorumImportExpired
        expr: max by (job) (kvorum_catalog_expired_imports) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "An imported data center of {{ $labels.job }} is unavailable for failover. Check kvorum agent."
  - name: kvorum-dns
    rules:
      - alert: KvorumDnsFailing
        expr: sum without (protocol) (rate(kvorum_dns_responses_total{rcode="SERVFAIL"}[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "DNS on {{ $labels.instance }} responds with SERVFAIL. It lacks a leader, or an import has lapsed."
  - name: kvorum-backup
    rules:
      - alert: KvorumBackupBehind
        expr: kvorum_backup_lag_seconds > 300
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Writes on {{ $labels.instance }} have not been backed up for {{ $value | humanizeDuration }}. Run kvorum backup status."
      - alert: KvorumBackupFailing
        expr: kvorum_backup_failing == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Backups keep failing on {{ $labels.instance }}. Run kvorum backup status."
      - alert: KvorumBackupDamaged
        expr: kvorum_backup_damaged == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The backup archive of {{ $labels.instance }} is damaged, and the member has not repaired it. Run kvorum backup status."
      - alert: KvorumBackupLostObjects
        expr: increase(kvorum_backup_failures_total{operation="damage"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has found missing or corrupt backup objects. Run kvorum backup list to see what can be restored."
      - alert: KvorumBackupFullSnapshotOld
        expr: kvorum_backup_full_overdue_seconds > 0
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: "The newest full snapshot of {{ $labels.instance }} is older than --backup-full-interval by {{ $value | humanizeDuration }}."
      - alert: KvorumBackupGap
        expr: increase(kvorum_backup_failures_total{operation="gap"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The backups of {{ $labels.instance }} have a gap, and a new chain has started. Run kvorum backup list."
      - alert: KvorumBackupVerificationFailed
        expr: increase(kvorum_backup_failures_total{operation="verify"}[6h]) > 0 and on (job, instance) time() - kvorum_backup_last_verified_timestamp_seconds > 6 * 3600
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "The backups of {{ $labels.instance }} failed verification. Run kvorum backup verify."
      - alert: KvorumBackupHasHole
        expr: kvorum_backup_has_hole == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "A period cannot be restored from the backups of {{ $labels.instance }}. Run kvorum backup status."
      - alert: KvorumBackupNotVerified
        expr: time() - kvorum_backup_last_verified_timestamp_seconds > 2 * 86400
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: "The backups of {{ $labels.instance }} have not been verified for two days."
  - name: kvorum-limits
    rules:
      - alert: KvorumRequestsOverLimit
        expr: rate(kvorum_limit_exceeded_total{action="rejected"}[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} rejects requests over {{ $labels.limit }}. Run kvorum top."
      - alert: KvorumPrefixQuotaNearlyFull
        expr: max by (job, prefix) (kvorum_prefix_quota_used_ratio) > 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The keys under {{ $labels.prefix }} use over 90% of their quota."
      - alert: KvorumLimitsFileInvalid
        expr: kvorum_limits_file_invalid == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot load its limits file, and uses the previous limits."
