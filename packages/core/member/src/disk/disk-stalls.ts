/**
 * Decides what a member does about its slow or stalled disk, and owns the thresholds. It reads no
 * clock and performs no action. docs/decisions/0015-apply-before-local-sync.md.
 */

import { DiskLag } from "./disk-lag.ts";

const STALLED_SYNC_MS = 5000;

/**
 * A leader hands over once its log is this far behind the followers' logs. A store commit that hangs
 * on the same disk would stop the member after 60 s.
 */
const MAX_LEADER_STALL_MS = 50_000;

/** A healthy quorum commits an entry within this many ticks. */
const COMMIT_TICKS = 5;

/** Whether a WAL sync is so old that its member is unhealthy, although it may still serve. */
export function isStalledSync(ageMs: number): boolean {
  return ageMs >= STALLED_SYNC_MS;
}

export interface StallSettings {
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  /** How long a follower's disk may keep it from applying an entry until the follower is behind. */
  readonly behindTicks: number;
}

/** The member's state at one tick. */
export interface DiskSample {
  readonly isLeader: boolean;
  /** The time since the previous tick. */
  readonly elapsedMs: number;
  readonly log: Readonly<
    Record<"lastIndex" | "storedIndex" | "appliedIndex" | "committedIndex", number>
  >;
  /** The highest index that is known to be committed, which a follower's log may not reach. */
  readonly clusterIndex: number;
}

/** Another member, as the leader sees it. */
export interface PeerState {
  readonly isLearner: boolean;
  readonly isConnected: boolean;
}

export class DiskStalls {
  readonly #settings: StallSettings;
  /** Entries that cannot be applied before their sync, in any role and as the leader. */
  readonly #unapplied = new DiskLag();
  readonly #unappliedAsLeader = new DiskLag();
  /** Entries that the leader has not synced, even if it has applied them. */
  readonly #unsynced = new DiskLag();
  #isLeader = false;

  constructor(settings: StallSettings) {
    this.#settings = settings;
  }

  tick({ isLeader, elapsedMs, log, clusterIndex }: DiskSample): void {
    const { lastIndex: last, storedIndex: stored, committedIndex: committed } = log;
    const usable = Math.max(stored, log.appliedIndex);
    this.#isLeader = isLeader;
    this.#unapplied.tick({ last, stored: usable, committed: clusterIndex });
    if (!isLeader) {
      this.#unappliedAsLeader.reset();
      this.#unsynced.reset();
      return;
    }
    this.#unappliedAsLeader.tick({ last, stored: usable, committed });
    // A busy member skips ticks, which must not delay its handover.
    const ticks = elapsedMs / this.#settings.heartbeatIntervalMs;
    this.#unsynced.tick({ last, stored, committed }, ticks);
  }

  /** Whether this follower is behind because its disk keeps it from applying entries. */
  get blocksApplying(): boolean {
    return !this.#isLeader && this.#unapplied.exceeds(this.#settings.behindTicks);
  }

  /** Whether the leader may have stopped sending entries because this follower acknowledges none. */
  mayMissEntries(syncAgeMs: number): boolean {
    return syncAgeMs > this.#settings.heartbeatIntervalMs;
  }

  /** Whether clients' writes must wait, because they would commit and then time out. */
  holdsClientWrites(syncAgeMs: number, isBehind: boolean): boolean {
    return isBehind && syncAgeMs >= this.#settings.electionTimeoutMs;
  }

  /**
   * Returns why the leader should hand over, or null if it should not.
   * @param peers - called only if the disk is slow.
   */
  handoverReason(peers: () => readonly PeerState[]): string | null {
    const { electionTimeoutMs, heartbeatIntervalMs } = this.#settings;
    const electionTicks = Math.floor(electionTimeoutMs / heartbeatIntervalMs);
    const cannotApply = this.#unappliedAsLeader.exceeds(electionTicks);
    const isOverdue = this.#unsynced.exceeds(MAX_LEADER_STALL_MS / heartbeatIntervalMs);
    if (!cannotApply && !isOverdue) return null;
    // Without a quorum of the others, no successor could be elected, and reads would stop too.
    const voters = peers().filter(({ isLearner }) => !isLearner);
    if (voters.filter(({ isConnected }) => isConnected).length <= (voters.length + 1) / 2)
      return null;
    if (this.#unsynced.hasStoppedCommitting(COMMIT_TICKS)) return null;
    return "the local disk is behind the followers' disks";
  }
}
