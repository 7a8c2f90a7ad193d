/**
 * Keeps the store within its quota while a member works through a backlog of entries. A replay applies
 * writes much faster than they arrived, but compactions delete records no faster than before.
 *
 * If the backlog might not fit, applying waits until the pending compaction has freed its pages. A
 * member that keeps up has almost no backlog, so it waits only if it is about to exceed the quota.
 */

import type { Timers } from "@kvorum/base";
import type { Backend } from "@kvorum/storage";
import type { Store } from "@kvorum/store";
import type { ApplyBacklog } from "../log/apply-queue.ts";
import type { CompactionJobs } from "./compaction-jobs.ts";

/** The space that a record takes in addition to its entry's data. */
const RECORD_OVERHEAD_BYTES = 64;
/** Records take up to this multiple of their size in pages. */
const PAGE_FACTOR = 2;
/** The share of the free space that a replay may fill while a compaction is pending. */
const FREE_SPACE_SHARE = 0.5;
/** LMDB reuses the pages that a commit has freed only after two further commits. */
const COMMITS_UNTIL_REUSE = 3;
const POLL_MS = 2;

export interface ReplayPacingOptions {
  readonly store: Store;
  readonly backend: Backend;
  readonly compactions: Pick<CompactionJobs, "wake" | "isUrgent">;
  readonly timers: Timers;
  readonly guarded: (action: () => void) => void;
}

export class ReplayPacing {
  readonly #options: ReplayPacingOptions;
  /** The entries that were applied since the last wait. */
  #bytes = 0;
  #count = 0;
  #suspensions = 0;
  #isStopped = false;

  constructor(options: ReplayPacingOptions) {
    this.#options = options;
  }

  /** Returns whether the next entry may be applied now. If not, calls `backlog.resume` later. */
  admit(entryBytes: number, backlog: ApplyBacklog): boolean {
    const { store, compactions } = this.#options;
    if (!store.isCompactionDue || this.#isBlocked || this.#fits(backlog)) {
      this.#bytes += RECORD_OVERHEAD_BYTES + entryBytes;
      this.#count++;
      return true;
    }
    this.#bytes = this.#count = 0;
    compactions.isUrgent = true;
    compactions.wake();
    this.#wait(COMMITS_UNTIL_REUSE, backlog);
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

  #fits({ queuedBytes, unappliedCount }: ApplyBacklog): boolean {
    const { store, backend } = this.#options;
    // A store that already exceeds its quota must not delay the requests that repair it.
    if (this.#count === 0 || backend.sizeBytes >= store.quotaBytes) return true;
    const backlogBytes = Math.max(queuedBytes, (unappliedCount * this.#bytes) / this.#count);
    // Compactions that follow each other closely share one wait.
    const bytes = Math.min(this.#bytes, backlogBytes) / FREE_SPACE_SHARE + backend.pendingBytes;
    const limitBytes = store.quotaBytes - PAGE_FACTOR * bytes;
    // The size of the file is cheaper to read.
    return backend.sizeBytes < limitBytes || backend.sizeInUseBytes < limitBytes;
  }

  #wait(commitsLeft: number, backlog: ApplyBacklog): void {
    const { store, backend, compactions, timers, guarded } = this.#options;
    const poll = (): void => {
      if (this.#isStopped) return;
      if (this.#isBlocked || commitsLeft === 0) {
        compactions.isUrgent = false;
        backlog.resume();
      } else if (store.isCompactionDue) this.#wait(commitsLeft, backlog);
      else {
        // The marker keeps the commit from being empty. A failed commit stops the member.
        backend.setApplied({ index: store.appliedIndex, term: store.appliedTerm, confState: null });
        backend.flush(() => this.#wait(commitsLeft - 1, backlog));
      }
    };
    if (!this.#isStopped) timers.after(POLL_MS, () => guarded(poll));
  }
}
