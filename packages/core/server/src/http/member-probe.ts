/**
 * The member state that the HTTP endpoints query. Implemented by the member. No method may throw.
 */

export interface MemberProbe {
  /** The server's own version, such as `3.7.1`. */
  readonly serverVersion: string;
  /** The agreed cluster version, such as `3.7.0`, or null if not yet decided. */
  clusterVersion(): string | null;
  /** The storage version, such as `3.7.0`, or null if the stored data has no version. */
  storageVersion(): string | null;
  /** Returns the kinds of the alarms that are active on any member. */
  alarms(): readonly AlarmKind[];
  hasLeader(): boolean;
  isLearner(): boolean;
  /** Whether a WAL sync is overdue. Reads may still succeed. */
  isDiskStalled(): boolean;
  isAuthEnabled(): boolean;
  /**
   * Performs a keys-only read of one key as root. Resolves on success, or rejects with a
   * RequestError no later than the request timeout.
   */
  read(consistency: "serializable" | "linearizable"): Promise<void>;
  raftStatus(): RaftStatus;
}

export type AlarmKind = "NOSPACE" | "CORRUPT" | "UNKNOWN";

export interface RaftStatus {
  readonly id: bigint;
  readonly term: number;
  /** 0n for none. */
  readonly vote: bigint;
  readonly commit: number;
  /** 0n for none. */
  readonly lead: bigint;
  readonly raftState: "StateFollower" | "StatePreCandidate" | "StateCandidate" | "StateLeader";
  readonly applied: number;
  /** Only on the leader. */
  readonly progress: ReadonlyMap<bigint, RaftProgress>;
  /** 0n for none. */
  readonly leadTransferee: bigint;
}

export interface RaftProgress {
  readonly match: number;
  readonly next: number;
  readonly state: "StateProbe" | "StateReplicate" | "StateSnapshot";
}
