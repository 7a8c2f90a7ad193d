/** The store: MVCC, leases, watches, membership, alarms, and apply, which drives them all. */

export type { ApplyContext, CommittedEntry } from "./apply/applier.ts";
export { ClusterChanges } from "./apply/cluster-changes.ts";
export {
  decodeConfState,
  encodeConfState,
  type StoredConfState,
} from "./apply/conf-state-json.ts";
export { PutAdmission } from "./apply/put-admission.ts";
export { LEASE_GRANT_COST_BYTES as leaseGrantCost, putCost, txnCost } from "./apply/quota.ts";
export {
  decodeV2Request,
  type V2Attributes,
  type V2Command,
  type V2Request,
} from "./apply/v2-request.ts";
export type { Auth } from "./auth/auth.ts";
export type { PasswordHasher } from "./auth/password-port.ts";
export { type SimpleTokens, tokenIndex } from "./auth/simple-tokens.ts";
export type { AppliedMarker, Backend, BucketName, RecordCopies } from "./backend-port.ts";
export { finishSteps } from "./finish-steps.ts";
export type { HistoryEvent, HistoryReader, RevisionEvents, RevisionSink } from "./interfaces.ts";
export { byteTextJson } from "./keyspace-v2/byte-text-json.ts";
export { ACCOUNTS_ROOT, Keyspace, USER_ROOT } from "./keyspace-v2/keyspace.ts";
export type { KeyspaceCounters, OperationCounter } from "./keyspace-v2/keyspace-counters.ts";
export { KeyspaceError, keyspaceErrors } from "./keyspace-v2/keyspace-error.ts";
export type {
  KeyspaceAction,
  KeyspaceEvent,
  ListingOptions,
  NodeView,
} from "./keyspace-v2/keyspace-event.ts";
export {
  EMPTY_KEYSPACE,
  type KeyspaceImage,
  readKeyspaceImage,
  writeKeyspaceImage,
} from "./keyspace-v2/keyspace-image.ts";
export { eventJson, type JsonOptions, longEventJson } from "./keyspace-v2/keyspace-json.ts";
export { KeyspaceRecords } from "./keyspace-v2/keyspace-records.ts";
export {
  applyKeyspaceRequest,
  encodeKeyspaceRequest,
  isInItsArea,
  type KeyspaceOutcome,
  type KeyspaceRequest,
} from "./keyspace-v2/keyspace-request.ts";
export type { KeyspaceWatch } from "./keyspace-v2/keyspace-watchers.ts";
export { type ByteText, cleanPath, treeOf } from "./keyspace-v2/tree-node.ts";
export type { PinnedRange } from "./kv/pinned-range.ts";
export type { PinnedRead, ReadRequest, RecordPosition } from "./kv/pinned-read.ts";
export { checkRange, checkRangeStream, isSortedRange } from "./kv/range-plan.ts";
export type { RangeChunk, RangeStream } from "./kv/range-stream.ts";
export {
  copyRecords,
  measureRecords,
  type RecordBatch,
} from "./kv/record-batch.ts";
export {
  checkDeleteRange,
  checkPut,
  checkTxn,
  isReadOnlyTxn,
  isSerializableTxn,
} from "./kv/txn-check.ts";
export {
  CHECKPOINTS_PER_ENTRY,
  EXPIRED_PER_PICK_UP,
  EXPIRED_RETRY_MS,
  MAX_TTL_SECONDS,
} from "./lease/lease-limits.ts";
export { type LeaseCounters, Lessor, type RenewOutcome, type TimeToLive } from "./lease/lessor.ts";
export { packKeys, visitPackedKeys } from "./lease/packed-keys.ts";
export { canonicalRequest } from "./log-entry/canonical-request.ts";
export { type Caller, EntryParser } from "./log-entry/entry-parser.ts";
export { wrapRequest } from "./log-entry/entry-writer.ts";
export { AuthField, operationNames, RequestField } from "./log-entry/request-fields.ts";
export {
  type BootstrapIdentity,
  bootstrapRejection,
  compareText,
  formatPeerUrls,
  type PeerUrl,
  type PeerUrlsByName,
  type ResolveHost,
  urlsDifference,
} from "./membership/bootstrap-check.ts";
export {
  parseInitialCluster,
  parseMemberUrl,
  parseMemberUrls,
  UrlError,
} from "./membership/cluster-urls.ts";
export { deriveClusterId, deriveMemberId, type Sha1 } from "./membership/member-id.ts";
export {
  attributesText,
  type ConfChangeContext,
  decodeConfChangeContext,
  decodeMember,
  encodeConfChangeContext,
  encodeMember,
  type Member,
  memberIdText,
  parseMemberId,
  raftAttributesText,
} from "./membership/member-json.ts";
export { DEFAULT_MAX_LEARNERS, Members, readMembership } from "./membership/members.ts";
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
} from "./membership/snapshot-tree.ts";
export type { KeyBrowser, RevisionPosition } from "./mvcc/key-browser.ts";
export type { StoredHash } from "./mvcc/kv-hash.ts";
export type { MvccCounters } from "./mvcc/mvcc-store.ts";
export { NO_VALUE, type SizeObserver } from "./mvcc/mvcc-store.ts";
export type { ReadSizes } from "./read-limits.ts";
export type { ApplyOutcome, CompactionRequested, StoreResponse } from "./response.ts";
export { type InstalledSnapshot, Store, type StoreOptions } from "./store.ts";
export { type EventParts, encodeEventField, fragmentEvents } from "./watch/event-encoding.ts";
export {
  type CatchUpState,
  type WatchCounters,
  WatchHub,
  type WatchOptions,
} from "./watch/watch-hub.ts";
export { DUPLICATE_WATCH_ID, watchRejection } from "./watch/watch-request.ts";
export type { WatchBatch, Watcher, WatchSink } from "./watch/watcher.ts";
