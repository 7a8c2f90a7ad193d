/**
 * Delays applying entries if they would push the store over its quota before a pending compaction has
 * freed space. A member that replays a backlog writes much faster than the compaction deletes, and
 * the file never shrinks. Without the delay, it would raise NOSPACE although the other members do not.
 *
 * The required free space depends on the member's state:
 * - During a replay, it is a multiple of the bytes replayed so far, up to the size of the backlog.
 * - If the member has caught up since the compaction was requested, it is the size of the waiting
 *   entries plus a margin. The margin grows with each entry that is applied during the compaction. It
 *   covers partly filled pages, freed pages that are not yet reusable, and further entries of this size.
 */

import type { Timers } from "@kvorum/base";
import type { Backend } from "@kvorum/storage";
import type { Store } from "@kvorum/store";
import { COMMITS_UNTIL_REUSE } from "../common/limits.ts";
import type { ApplyBacklog } from "../log/apply-queue.ts";
import type { CompactionJobs } from "./compaction-jobs.ts";

/** The space that a record takes in addition to its entry's data. */
const RECORD_OVERHEAD_BYTES = 64;
/** Records take up to this multiple of their size in pages. */
const PAGE_FACTOR = 2;
/** The share of the free space that a replay may fill while a compaction is pending. */
const FREE_SPACE_SHARE = 0.5;
const PAGE_BYTES = 4096;
/** Beyond this many entries during one compaction, the margin includes the size of each further entry. */
const FEW_ENTRIES = 3;
/** The largest margin of a member without a backlog, as a share of the quota. */
const MAX_MARGIN_QUOTA_SHARE = 1 / 16;
const POLL_MS = 2;

export interface ReplayPacingOptions {
  readonly store: Pick<
    Store,
    | "appliedIndex"
    | "appliedTerm"
    | "compactRevision"
    | "isCompactionDue"
    | "isCompactionHeld"
    | "quotaBytes"
  >;
  readonly backend: Pick<
    Backend,
    "flush" | "pendingBytes" | "setApplied" | "sizeBytes" | "sizeInUseBytes"
  >;
  readonly compactions: Pick<CompactionJobs, "wake" | "isUrgent">;
  readonly timers: Timers;
  readonly guarded: (action: () => void) => void;
}

export class ReplayPacing {
  readonly #options: ReplayPacingOptions;
  /** The size and number of the entries in the current replay. Waiting out a whole compaction resets them. */
  #bytes = 0;
  #count = 0;
  /** Whether the previous entry was the last one of its backlog. */
  #hasCaughtUp = false;
  /** The store's compact revision when the member last had no backlog. */
  #caughtUpCompactRevision = -1;
  /** The number of consecutive entries that were applied while a compaction was pending. */
  #overlappingCount = 0;
  #suspensions = 0;
  #isStopped = false;

  constructor(options: ReplayPacingOptions) {
    this.#options = options;
  }

  /** Returns whether the next entry may be applied now. If not, calls `backlog.resume` later. */
  admit(entryBytes: number, backlog: ApplyBacklog): boolean {
    const { store, compactions } = this.#options;
    if (this.#hasCaughtUp) {
      this.#caughtUpCompactRevision = store.compactRevision;
      this.#bytes = this.#count = 0;
    }
    this.#hasCaughtUp = false;
    if (!store.isCompactionDue || this.#isBlocked || this.#fits(entryBytes, backlog)) {
      this.#hasCaughtUp = backlog.unappliedCount <= 1 && backlog.queuedBytes <= entryBytes;
      this.#bytes += RECORD_OVERHEAD_BYTES + entryBytes;
      this.#count++;
      this.#overlappingCount = store.isCompactionDue ? this.#overlappingCount + 1 : 0;
      return true;
    }
    compactions.isUrgent = true;
    compactions.wake();
    this.#wait(COMMITS_UNTIL_REUSE, entryBytes, backlog);
    return false;
  }

  /** Disables waiting until the returned function is called. Use it while commits are blocked, as by a defragmentation. */
  suspend(): () => void {
    this.#suspensions++;
    return () => void this.#suspensions--;
  }

  /** Stops polling. Entries that are still waiting are applied from the WAL at the next startup. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Whether the compaction is waiting for something else, such as a client's large read. */
  get #isBlocked(): boolean {
    return this.#suspensions > 0 || this.#options.store.isCompactionHeld;
  }

  #fits(entryBytes: number, { queuedBytes, unappliedCount }: ApplyBacklog): boolean {
    const { store, backend } = this.#options;
    // A store that already exceeds its quota must not delay the requests that repair it.
    if (backend.sizeBytes >= store.quotaBytes) return true;
    const meanBytes = this.#count === 0 ? 0 : this.#bytes / this.#count;
    const backlogBytes = Math.max(queuedBytes, unappliedCount * meanBytes);
    // `#bytes` spans compactions, so that a series of them causes one wait instead of one each.
    const replayedBytes = Math.min(this.#bytes, backlogBytes) / FREE_SPACE_SHARE;
    let neededBytes = entryBytes + PAGE_FACTOR * (replayedBytes + backend.pendingBytes);
    if (store.compactRevision === this.#caughtUpCompactRevision) {
      neededBytes = Math.min(neededBytes, backlogBytes + backend.pendingBytes);
      const maxMarginBytes = MAX_MARGIN_QUOTA_SHARE * store.quotaBytes;
      const count = this.#overlappingCount;
      const marginBytes = PAGE_BYTES * count + entryBytes * Math.max(0, count - FEW_ENTRIES);
      neededBytes += Math.min(marginBytes, maxMarginBytes);
    }
    const limitBytes = store.quotaBytes - neededBytes;
    // Check `sizeBytes` first, because `sizeInUseBytes` is more expensive to compute.
    return backend.sizeBytes < limitBytes || backend.sizeInUseBytes < limitBytes;
  }

  #wait(commitsLeft: number, entryBytes: number, backlog: ApplyBacklog): void {
    const { store, backend, compactions, timers, guarded } = this.#options;
    const poll = (): void => {
      if (this.#isStopped) return;
      if (this.#isBlocked || commitsLeft === 0) {
        if (!store.isCompactionDue) this.#bytes = this.#count = 0;
        compactions.isUrgent = false;
        backlog.resume();
      } else if (store.isCompactionDue && !this.#fits(entryBytes, backlog)) {
        this.#wait(commitsLeft, entryBytes, backlog);
      } else {
        // Rewrite the applied index, because an empty batch is not committed. The callback ignores
        // errors, because a failed commit stops the member.
        backend.setApplied({ index: store.appliedIndex, term: store.appliedTerm, confState: null });
        backend.flush(() => this.#wait(commitsLeft - 1, entryBytes, backlog));
      }
    };
    if (!this.#isStopped) timers.after(POLL_MS, () => guarded(poll));
  }
}
