/**
 * The table of a member's metric families: name, type, help text, labels and buckets. Names, types,
 * labels and bucket bounds match etcd's because dashboards and alerts depend on them. That includes
 * oddities such as `..._total` gauges and capitalized labels. docs/spec/metrics.md 2 to 8.
 *
 * gRPC families are in grpc-metrics.ts, and process families in process-metrics.ts.
 */

import {
  counter,
  createMetrics,
  gauge,
  histogram,
  type Metrics,
  type MetricsRegistry,
  type MetricTable,
} from "@kvorum/telemetry";

/** Returns `count` bucket bounds, starting at `start` and growing by `factor`. */
function exponential(start: number, factor: number, count: number): readonly number[] {
  const bounds: number[] = [];
  for (let i = 0, bound = start; i < count; i++, bound *= factor) bounds.push(bound);
  return bounds;
}

/** 1 ms to 8.192 s. */
const FINE = exponential(0.001, 2, 14);
/** 0.1 ms to 52.4288 s. */
const APPLY = exponential(0.0001, 2, 20);

const BBOLT_PHASE =
  "No counterpart in Kvorum: a phase of bbolt's commit. Use etcd_disk_backend_commit_duration_seconds.";

// biome-ignore format: a table reads best with one family a line
export const families = {
  hasLeader: gauge("etcd_server_has_leader", "1 while this member knows a leader."),
  isLeader: gauge("etcd_server_is_leader", "1 on the leader."),
  isLearner: gauge("etcd_server_is_learner", "1 while this member is a learner."),
  leaderChanges: counter("etcd_server_leader_changes_seen_total", "Leader changes seen."),
  proposalsCommitted: gauge("etcd_server_proposals_committed_total", "Committed Raft index."),
  proposalsApplied: gauge("etcd_server_proposals_applied_total", "Applied Raft index."),
  proposalsPending: gauge("etcd_server_proposals_pending", "Pending proposals."),
  proposalsFailed: counter("etcd_server_proposals_failed_total", "Proposals that Raft rejected or that timed out."),
  quotaBackendBytes: gauge("etcd_server_quota_backend_bytes", "Database size quota in bytes."),
  heartbeatSendFailures: counter("etcd_server_heartbeat_send_failures_total", "Heartbeats that the leader sent too late."),
  slowApplies: counter("etcd_server_slow_apply_total", "Requests that took longer to apply than --warning-apply-duration."),
  slowReadIndexes: counter("etcd_server_slow_read_indexes_total", "Read-index requests that timed out, or whose response was out of date."),
  readIndexesFailed: counter("etcd_server_read_indexes_failed_total", "Read-index requests that were abandoned because the leader changed."),
  snapshotApplyInProgress: gauge("etcd_server_snapshot_apply_in_progress_total", "1 while a snapshot of the leader is being applied."),
  learnerPromoteSuccesses: counter("etcd_server_learner_promote_successes", "Learners promoted by this leader."),
  learnerPromoteFailures: counter("etcd_server_learner_promote_failures", "Promotions that failed, by reason.", "Reason"),
  healthSuccesses: counter("etcd_server_health_success", "Successful /health checks."),
  healthFailures: counter("etcd_server_health_failures", "Failed /health checks."),
  healthcheck: gauge("etcd_server_healthcheck", "Last result of each check; 1 is success.", "type", "name"),
  healthchecks: counter("etcd_server_healthchecks_total", "Runs of each check by result.", "type", "name", "status"),
  clientRequests: counter("etcd_server_client_requests_total", "gRPC calls by kind and client version.", "type", "client_api_version"),
  applyDuration: histogram("etcd_server_apply_duration_seconds", "Time to apply an entry.", APPLY, "version", "op", "success"),
  rangeDuration: histogram("etcd_server_range_duration_seconds", "Duration of range operations in the store.", APPLY, "success"),
  requestDuration: histogram("etcd_server_request_duration_seconds", "Server-side duration of clients' requests, including consensus. The member's own proposals are not counted.", FINE, "type", "success"),
  featureEnabled: gauge("etcd_server_feature_enabled", "1 if the feature gate is enabled.", "name", "stage"),
  serverId: gauge("etcd_server_id", "Always 1; the label is this member's id.", "server_id"),
  serverVersion: gauge("etcd_server_version", "Always 1; the label is the server's version.", "server_version"),
  goVersion: gauge("etcd_server_go_version", "Always 1; the label is the runtime's version.", "server_go_version"),
  clusterVersion: gauge("etcd_cluster_version", "1 for the version that the cluster agreed on.", "cluster_version"),
  leaseExpired: counter("etcd_debugging_server_lease_expired_total", "Leases that the leader found expired."),
  alarms: gauge("etcd_debugging_server_alarms", "Active alarms by member and kind.", "server_id", "alarm_type"),
  watchSendStreamDuration: histogram("etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds", "Time to buffer a batch of watch events, sampled. A slow client shows in etcd_debugging_mvcc_slow_watcher_total instead.", FINE),
  watchSendPerEventDuration: histogram("etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds", "Time to send watch events, per event, sampled.", FINE),
  watchSendControlDuration: histogram("etcd_debugging_server_watch_send_loop_control_stream_duration_seconds", "Time to send a watch create or cancel response.", FINE),
  watchSendProgressDuration: histogram("etcd_debugging_server_watch_send_loop_progress_duration_seconds", "Time to send a round of progress notifications.", FINE),
  authRevision: gauge("etcd_debugging_auth_revision", "Revision of the auth store."),

  walFsyncDuration: histogram("etcd_disk_wal_fsync_duration_seconds", "Time to write and sync the write-ahead log.", FINE),
  walWriteDuration: histogram("etcd_disk_wal_write_duration_seconds", "Time to write to the log, without syncing.", FINE),
  walWriteBytes: gauge("etcd_disk_wal_write_bytes_total", "Bytes written to the log."),
  backendCommitDuration: histogram("etcd_disk_backend_commit_duration_seconds", "Duration of backend commits.", FINE),
  backendSnapshotDuration: histogram("etcd_disk_backend_snapshot_duration_seconds", "Time from opening to closing a snapshot of the database, for a client or a peer.", exponential(0.01, 2, 17)),
  backendDefragDuration: histogram("etcd_disk_backend_defrag_duration_seconds", "Duration of defragmentation.", exponential(0.1, 2, 13)),
  defragInflight: gauge("etcd_disk_defrag_inflight", "1 while the database is being defragmented."),
  commitRebalanceDuration: histogram("etcd_debugging_disk_backend_commit_rebalance_duration_seconds", BBOLT_PHASE, FINE),
  commitSpillDuration: histogram("etcd_debugging_disk_backend_commit_spill_duration_seconds", BBOLT_PHASE, FINE),
  commitWriteDuration: histogram("etcd_debugging_disk_backend_commit_write_duration_seconds", BBOLT_PHASE, FINE),

  dbTotalSize: gauge("etcd_mvcc_db_total_size_in_bytes", "Allocated size of the database."),
  dbSizeInUse: gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Size of the database in use."),
  dbOpenReads: gauge("etcd_mvcc_db_open_read_transactions", "Read transactions that snapshots, hashes and large reads hold on the main thread."),
  ranges: counter("etcd_mvcc_range_total", "Range operations on the store."),
  puts: counter("etcd_mvcc_put_total", "Put operations applied."),
  deletes: counter("etcd_mvcc_delete_total", "Delete-range operations applied."),
  txns: counter("etcd_mvcc_txn_total", "Store transactions of more than one operation."),
  hashDuration: histogram("etcd_mvcc_hash_duration_seconds", "Time to hash the whole database.", exponential(0.01, 2, 15)),
  hashRevDuration: histogram("etcd_mvcc_hash_rev_duration_seconds", "Time to hash up to a revision.", exponential(0.01, 2, 15)),
  keys: gauge("etcd_debugging_mvcc_keys_total", "Live keys."),
  currentRevision: gauge("etcd_debugging_mvcc_current_revision", "Revision of the store."),
  compactRevision: gauge("etcd_debugging_mvcc_compact_revision", "Last compacted revision, -1 before the first."),
  putSize: gauge("etcd_debugging_mvcc_total_put_size_in_bytes", "Bytes of keys and values of all puts."),
  watchStreams: gauge("etcd_debugging_mvcc_watch_stream_total", "Open watch streams."),
  watchers: gauge("etcd_debugging_mvcc_watcher_total", "Watchers."),
  slowWatchers: gauge("etcd_debugging_mvcc_slow_watcher_total", "Watchers that are behind."),
  events: counter("etcd_debugging_mvcc_events_total", "Events sent to watchers."),
  pendingEvents: gauge("etcd_debugging_mvcc_pending_events_total", "Events waiting to be sent."),
  indexCompactionPause: histogram("etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds", "No counterpart in Kvorum: the key index is compacted within the pauses of the database compaction.", exponential(0.5, 2, 14)),
  dbCompactionPause: histogram("etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds", "Pauses for compaction of the database.", exponential(1, 2, 13)),
  dbCompactionDuration: histogram("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds", "Total duration of a compaction.", exponential(100, 2, 14)),
  dbCompactionLast: gauge("etcd_debugging_mvcc_db_compaction_last", "Unix time of the last finished compaction, 0 before the first."),
  dbCompactionKeys: counter("etcd_debugging_mvcc_db_compaction_keys_total", "Revisions removed by compaction."),
  leaseGranted: counter("etcd_debugging_lease_granted_total", "Leases granted."),
  leaseRevoked: counter("etcd_debugging_lease_revoked_total", "Leases revoked or expired."),
  leaseRenewed: counter("etcd_debugging_lease_renewed_total", "Renewals seen by this leader."),
  leaseTtl: histogram("etcd_debugging_lease_ttl_total", "TTLs of granted leases, in seconds.", exponential(1, 2, 24)),

  clientReceivedBytes: counter("etcd_network_client_grpc_received_bytes_total", "Message bytes received from clients."),
  clientSentBytes: counter("etcd_network_client_grpc_sent_bytes_total", "Message bytes sent to clients."),
  serverStreamFailures: counter("etcd_network_server_stream_failures_total", "Watch and keep-alive streams that failed on a malformed message.", "Type", "API"),
  activePeers: gauge("etcd_network_active_peers", "1 while the connection to a peer is up.", "Local", "Remote"),
  knownPeers: gauge("etcd_network_known_peers", "1 for each member of the configuration.", "Local", "Remote"),
  disconnectedPeers: counter("etcd_network_disconnected_peers_total", "Connections to peers that went down.", "Local", "Remote"),
  peerSentBytes: counter("etcd_network_peer_sent_bytes_total", "Bytes sent to a peer.", "To"),
  peerReceivedBytes: counter("etcd_network_peer_received_bytes_total", "Bytes received from a peer.", "From"),
  peerSentFailures: counter("etcd_network_peer_sent_failures_total", "Messages to a peer that were not sent.", "To"),
  peerReceivedFailures: counter("etcd_network_peer_received_failures_total", "Messages from a peer that failed.", "From"),
  peerRoundTripTime: histogram("etcd_network_peer_round_trip_time_seconds", "Round-trip time to a peer.", exponential(0.0001, 2, 16), "To"),
  snapshotSendSuccesses: counter("etcd_network_snapshot_send_success", "Snapshots sent to a peer.", "To"),
  snapshotSendFailures: counter("etcd_network_snapshot_send_failures", "Snapshots not sent to a peer.", "To"),
  snapshotSendInflights: gauge("etcd_network_snapshot_send_inflights_total", "Snapshots being sent to a peer.", "To"),
  snapshotSendDuration: histogram("etcd_network_snapshot_send_total_duration_seconds", "Time to send a snapshot.", exponential(0.1, 2, 10), "To"),
  snapshotReceiveSuccesses: counter("etcd_network_snapshot_receive_success", "Snapshots received from a peer.", "From"),
  snapshotReceiveFailures: counter("etcd_network_snapshot_receive_failures", "Snapshots from a peer that failed.", "From"),
  snapshotReceiveInflights: gauge("etcd_network_snapshot_receive_inflights_total", "Snapshots being received from a peer.", "From"),
  snapshotReceiveDuration: histogram("etcd_network_snapshot_receive_total_duration_seconds", "Time to receive a snapshot.", exponential(0.1, 2, 10), "From"),

  snapFsyncDuration: histogram("etcd_snap_fsync_duration_seconds", "Time to write and sync a snapshot file.", FINE),
  snapDbFsyncDuration: histogram("etcd_snap_db_fsync_duration_seconds", "Time to sync a received database.", FINE),
  snapDbSaveDuration: histogram("etcd_snap_db_save_total_duration_seconds", "Time to receive and store a database.", exponential(0.1, 2, 10)),
  snapSaveDuration: histogram("etcd_debugging_snap_save_total_duration_seconds", "Time to save a snapshot file.", FINE),
  snapMarshalDuration: histogram("etcd_debugging_snap_save_marshalling_duration_seconds", "Time to encode a snapshot file.", FINE),

  storeExpires: counter("etcd_debugging_store_expires_total", "Keys of the v2 store that expired."),
  storeWatchRequests: counter("etcd_debugging_store_watch_requests_total", "Watches on the v2 store."),
  storeWatchers: gauge("etcd_debugging_store_watchers", "Watchers of the v2 store."),
  storeReads: counter("etcd_debugging_store_reads_total", "Reads of the v2 store.", "action"),
  storeWrites: counter("etcd_debugging_store_writes_total", "Writes to the v2 store.", "action"),

  loopHoldDuration: histogram("kvorum_event_loop_hold_duration_seconds", "Event loop stalls of 10 ms or more, by cause.", [0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5], "cause"),
  longestLoopHold: gauge("kvorum_event_loop_longest_hold_seconds", "Longest event loop stall since startup.", "cause"),

  compactionLag: gauge("kvorum_compaction_lag_revisions", "Revisions between the last finished compaction and the last requested one."),
  diskAvailable: gauge("kvorum_disk_available_bytes", "Free space on the file system of the store; +Inf if it is unknown."),
  learnerLag: gauge("kvorum_learner_lag_seconds", "Time since this learner is known to have held every write; +Inf if it is unknown, 0 on a voter."),
  walSyncAge: gauge("kvorum_wal_sync_age_seconds", "Age of the WAL sync in progress, or 0."),
  lastIndex: gauge("kvorum_log_last_index", "Index of the last synced log entry, committed or not."),
  peerDialUrl: gauge("kvorum_peer_dial_url", "1 for each URL in --peer-dial-urls, by member name or ID.", "member", "url"),
  lastTerm: gauge("kvorum_log_last_term", "Term of the last synced log entry."),
  release: gauge("kvorum_release", "Always 1; the label is Kvorum's release.", "version"),
  setting: gauge("kvorum_setting", "The value of a flag that should be equal on all members.", "name"),
  mainThreadCpu: counter("kvorum_main_thread_cpu_seconds_total", "CPU time of the thread that handles requests. The mode is user or system.", "mode"),
  hostIdleCpu: counter("kvorum_host_idle_cpu_seconds_total", "Idle time of all CPUs of the host; 0 without /proc."),
  availableCpus: gauge("kvorum_available_cpus", "CPUs that the member may use, given its affinity and CPU limit."),
  ioThreads: gauge("kvorum_io_threads", "The value of --io-threads."),
  heapLimit: gauge("kvorum_heap_limit_bytes", "Limit of the JavaScript heap's old generation."),
  fullCollections: counter("kvorum_heap_full_collections_total", "Full garbage collections since the member started serving."),
  heapRejections: counter("kvorum_heap_rejections_total", "Requests rejected because the heap was near its limit.", "kind"),
  httpEvictions: counter("kvorum_http_evictions_total", "HTTP requests and responses that were aborted to free their buffers. The reason is stalled or ceiling.", "kind", "reason"),
  v2StoreSize: gauge("kvorum_v2_store_size_bytes", "Approximate memory used by v2 keys and accounts."),

  queueLength: gauge("kvorum_queue_length", "Work that waits in a queue: client_handshakes, peer_handshakes, passwords or large_reads.", "queue"),
  queueOldestWait: gauge("kvorum_queue_oldest_wait_seconds", "How long the oldest work in a queue has waited.", "queue"),
  queueStarted: counter("kvorum_queue_started_total", "Work that was started from a queue.", "queue"),
  queueWaited: counter("kvorum_queue_waited_seconds_total", "Total time that the started work had waited.", "queue"),
  queueDropped: counter("kvorum_queue_dropped_total", "Waiting work that was dropped because its caller had left.", "queue"),

  isolated: gauge("kvorum_isolated", "1 while this member is cut off from the leader or is far behind it."),
  redirectedCalls: counter("kvorum_redirected_calls_total", "Calls that this member sent to other members while it was isolated.", "kind"),

  divergedStore: gauge("kvorum_diverged_store", "1 if this member has kept a replaced store whose keys differed from the leader's."),

  extensionStopped: gauge("kvorum_extension_stopped", "1 if a failed assertion has stopped an extension.", "extension"),
  extensionFailures: counter("kvorum_extension_failures_total", "Errors thrown by the tasks, routes and interceptors of an extension.", "extension"),

  proxyWatchersCoalescing: gauge("etcd_grpc_proxy_watchers_coalescing_total", "Watchers coalesced by the proxy; 0 on a member."),
  proxyEventsCoalescing: counter("etcd_grpc_proxy_events_coalescing_total", "Events coalesced by the proxy; 0 on a member."),
  proxyCacheKeys: gauge("etcd_grpc_proxy_cache_keys_total", "Ranges cached by the proxy; 0 on a member."),
  proxyCacheHits: gauge("etcd_grpc_proxy_cache_hits_total", "Hits of the proxy's cache; 0 on a member."),
  proxyCacheMisses: gauge("etcd_grpc_proxy_cache_misses_total", "Misses of the proxy's cache; 0 on a member."),
} as const satisfies MetricTable;

export type ServerMetrics = Metrics<typeof families>;

/** Creates every instrument of the table and adds it to the registry. */
export function createServerMetrics(registry: MetricsRegistry): ServerMetrics {
  return createMetrics(registry, families);
}
