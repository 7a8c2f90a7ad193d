/**
 * Keeps the store within its quota while a member works through a backlog of entries. A replay applies
 * writes much faster than they arrived, but compactions delete records no faster than before.
 *
 * A replay leaves a margin, because the file never shrinks. If the backlog might not fit, applying
 * waits until the pending compaction has freed enough pages. A member that has caught up since that
 * compaction leaves only a page for each entry that it has applied while compactions were pending,
 * because the file also holds partly filled pages and freed pages that are not yet reusable. After
 * the first few entries it also leaves space for further ones, because a write raises NOSPACE if it
 * does not fit between the file's size and the quota.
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
/** After this many entries during a compaction, further ones of the same size are expected. */
const FEW_ENTRIES = 3;
/** Limits the margin of a member that has caught up. */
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
  /** The entries that were applied since the member caught up, or waited for a whole compaction. */
  #bytes = 0;
  #count = 0;
  /** Whether the previous entry was the last one of its backlog. */
  #hasCaughtUp = false;
  /** The store's compact revision when the member last had no backlog. */
  #caughtUpCompactRevision = -1;
  /** The entries that were applied since there was last no pending compaction. */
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

  /** Disables waiting until the returned function is called. A defragmentation blocks commits. */
  suspend(): () => void {
    this.#suspensions++;
    return () => void this.#suspensions--;
  }

  /** A backlog that has to wait stays in the log until the next startup. */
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
    // Compactions that follow each other closely share one wait.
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
    // The size of the file is cheaper to read.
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
        // The marker keeps the commit from being empty. A failed commit stops the member.
        backend.setApplied({ index: store.appliedIndex, term: store.appliedTerm, confState: null });
        backend.flush(() => this.#wait(commitsLeft - 1, entryBytes, backlog));
      }
    };
    if (!this.#isStopped) timers.after(POLL_MS, () => guarded(poll));
  }
}
