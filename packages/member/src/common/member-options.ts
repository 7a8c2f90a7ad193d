/** What a member is made from: settings, places on disk, and the world it lives in. */

import type { Clock, Random, Timers } from "@kvorum/base";
import type { PeerReceiver, PeerRequests, PeerTransport } from "@kvorum/peer";
import type { BackendEngine, FileSystem } from "@kvorum/storage";
import type { PasswordHasher, ReadSizes } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { EntryTimes } from "./entry-times.ts";
import type { FlowLimits } from "./limits.ts";
import type { MemberMetrics } from "./member-metrics.ts";
import type { RecordReaders } from "./record-readers.ts";

export type AutoCompactionPolicy =
  | { readonly mode: "periodic"; readonly windowMs: number }
  | { readonly mode: "revision"; readonly keepRevisions: number };

export interface MemberSettings {
  readonly name: string;
  /** Release whose behaviour this member has, as in `3.7.1`. Production passes SERVER_VERSION. */
  readonly serverVersion: string;
  readonly advertisePeerUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];

  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly preVote: boolean;
  /** Go on alone: everybody else is removed from the cluster, for good. */
  readonly forceNewCluster: boolean;
  /** Shorten the first wait for an election once the others are connected. */
  readonly initialElectionTickAdvance: boolean;
  /** Refuse changes of the membership that could cost the quorum. */
  readonly strictReconfigCheck: boolean;
  /** Applied entries between two snapshots of the log. */
  readonly snapshotCount: number;
  /** Entries kept in memory behind a snapshot, for followers that are a little late. */
  readonly snapshotCatchUpEntries: number;

  readonly maxRequestBytes: number;
  /** As configured: 0 stands for the default of 2 GiB, a negative number for no quota. */
  readonly quotaBackendBytes: number;
  readonly maxLearners: number;
  readonly backendBatchIntervalMs: number;
  readonly backendBatchLimit: number;
  readonly compactionBatchLimit: number;
  readonly compactionSleepIntervalMs: number;
  /** Null: only when asked. */
  readonly autoCompaction: AutoCompactionPolicy | null;
  /** Feature gate FastLeaseKeepAlive: a known lease is renewed without catching up first. */
  readonly fastLeaseKeepAlive: boolean;
  /** Feature gate LeaseCheckpoint: what remains of long leases is written down each five minutes. */
  readonly leaseCheckpoints?: boolean;
  /** Feature gate LeaseCheckpointPersist: below cluster version 3.6 too. */
  readonly leaseCheckpointsPersist?: boolean;
  /** Feature gate PriorityRequest: leases end though other requests are refused for overload. */
  readonly priorityRequests?: boolean;
  /** Between two comparisons of the members' keys by the leader; 0: none. */
  readonly corruptCheckMs: number;
  /** Between two comparisons of the hashes that compactions left; 0: none. */
  readonly compactHashCheckMs: number;
  /** Between two looks of the leader whether a downgrade is over; 0: none. */
  readonly downgradeCheckMs: number;
  readonly maxWalFiles: number;
  readonly maxSnapshotFiles: number;
  readonly warningApplyDurationMs: number;
  /** Milliseconds that a simple token lives without use; 300,000 by default. */
  readonly authTokenTtlMs?: number;
  /** Chunk sizes of large reads; for the simulator. */
  readonly readSizes?: Partial<ReadSizes>;
  /** Gives the member a separate scheduler with this budget; for the simulator. */
  readonly jobSliceMs?: number;
  /** Bounds of what is on its way; for the simulator. */
  readonly flowLimits?: Partial<FlowLimits>;
  /** Acknowledged is no longer durable. For tests and throw-away members only. */
  readonly unsafeNoFsync: boolean;
}

/** Who the member is when it starts without any data; decided before it opens its disk. */
export type Bootstrap =
  | {
      /** It bootstraps a cluster with these members, itself among them. */
      readonly kind: "new";
      readonly memberId: bigint;
      readonly clusterId: bigint;
      readonly members: readonly BootstrapMember[];
    }
  | {
      /** It joins a cluster that has it as a member already; the leader will send it the log. */
      readonly kind: "join";
      readonly memberId: bigint;
      readonly clusterId: bigint;
      /** As the cluster has them. */
      readonly members: readonly BootstrapMember[];
    };

export interface BootstrapMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/**
 * Everything outside of a member that it can reach: the six seams of the simulator. Production
 * gives it the machine's (open-member.ts), the simulator its own.
 */
export interface MemberWorld {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: MemberMetrics;
  /** 64 bits that differ from start to start: the seed of hash tables. */
  readonly hashSeed: number;
  readonly fileSystem: FileSystem;
  /** Needed where members of etcd 3.4 may put passwords into the log in clear text. */
  readonly passwordHasher?: PasswordHasher;
  readonly engine: BackendEngine;
  /** Fetches the records of large responses. By default the main thread does. */
  readonly readers?: RecordReaders;
  /** Where requests are traced: it learns when entries are written and applied. */
  readonly entryTimes?: EntryTimes | undefined;
  /** Called repeatedly while the v2 store is loaded into memory, with its size so far. */
  readonly onV2Loading?: (sizeBytes: number) => void;
  /** Called once, while the member opens; nothing is sent before the member starts. */
  readonly openTransport: (
    identity: { readonly memberId: bigint; readonly clusterId: bigint },
    receiver: PeerReceiver,
  ) => PeerTransport;
  readonly peerRequests: PeerRequests;
}

/** Directories of one member; `storage` fills them. */
export interface MemberDirectories {
  readonly dataDir: string;
  /** Apart from the data directory, or null. */
  readonly walDir: string | null;
}

/** The version whose behaviour this server has. */
export const SERVER_VERSION = "3.7.1";
/** Cluster and storage version: the same without the patch. */
export const CLUSTER_VERSION = "3.7.0";
export const DEFAULT_QUOTA_BYTES = 2 ** 31;
