/**
 * Deletes compacted revisions in the background, in batches with a delay between them, so that a
 * large compaction does not block requests. A batch spans several event-loop iterations.
 * docs/spec/api.md 3.8.
 */

import { BUDGET_MS, type Clock } from "@kvorum/base";
import type { Backend } from "@kvorum/storage";
import type { Store } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { COMPACTION_TURN_REVISIONS } from "../common/limits.ts";
import type { MemberMetrics } from "../common/member-metrics.ts";
import type { MemberSettings } from "../common/member-options.ts";
import { PacedTask, type PacedTaskOptions } from "./paced-task.ts";

/**
 * The batches that a large store may add to one commit. The time that LMDB needs for a commit grows
 * with the square of the scattered pages that it changes.
 */
const BATCHES_PER_COMMIT = 2;
/**
 * Each write lets a compaction exceed its limits by this many revisions. Otherwise, heavy writes could
 * create obsolete revisions faster than the compaction deletes them.
 */
const REVISIONS_PER_WRITE = 2;
/** The longest wait in `drain`. It leaves a defragmentation most of etcdctl's default timeout of 5 s. */
const DRAIN_TIMEOUT_MS = 2000;
const COMMIT_CHECK_MS = 2;
/** A large store checks the time after this many revisions, because each may need a disk read. */
const STEP_REVISIONS = 25;

export interface CompactionJobsOptions extends PacedTaskOptions {
  readonly store: Store;
  readonly backend: Pick<Backend, "commitsCount" | "flush" | "pendingBytes">;
  readonly clock: Clock;
  readonly settings: Pick<MemberSettings, "compactionSleepIntervalMs" | "compactionBatchLimit">;
  readonly logger: Logger;
  readonly metrics: Pick<
    MemberMetrics,
    "dbCompactionPause" | "dbCompactionDuration" | "dbCompactionLast"
  >;
  /** Commits the backend's batch. */
  readonly commit: () => void;
}

export class CompactionJobs {
  /** While true, batches run without a delay, because applying is waiting for them. */
  isUrgent = false;
  readonly #options: CompactionJobsOptions;
  readonly #task: PacedTask;
  #startedMs = 0;
  #batchStartedMs = Number.NEGATIVE_INFINITY;
  /** The last durable commit, the revision at that time, and the batches started since then. */
  #lastCommit = { count: -1, revision: 0, batches: 0 };
  /** The store's revision at the time of the last slice. */
  #sliceRevision = Number.POSITIVE_INFINITY;
  /** Each function resolves a pending call of `drain`. */
  readonly #drains = new Set<() => void>();
  #waiting: { readonly revision: number; readonly done: () => void }[] = [];

  constructor(options: CompactionJobsOptions) {
    this.#options = options;
    this.#task = new PacedTask("history", options);
  }

