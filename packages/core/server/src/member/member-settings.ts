/** Extracts the member's settings from the server configuration. */

import { type AutoCompactionPolicy, SERVER_VERSION } from "@kvorum/member";
import type { MemberSettings } from "../calls/grpc-member.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { parseCompactionRetention } from "../config/start-checks.ts";

/** The settings that only the simulator overrides. */
type SimulatorSetting =
  | "comparesHistories"
  | "largeStoreBytes"
  | "readSizes"
  | "jobSliceMs"
  | "flowLimits"
  | "watchLimits"
  | "entryRing"
  | "snapshotIntervals";

/** Every other setting is required here, so that the type checker reports a missing one. */
export function toMemberSettings(
  config: ServerConfig,
): Required<Omit<MemberSettings, SimulatorSetting>> {
  return {
    name: config.name,
    serverVersion: SERVER_VERSION,
    advertisePeerUrls: config.initialAdvertisePeerUrls.map((url) => url.text),
    advertiseClientUrls: config.advertiseClientUrls.map((url) => url.text),
    heartbeatIntervalMs: config.heartbeatIntervalMs,
    electionTimeoutMs: config.electionTimeoutMs,
    preVote: config.preVote,
    redirectWhenIsolated: config.redirectWhenIsolated,
    fastFailover: config.fastFailover,
    initialCorruptCheck: config.featureGates.InitialCorruptCheck,
    corruptCheckMs: config.corruptCheckTimeMs,
    compactHashCheckMs: config.featureGates.CompactHashCheck ? config.compactHashCheckTimeMs : 0,
    leaseCheckpoints: config.featureGates.LeaseCheckpoint,
    leaseCheckpointsPersist: config.featureGates.LeaseCheckpointPersist,
    priorityRequests: config.featureGates.PriorityRequest,
    downgradeCheckMs: config.downgradeCheckTimeMs,
    forceNewCluster: config.forceNewCluster,
    initialElectionTickAdvance: config.initialElectionTickAdvance,
    strictReconfigCheck: config.strictReconfigCheck,
    snapshotCount: config.snapshotCount,
    snapshotCatchUpEntries: config.snapshotCatchupEntries,
    catchUpLogBytes: config.catchUpLogBytes,
    maxRequestBytes: config.maxRequestBytes,
    maxTxnOps: config.maxTxnOps,
    quotaBackendBytes: config.quotaBackendBytes,
    forbidsV2Writes: config.forbidsV2Writes,
    maxLearners: config.maxLearners,
    backendBatchIntervalMs: config.backendBatchIntervalMs,
    backendBatchLimit: config.backendBatchLimit,
    defersSmallCommits: config.defersSmallCommits,
    compactionBatchLimit: config.compactionBatchLimit,
    compactionSleepIntervalMs: config.compactionSleepIntervalMs,
    autoCompaction: toAutoCompaction(config),
    maxWalFiles: config.maxWals,
    maxSnapshotFiles: config.maxSnapshots,
    warningApplyDurationMs: config.warningApplyDurationMs,
    authTokenTtlMs: config.authTokenTtlSeconds * 1000,
    trustsClientCertificates: config.clientTls.clientCertAuth,
    isInMemory: config.inMemory,
    unsafeNoFsync: config.unsafeNoFsync,
  };
}

function toAutoCompaction(config: ServerConfig): AutoCompactionPolicy | null {
  const retention = parseCompactionRetention(
    config.autoCompactionMode,
    config.autoCompactionRetention,
  );
  if (retention === null) return null;
  return retention.mode === "periodic"
    ? { mode: "periodic", windowMs: retention.periodMs }
    : { mode: "revision", keepRevisions: retention.revisionsCount };
}
