/**
 * Deletes compacted revisions in the background, in batches with a delay between them, so that a
 * large compaction does not block requests. A batch spans several event-loop iterations.
 * docs/spec/api.md 3.8.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { Store } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { COMPACTION_TURN_REVISIONS } from "../common/limits.ts";
import type { MemberSettings } from "../common/member-options.ts";

export interface CompactionJobsOptions {
  readonly store: Store;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly settings: Pick<MemberSettings, "compactionSleepIntervalMs" | "compactionBatchLimit">;
  readonly guarded: (action: () => void) => void;
  readonly logger: Logger;
  /** Commits the backend's batch. */
  readonly commit: () => void;
}

export class CompactionJobs {
  readonly #options: CompactionJobsOptions;
  #timer: TimerHandle | null = null;
  #isStopped = false;
  #startedMs = 0;
  #batchStartedMs = Number.NEGATIVE_INFINITY;
  #waiting: { readonly revision: number; readonly done: () => void }[] = [];

  constructor(options: CompactionJobsOptions) {
    this.#options = options;
  }

  /**
   * Call when a compaction is applied. Also call at startup and after the store is replaced, to
   * resume an unfinished compaction.
   */
  wake(): void {
    const { store, timers, clock, settings, guarded } = this.#options;
    this.#notifyWaiters();
    if (this.#isStopped || this.#timer !== null || !store.isCompactionDue) return;
    if (this.#startedMs === 0) this.#startedMs = clock.monotonicMs();
    // A large store would otherwise spend half of its compaction sleeping.
    const elapsedMs = store.isLarge ? clock.monotonicMs() - this.#batchStartedMs : 0;
    this.#timer = timers.after(Math.max(0, settings.compactionSleepIntervalMs - elapsedMs), () => {
      this.#timer = null;
      this.#batchStartedMs = clock.monotonicMs();
      guarded(() => this.#slice(settings.compactionBatchLimit));
    });
  }

  /**
   * Calls `done` once the compacted revisions up to `revision` have been deleted. If they are
   * already deleted, `done` is called synchronously.
   */
  whenDone(revision: number, done: () => void): void {
    if (this.#options.store.finishedCompactRevision >= revision) done();
    else this.#waiting.push({ revision, done });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#waiting = [];
  }

  /** @param revisions - the number of revisions left in the batch */
  #slice(revisions: number): void {
    const { store, clock, commit, guarded, logger, timers } = this.#options;
    const before = store.finishedCompactRevision;
    const isDue = store.runCompactionSlice(Math.min(revisions, COMPACTION_TURN_REVISIONS));
    const finished = store.finishedCompactRevision;
    if (isDue && finished === before && revisions > COMPACTION_TURN_REVISIONS) {
      this.#timer = timers.soon(() => {
        this.#timer = null;
        guarded(() => this.#slice(revisions - COMPACTION_TURN_REVISIONS));
      });
      return;
    }
    commit();
    if (finished > before) {
      logger.info("finished scheduled compaction", {
        "compact-revision": finished,
        took: `${(clock.monotonicMs() - this.#startedMs).toFixed(3)}ms`,
      });
      this.#startedMs = 0;
    }
    this.#notifyWaiters();
    if (isDue) this.wake();
  }

  #notifyWaiters(): void {
    const finished = this.#options.store.finishedCompactRevision;
    const done = this.#waiting.filter(({ revision }) => revision <= finished);
    if (done.length === 0) return;
    this.#waiting = this.#waiting.filter(({ revision }) => revision > finished);
    for (const waiter of done) waiter.done();
  }
}
