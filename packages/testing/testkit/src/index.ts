/** The test and benchmark harness. Only tests, `sim` and `bench` import it. */

export {
  drillLimitMs,
  freePorts,
  HANG_LIMIT_MS,
  IS_DRILL,
  repositoryRoot,
  searchSeeds,
  seedSetting,
  sharedPath,
  skipWithoutShared,
  testSeed,
  testSeeds,
  until,
} from "@kvorum/base/testing";
export { endInput } from "./child-input.ts";
export {
  type Agreement,
  Cluster,
  type ClusterOptions,
  messageOf,
  pause,
  withCluster,
} from "./cluster/cluster.ts";
export { ClusterMember, type MemberPlace } from "./cluster/cluster-member.ts";
export {
  clusterProgram,
  clusterPrograms,
  kindsUnderTest,
  type ProgramKind,
  skipWithoutPrograms,
} from "./cluster/cluster-programs.ts";
export { cutOff, GO_WORKLOAD, runGoWorkload, type WorkloadSample } from "./cluster/go-workload.ts";
export type { LinkShape } from "./cluster/link.ts";
export { NamespaceNetwork } from "./cluster/network-namespaces.ts";
export { TcpRelay } from "./cluster/tcp-relay.ts";
export { checkAgreement } from "./history/agreement-checker.ts";
export {
  type CheckOptions,
  type CheckReport,
  checkHistory,
  violationsText,
} from "./history/check-history.ts";
export type {
  Call,
  CommittedLog,
  CommittedRevision,
  History,
  MemberHash,
  Messages,
  Method,
  Operation,
  OperationOf,
  Outcome,
  Watch,
  WatchReceipt,
  WatchSegment,
} from "./history/history.ts";
export { HistoryFormError, HistoryReader, historyLines } from "./history/history-file.ts";
export { errorCodeOf, HistoryRecorder } from "./history/history-recorder.ts";
export { checkLeases, type LeaseCheckOptions } from "./history/lease-checker.ts";
export { checkLocks } from "./history/lock-checker.ts";
export { plainText } from "./history/operation-text.ts";
export {
  DELETE,
  type Evaluation,
  type LoggedEvent,
  ReferenceModel,
} from "./history/reference-model.ts";
export {
  checkRevisionOrder,
  type RevisionOrderOptions,
  type RevisionOrderReport,
} from "./history/revision-order-checker.ts";
export {
  checkTransactionCycles,
  type ListTransaction,
  listTransactions,
} from "./history/transaction-cycle-checker.ts";
export type { LeaseEnd } from "./history/unacknowledged-revisions.ts";
export type { PromiseId, Violation, ViolationKind } from "./history/violation.ts";
export {
  checkWatches,
  resumeRevision,
  type WatchCheckOptions,
} from "./history/watch-checker.ts";
export {
  defaultWorkloadPrefix,
  isPlainPage,
  listKeyPrefix,
  WorkloadClient,
  type WorkloadOptions,
  type WorkloadProfile,
  type WorkloadStep,
  workloadProfiles,
} from "./history/workload.ts";
export { type ConsulProcess, startConsul } from "./process/consul-process.ts";
export {
  type ExitState,
  isHealthy,
  type MemberOptions,
  MemberProcess,
  StartError,
} from "./process/member-process.ts";
export { PeerProcess } from "./process/peer-process.ts";
export { findExecutable, findProgram, skipWithout } from "./process/programs.ts";
export {
  type BuiltRelease,
  buildRelease,
  LAST_RELEASE,
  type Release,
  skipWithoutRelease,
} from "./process/releases.ts";
export { describeExit, ServerChild } from "./process/server-child.ts";
export {
  etcd37Server,
  goServer,
  isOldEtcd,
  kvorumServer,
  referenceServer,
  type ServerCommand,
  serverUnderTest,
} from "./process/server-command.ts";
export { type FaultPlan, StartFaults, SystemCallFaults } from "./process/system-call-faults.ts";
export { TemporaryDirectory } from "./process/temporary-directory.ts";
export {
  type CallOptions,
  etcdMethod,
  RawClient,
  type RawReply,
  RawStream,
} from "./raw/client.ts";
export {
  type CallSink,
  CallTemplate,
  type ConnectOptions,
  RawConnection,
} from "./raw/connection.ts";
export { type HeaderField, HpackDecoder, HpackEncoder, type ResponseHeaders } from "./raw/hpack.ts";
export {
  type CertificateFiles,
  type KeyType,
  OpensslCa,
  replacePair,
  serialOf,
} from "./tls/openssl-ca.ts";