  /**
   * Call when a compaction is applied. Also call at startup and after the store is replaced, to
   * resume an unfinished compaction.
   */
  wake(): void {
    const { store, clock, settings } = this.#options;
    this.#notifyWaiters();
    if (this.#task.isPending || !store.isCompactionDue) return;
    if (this.#startedMs === 0) this.#startedMs = clock.monotonicMs();
    // A large store would otherwise spend half of its compaction sleeping.
    const elapsedMs = store.isLarge ? clock.monotonicMs() - this.#batchStartedMs : 0;
    const isUrgent = this.isUrgent || (this.#drains.size > 0 && !store.isCompactionHeld);
    this.#scheduleBatch(isUrgent ? 0 : Math.max(0, settings.compactionSleepIntervalMs - elapsedMs));
  }

  /**
   * Calls `done` once the compacted revisions up to `revision` have been deleted. If they are
   * already deleted, `done` is called synchronously.
   */
  whenDone(revision: number, done: () => void): void {
    if (this.#options.store.finishedCompactRevision >= revision) done();
    else this.#waiting.push({ revision, done });
  }

  /**
   * Runs a pending compaction without delays until it has finished or a reader holds it, and resolves
   * when its deletions are durable. Also resolves after `DRAIN_TIMEOUT_MS`, or if the member stops.
   */
  drain(): Promise<void> {
    const { backend, guarded, store, timers } = this.#options;
    return new Promise((resolve) => {
      const finish = (): void => {
        this.#drains.delete(finish);
        timeout.cancel();
        resolve();
      };
      const poll = (): void => {
        if (!this.#drains.has(finish)) return;
        if (store.isCompactionDue && !store.isCompactionHeld) timers.after(COMMIT_CHECK_MS, poll);
        // `finish` ignores the error, because a failed commit stops the member.
        else guarded(() => backend.flush(finish));
      };
      const timeout = timers.after(DRAIN_TIMEOUT_MS, finish);
      this.#drains.add(finish);
      if (store.isCompactionDue) this.#scheduleBatch(0);
      poll();
    });
  }

  stop(): void {
    this.#task.stop();
    for (const finish of this.#drains) finish();
    this.#waiting = [];
  }

  #scheduleBatch(delayMs: number): void {
    const { store, clock, settings } = this.#options;
    this.#task.schedule((deadlineMs) => {
      if (store.isLarge && !this.#admitBatch()) {
        this.#scheduleBatch(COMMIT_CHECK_MS);
        return;
      }
      this.#batchStartedMs = clock.monotonicMs();
      this.#slice(settings.compactionBatchLimit, deadlineMs);
    }, delayMs);
  }

  /** Counts a new batch, or returns false if it has to wait for a commit to finish. */
  #admitBatch(): boolean {
    const { backend, settings, store } = this.#options;
    if (backend.commitsCount !== this.#lastCommit.count || backend.pendingBytes === 0) {
      this.#lastCommit = { count: backend.commitsCount, revision: store.revision, batches: 0 };
    }
    const writes = store.revision - this.#lastCommit.revision;
    const extraBatches = Math.floor((REVISIONS_PER_WRITE * writes) / settings.compactionBatchLimit);
    if (this.#lastCommit.batches >= BATCHES_PER_COMMIT + extraBatches) return false;
    this.#lastCommit.batches++;
    return true;
  }

  /**
   * Visits up to `maxRevisions` revisions, and returns their number. It stops at the deadline, unless
   * the writes are ahead: after 50 writes since the last slice, it continues until it has visited 100
   * revisions or has run for `BUDGET_MS`.
   */
  #visit(maxRevisions: number, deadlineMs: number): number {
    const { store, clock, metrics } = this.#options;
    const before = store.finishedCompactRevision;
    const stepRevisions = store.isLarge ? STEP_REVISIONS : maxRevisions;
    const startMs = clock.monotonicMs();
    const minRevisions = REVISIONS_PER_WRITE * (store.revision - this.#sliceRevision);
    this.#sliceRevision = store.revision;
    let count = 0;
    do {
      const step = Math.min(stepRevisions, maxRevisions - count);
      count += step;
      if (!store.runCompactionSlice(step) || store.finishedCompactRevision !== before) break;
    } while (
      count < maxRevisions &&
      clock.monotonicMs() < (count < minRevisions ? startMs + BUDGET_MS : deadlineMs)
    );
    metrics.dbCompactionPause.observe(clock.monotonicMs() - startMs);
    return count;
  }

  /** @param revisions - the number of revisions left in the batch */
  #slice(revisions: number, deadlineMs: number): void {
    const { store, clock, commit, logger, metrics } = this.#options;
    const before = store.finishedCompactRevision;
    const left =
      revisions - this.#visit(Math.min(revisions, COMPACTION_TURN_REVISIONS), deadlineMs);
    const isDue = store.isCompactionDue;
    const finished = store.finishedCompactRevision;
    if (isDue && finished === before && left > 0) {
      this.#task.schedule((nextDeadlineMs) => this.#slice(left, nextDeadlineMs));
      return;
    }
    commit();
    if (finished > before) {
      const tookMs = clock.monotonicMs() - this.#startedMs;
      metrics.dbCompactionDuration.observe(tookMs);
      metrics.dbCompactionLast.set(Math.floor(clock.wallMs() / 1000));
      logger.info("finished scheduled compaction", {
        "compact-revision": finished,
        took: `${tookMs.toFixed(3)}ms`,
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
