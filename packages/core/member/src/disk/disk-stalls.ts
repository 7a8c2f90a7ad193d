/**
 * Decides what a member does about its slow or stalled disk, and owns the thresholds. It reads no
 * clock and performs no action. docs/decisions/0015-apply-before-local-sync.md.
 */

import { DiskLag } from "./disk-lag.ts";

const STALLED_SYNC_MS = 5000;

/**
 * How long a leader's disk may delay a snapshot or a store commit. A store commit that hangs for 60 s
 * stops the member.
 */
const MAX_LEADER_STALL_MS = 50_000;

/** A healthy quorum commits an entry within this many ticks. */
const COMMIT_TICKS = 5;

const SNAPSHOT_WAITS = "a snapshot for another member waits for the local disk";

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
  /** The ages of the WAL sync and of the store commit in progress, or 0. */
  readonly syncAgeMs: number;
  readonly commitAgeMs: number;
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
  readonly isStalled: boolean;
  readonly needsSnapshot: boolean;
}

/** A vote must be synced, so a stalled voter cannot grant one. */
function canVote({ isLearner, isConnected, isStalled }: PeerState): boolean {
  return !isLearner && isConnected && !isStalled;
}

export function canLead(peer: PeerState): boolean {
  return canVote(peer) && !peer.needsSnapshot;
}

export class DiskStalls {
  readonly #settings: StallSettings;
  /** Entries that cannot be applied before their sync, in any role and as the leader. */
  readonly #unapplied = new DiskLag();
  readonly #unappliedAsLeader = new DiskLag();
  /** Entries that the leader has not synced, even if it has applied them. */
  readonly #unsynced = new DiskLag();
  #isLeader = false;
  #isSyncStalled = false;
  #isCommitHung = false;
  #hasLeaderChangedDuringSync = false;

  constructor(settings: StallSettings) {
    this.#settings = settings;
  }

  tick({ isLeader, elapsedMs, syncAgeMs, commitAgeMs, log, clusterIndex }: DiskSample): void {
    const { lastIndex: last, storedIndex: stored, committedIndex: committed } = log;
    const usable = Math.max(stored, log.appliedIndex);
    this.#isLeader = isLeader;
    this.#isSyncStalled = isStalledSync(syncAgeMs);
    this.#isCommitHung = commitAgeMs >= MAX_LEADER_STALL_MS;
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

  /**
   * Call when another member becomes the leader of a new term. It sends no entries after its first
   * append until this member has acknowledged that append, which waits for the disk.
   */
  leaderChanged(syncAgeMs: number): void {
    this.#hasLeaderChangedDuringSync = syncAgeMs > 0;
  }

  synced(): void {
    this.#hasLeaderChangedDuringSync = false;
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
    if (this.#hasLeaderChangedDuringSync && isStalledSync(syncAgeMs)) return true;
    return isBehind && syncAgeMs >= this.#settings.electionTimeoutMs;
  }

  /**
   * Returns why the leader should hand over, or null if it should not. A stall that it can hide is
   * not a reason, because it could no longer serve its clients as a follower.
   * @param listPeers - called only if the disk is slow.
   */
  handoverReason(listPeers: () => readonly PeerState[]): string | null {
    const { electionTimeoutMs, heartbeatIntervalMs } = this.#settings;
    const electionTicks = Math.floor(electionTimeoutMs / heartbeatIntervalMs);
    const cannotApply = this.#unappliedAsLeader.exceeds(electionTicks);
    const isOverdue = this.#unsynced.exceeds(MAX_LEADER_STALL_MS / heartbeatIntervalMs);
    const isSlow = cannotApply || isOverdue || this.#isSyncStalled || this.#isCommitHung;
    if (!this.#isLeader || !isSlow) return null;
    const peers = listPeers();
    const votersCount = 1 + peers.filter(({ isLearner }) => !isLearner).length;
    // Without a quorum of the others, no successor could be elected, and reads would stop too.
    if (peers.filter(canVote).length <= votersCount / 2) return null;
    const waiting = peers.filter(({ isConnected, needsSnapshot }) => isConnected && needsSnapshot);
    if (this.#unsynced.hasStoppedCommitting(COMMIT_TICKS)) {
      const blocksQuorum = this.#isSyncStalled && waiting.some(({ isLearner }) => !isLearner);
      return blocksQuorum ? SNAPSHOT_WAITS : null;
    }
    if (cannotApply) return "the local disk is behind the followers' disks";
    if (this.#isCommitHung) return "a store commit hangs on the local disk";
    return isOverdue && waiting.length > 0 ? SNAPSHOT_WAITS : null;
  }
}
