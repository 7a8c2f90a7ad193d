/**
 * Schedules backend commits (docs/decisions/0003). The WAL provides durability, so commits only limit
 * memory, and how many entries must be replayed after a restart.
 *
 * A batch is committed one batch interval after its first change, or as soon as it reaches its
 * operation limit. A small batch may wait for several intervals, to save disk flushes.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { Backend, Wal } from "@kvorum/storage";
import { COMMITS_UNTIL_REUSE, SMALL_BATCH_BYTES, SMALL_BATCH_INTERVALS } from "../common/limits.ts";

export interface BackendCommitsOptions {
  readonly backend: Pick<Backend, "commit" | "commitsCount" | "pendingBytes" | "pendingOperations">;
  readonly wal: Pick<Wal, "writeCommitIndex">;
  readonly timers: Timers;
  readonly settings: {
    readonly backendBatchIntervalMs: number;
    readonly backendBatchLimit: number;
    readonly defersSmallCommits?: boolean;
  };
  readonly guarded: (action: () => void) => void;
  /** Whether other work depends on the next commit, so that even a small batch must not wait. */
  readonly isAwaited: () => boolean;
  /** Called after each commit. The commit becomes durable later. */
  readonly committed: () => void;
}

export class BackendCommits {
  readonly #options: BackendCommitsOptions;
  #timer: TimerHandle | null = null;
  /** The value of `commitsCount` at which all freed pages are reusable. */
  #reuseCount = 0;
  #isStopped = false;

  constructor(options: BackendCommitsOptions) {
    this.#options = options;
  }

  /** Call when the batch may have grown. Commits now or schedules a commit. */
  touch(): void {
    if (this.#isStopped) return;
    const { backend, settings } = this.#options;
    if (backend.pendingOperations >= settings.backendBatchLimit) this.commitNow();
    else this.commitLater();
  }

  /** Schedules a commit, even if the batch is empty. */
  commitLater(): void {
    if (this.#timer === null) this.#wait(1);
  }

  commitNow(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#options.backend.commit();
    this.#options.committed();
  }

  /** Commits a batch that frees pages. Later commits are not deferred until those are reusable. */
  commitDeletions(): void {
    // An earlier commit may be in flight.
    this.#reuseCount = this.#options.backend.commitsCount + 1 + COMMITS_UNTIL_REUSE;
    this.commitNow();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** @param intervals - the age of the batch when the timer fires. */
  #wait(intervals: number): void {
    if (this.#isStopped) return;
    const { settings, timers, guarded, wal } = this.#options;
    this.#timer = timers.after(settings.backendBatchIntervalMs, () =>
      guarded(() => {
        if (intervals >= SMALL_BATCH_INTERVALS || !this.#mayDefer()) return this.commitNow();
        // After a crash, only this record shows that the batch's entries were committed.
        wal.writeCommitIndex();
        this.#wait(intervals + 1);
      }),
    );
  }

  #mayDefer(): boolean {
    const { backend, settings, isAwaited } = this.#options;
    return (
      settings.defersSmallCommits === true &&
      backend.pendingBytes < SMALL_BATCH_BYTES &&
      backend.commitsCount >= this.#reuseCount &&
      !isAwaited()
    );
  }
}
