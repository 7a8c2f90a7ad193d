/** The store: MVCC, leases, watches, membership, alarms, and apply, which drives them all. */

export { Alarms } from "./alarm/alarms.ts";
export type { CommittedEntry } from "./apply/applier.ts";
export { ClusterChanges } from "./apply/cluster-changes.ts";
export {
  decodeConfState,
  encodeConfState,
  type StoredConfState,
} from "./apply/conf-state-json.ts";
export { withoutRemainingTtls, withoutV2Request } from "./apply/go-entries.ts";
export { PutAdmission } from "./apply/put-admission.ts";
export { LEASE_GRANT_COST_BYTES as leaseGrantCost, txnCost } from "./apply/quota.ts";
export { decodeV2Request } from "./apply/v2-request.ts";
export type { Auth } from "./auth/auth.ts";
export type { PasswordHasher } from "./auth/password-port.ts";
export type { Denial } from "./auth/permission-checks.ts";
export { SharedTokens } from "./auth/shared-tokens.ts";
export { tokenIndex } from "./auth/simple-tokens.ts";
export type {
  AppliedMarker,
  Backend,
  ChecksumSlice,
  RecordCopies,
  RecordSink,
  RevisionSource,
  SliceChecksum,
} from "./backend-port.ts";
export { type BucketName, ETCD_BUCKETS } from "./backend-port.ts";
export { byteTextJson, decodeByteText } from "./keyspace-v2/byte-text-json.ts";
export { ACCOUNTS_ROOT, Keyspace, USER_ROOT } from "./keyspace-v2/keyspace.ts";
export { KeyspaceError, keyspaceErrors } from "./keyspace-v2/keyspace-error.ts";
export type { KeyspaceEvent } from "./keyspace-v2/keyspace-event.ts";
export {
  EMPTY_KEYSPACE,
  type KeyspaceImage,
  readKeyspaceImage,
  writeKeyspaceImage,
} from "./keyspace-v2/keyspace-image.ts";
export { eventJson, longEventJson } from "./keyspace-v2/keyspace-json.ts";
export { KeyspaceRecords } from "./keyspace-v2/keyspace-records.ts";
export {
  encodeKeyspaceRequest,
  isInItsArea,
  type KeyspaceOutcome,
  type KeyspaceRequest,
} from "./keyspace-v2/keyspace-request.ts";
export type { KeyspaceWatch } from "./keyspace-v2/keyspace-watchers.ts";
export { type ByteText, cleanPath, treeOf } from "./keyspace-v2/tree-node.ts";
export type { PinnedRange } from "./kv/pinned-range.ts";
export type { PinnedRead, ReadRequest, RecordPosition } from "./kv/pinned-read.ts";
export type { TxnPreview, Work } from "./kv/preview.ts";
export { checkRange, checkRangeStream, isSortedRange } from "./kv/range-plan.ts";
export {
  copyRecords,
  measureRecords,
  type RecordBatch,
} from "./kv/record-batch.ts";
export { checkDeleteRange, checkTxn, isReadOnlyTxn, isSerializableTxn } from "./kv/txn-check.ts";
export { hasRanges } from "./kv/txn-size.ts";
export { CHECKPOINTS_PER_ENTRY } from "./lease/lease-limits.ts";
export { Lessor, leaseKey, type RenewOutcome } from "./lease/lessor.ts";
export { visitPackedKeys } from "./lease/packed-keys.ts";
export { authFieldOf } from "./log-entry/auth-field.ts";
export { canonicalRequest } from "./log-entry/canonical-request.ts";
export { type Caller, EntryParser } from "./log-entry/entry-parser.ts";
export { wrapRequest } from "./log-entry/entry-writer.ts";
export { AuthField, operationNames, RequestField } from "./log-entry/request-fields.ts";
export {
  type BootstrapIdentity,
  bootstrapRejection,
  compareText,
  type PeerUrl,
  type ResolveHost,
  urlsDifference,
} from "./membership/bootstrap-check.ts";
export { parseInitialCluster, parseMemberUrls, UrlError } from "./membership/cluster-urls.ts";
export { deriveClusterId, deriveMemberId } from "./membership/member-id.ts";
export {
  attributesText,
  decodeConfChangeContext,
  encodeConfChangeContext,
  encodeMember,
  type Member,
  memberIdText,
  parseMemberId,
} from "./membership/member-json.ts";
export { Members, readMembership } from "./membership/members.ts";
export {
  checkAddMember,
  checkLastVoter,
  checkPromoteMember,
  checkRemoveMember,
  type ReconfigurationView,
} from "./membership/reconfiguration.ts";
export {
  decodeSnapshotTree,
  encodeSnapshotTree,
  type MembershipState,
  type SnapshotTree,
  UNUSED_ACCOUNTS,
} from "./membership/snapshot-tree.ts";
export { FINISHED_COMPACT_REVISION, SCHEDULED_COMPACT_REVISION } from "./mvcc/compactor.ts";
export { isCheckpointRecord } from "./mvcc/index-checkpoint.ts";
export { type Interval, IntervalList } from "./mvcc/interval-list.ts";
export type { KeyBrowser, RevisionPosition } from "./mvcc/key-browser.ts";
export type { StoredHash } from "./mvcc/kv-hash.ts";
export { LiveKeyCount } from "./mvcc/live-key-count.ts";
export { NO_VALUE, type SizeObserver } from "./mvcc/mvcc-store.ts";
export { type IndexSource, loadKeyIndex, type StoredIndex } from "./mvcc/restore.ts";
export { hasRestoreMark, writeRestoreMark } from "./mvcc/restore-mark.ts";
export { writeRevisionBump } from "./mvcc/revision-bump.ts";
export { scrubRecords } from "./mvcc/scrub.ts";
export type { ReadSizes } from "./read-limits.ts";
export { ReadTimer } from "./read-timer.ts";
export type { ApplyOutcome, StoreResponse } from "./response.ts";
export { Store, type StoreOptions } from "./store.ts";
export { fragmentEvents } from "./watch/event-encoding.ts";
export { type CatchUpState, WatchHub } from "./watch/watch-hub.ts";
export type { WatchLimits } from "./watch/watch-limits.ts";
export { DUPLICATE_WATCH_ID, watchRejection } from "./watch/watch-request.ts";
export type { WatchBatch, Watcher, WatchSink } from "./watch/watcher.ts";
