/** The inputs for constructing a member: settings, directories and environment. */

import type { Clock, Random, Timers } from "@kvorum/base";
import type { PeerReceiver, PeerRequests, PeerTransport } from "@kvorum/peer";
import type { BackendEngine, FileSystem } from "@kvorum/storage";
import type { PasswordHasher, ReadSizes, WatchLimits } from "@kvorum/store";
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
  /**
   * The etcd release that this member emulates, such as `3.7.1`. Production passes SERVER_VERSION.
   */
  readonly serverVersion: string;
  readonly advertisePeerUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];

  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly preVote: boolean;
  /** Start an election as soon as the leader's process has exited. Requires `preVote`. */
  readonly fastFailover: boolean;
  /** Continue as a single-member cluster, permanently removing all other members. */
  readonly forceNewCluster: boolean;
  /** Shorten the first election timeout once peers are connected. */
  readonly initialElectionTickAdvance: boolean;
  /** Reject membership changes that could cause quorum loss. */
  readonly strictReconfigCheck: boolean;
  /** Number of applied entries between log snapshots. */
  readonly snapshotCount: number;
  /** Number of entries before a snapshot that are kept in memory for slightly lagging followers. */
  readonly snapshotCatchUpEntries: number;
  /**
   * A follower that lacks at most this many bytes of the WAL receives no snapshot. If 0 or absent,
   * the limit is derived from the store's size.
   */
  readonly catchUpLogBytes?: number;

  readonly maxRequestBytes: number;
  /**
   * The configured quota: 0 means the default of 2 GiB, and a negative number disables the quota.
   */
  readonly quotaBackendBytes: number;
  /** Rejects v2 writes, as --v2-deprecation=write-only does in Go etcd. */
  readonly forbidsV2Writes?: boolean;
  readonly maxLearners: number;
  readonly backendBatchIntervalMs: number;
  readonly backendBatchLimit: number;
  /** Whether a small batch may wait for several batch intervals. */
  readonly defersSmallCommits?: boolean;
  readonly compactionBatchLimit: number;
  readonly compactionSleepIntervalMs: number;
  /** Null disables automatic compaction. */
  readonly autoCompaction: AutoCompactionPolicy | null;
  /**
   * Feature gate LeaseCheckpoint: checkpoints the remaining TTL of long leases every five minutes.
   */
  readonly leaseCheckpoints?: boolean;
  /**
   * Feature gate LeaseCheckpointPersist: persists lease checkpoints even if the cluster version is
   * below 3.6.
   */
  readonly leaseCheckpointsPersist?: boolean;
  /**
   * Feature gate PriorityRequest: lease revocations are accepted even while other requests are
   * rejected because of overload.
   */
  readonly priorityRequests?: boolean;
  /** Feature gate InitialCorruptCheck: a startup also compares the hashes, and waits longer for them. */
  readonly initialCorruptCheck?: boolean;
  /** False disables the comparison of histories; for the simulator. */
  readonly comparesHistories?: boolean;
  /** If not 0, the interval at which the leader checks its peers' histories and raises CORRUPT. */
  readonly corruptCheckMs: number;
  /** Interval between compact hash checks; 0 disables them. */
  readonly compactHashCheckMs: number;
  /** Interval between the leader's checks for a finished downgrade; 0 disables them. */
  readonly downgradeCheckMs: number;
  readonly maxWalFiles: number;
  readonly maxSnapshotFiles: number;
  readonly warningApplyDurationMs: number;
  /** Idle TTL of a simple token in milliseconds; 300,000 by default. */
  readonly authTokenTtlMs?: number;
  /** Overrides the size at which a store is treated as large; for the simulator. */
  readonly largeStoreBytes?: number;
  /** Chunk sizes of large reads; for the simulator. */
  readonly readSizes?: Partial<ReadSizes>;
  /** Gives the member a separate scheduler with this budget; for the simulator. */
  readonly jobSliceMs?: number;
  /** Overrides the limits on in-flight data; for the simulator. */
  readonly flowLimits?: Partial<FlowLimits>;
  /** Overrides the limits on the delivery of watch events; for the simulator. */
  readonly watchLimits?: Partial<WatchLimits>;
  /** Overrides the capacity of the ring buffer of recent entries; for the simulator. */
  readonly entryRing?: { readonly maxBytes: number; readonly maxEntries: number };
  /** Overrides the minimum interval between snapshots, and that between purges; for the simulator. */
  readonly snapshotIntervals?: { readonly minMs: number; readonly purgeMs: number };
  /** Skips fsync, so acknowledged writes are not durable. For tests and disposable members only. */
  readonly unsafeNoFsync: boolean;
}

/** The identity of a member that starts without data. Determined before its disk is opened. */
export type Bootstrap =
  | {
      /** Bootstraps a new cluster with `members`, which include this member. */
      readonly kind: "new";
      readonly memberId: bigint;
      readonly clusterId: bigint;
      readonly members: readonly BootstrapMember[];
    }
  | {
      /**
       * Joins a cluster to which this member was already added. The leader will send it the log.
       */
      readonly kind: "join";
      readonly memberId: bigint;
      readonly clusterId: bigint;
      /** The members as reported by the cluster. */
      readonly members: readonly BootstrapMember[];
    };

export interface BootstrapMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/**
 * All of a member's external dependencies: the six interfaces that the simulator replaces.
 * Production passes the real implementations (open-member.ts).
 */
export interface MemberEnvironment {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: MemberMetrics;
  /** Hash table seed: 64 bits that differ on every startup. */
  readonly hashSeed: number;
  readonly fileSystem: FileSystem;
  /** The JavaScript heap, which scales the limits on unsynced entries. Unlimited by default. */
  readonly heap?: { readonly limitBytes: number };
  /** Required if etcd 3.4 members may write plaintext passwords to the log. */
  readonly passwordHasher?: PasswordHasher;
  readonly engine: BackendEngine;
  /**
   * Threads that fetch the records of large responses. By default, the main thread fetches them.
   */
  readonly readers?: RecordReaders;
  /** Set if requests are traced. Records when entries are written and applied. */
  readonly entryTimes?: EntryTimes | undefined;
  /** Called repeatedly while the v2 store is loaded into memory, with its size so far. */
  readonly onV2Loading?: (sizeBytes: number) => void;
  /**
   * Creates the peer transport. Called once, while the member is being opened. No messages are sent
   * until the member starts.
   */
  readonly openTransport: (
    identity: { readonly memberId: bigint; readonly clusterId: bigint },
    receiver: PeerReceiver,
  ) => PeerTransport;
  readonly peerRequests: PeerRequests;
}

/** A member's directories. The `storage` package manages their contents. */
export interface MemberDirectories {
  readonly dataDir: string;
  /** A separate WAL directory, or null to use the data directory. */
  readonly walDir: string | null;
}

/** The etcd version that this server emulates. */
export const SERVER_VERSION = "3.7.1";
/** Cluster and storage version: SERVER_VERSION with a patch level of 0. */
export const CLUSTER_VERSION = "3.7.0";
export const DEFAULT_QUOTA_BYTES = 2 ** 31;
