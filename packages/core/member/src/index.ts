/** A single replica, hosted by the server's listeners and services or by the simulator. */

export { OutdatedRelease } from "./cluster/cluster-version.ts";
export { MemberRemoved } from "./cluster/self-removal.ts";
export { releaseRejection } from "./cluster/version-monitor.ts";
export { CallbackWaiter } from "./common/callback-waiter.ts";
export { type EntryPhases, EntryTimes } from "./common/entry-times.ts";
export type {
  IsolationState,
  IsolationView,
  KeyspaceSettled,
  Leases,
  RedirectFilter,
  RequestOrigin,
  Waiter,
} from "./common/interfaces.ts";
export { requestTimeoutMs } from "./common/limits.ts";
export {
  type AutoCompactionPolicy,
  type Bootstrap,
  type BootstrapMember,
  CLUSTER_VERSION,
  DEFAULT_QUOTA_BYTES,
  type MemberDirectories,
  type MemberEnvironment,
  type MemberSettings,
  SERVER_VERSION,
} from "./common/member-options.ts";
export type { FetchRequest, FetchResult, RecordReaders } from "./common/record-readers.ts";
export { isExportFile } from "./disk/database-export.ts";
export type { StreamedDatabase } from "./disk/database-stream.ts";
export { databaseSizeFields } from "./disk/defragmentation.ts";
export { minLeaseTtlSeconds } from "./disk/disk.ts";
export { replayMembership, UnsupportedEntry } from "./disk/membership-replay.ts";
export { planRecovery, RECOVERY_MARGIN, recover } from "./disk/recovery.ts";
export { type RecoveryIntent, RecoveryIntentFile } from "./disk/recovery-intent.ts";
export { readSurvivor, type Survivor } from "./disk/survivor.ts";
export type { AppliedListener } from "./log/applied-log.ts";
export { PendingRequests } from "./log/pending-requests.ts";
export { RequestIds } from "./log/request-ids.ts";
export { Member, type MemberEvents, type MemberStatus } from "./member.ts";
export { peerServices } from "./peer-services.ts";
export type { AppendStatistics, AppendTraffic } from "./peers/append-statistics.ts";
export { openCommitThread } from "./reads/commit-thread.ts";
export type { ChunkedCall, LargeReadCaller } from "./reads/large-read.ts";
export type { LargeReads } from "./reads/large-reads.ts";
export { threadReaders } from "./reads/thread-readers.ts";
