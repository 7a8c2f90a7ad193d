/**
 * Schedules backend commits. A batch is committed one batch interval after its first change, or as
 * soon as it reaches its operation limit. See docs/spec/disk-format.md 6.4. The WAL provides
 * durability, so commits only limit how many entries must be replayed after a restart.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { Backend } from "@kvorum/store";

export interface BackendCommitsOptions {
  readonly backend: Backend;
  readonly timers: Timers;
  readonly settings: {
    readonly backendBatchIntervalMs: number;
    readonly backendBatchLimit: number;
  };
  readonly guarded: (action: () => void) => void;
  /** Called after each commit. The commit becomes durable later. */
  readonly committed: () => void;
}

export class BackendCommits {
  readonly #options: BackendCommitsOptions;
  #timer: TimerHandle | null = null;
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

  /** Commits after the batch interval, even if the batch is empty. */
  commitLater(): void {
    if (this.#isStopped || this.#timer !== null) return;
    const { settings, timers, guarded } = this.#options;
    this.#timer = timers.after(settings.backendBatchIntervalMs, () => {
      this.#timer = null;
      guarded(() => this.commitNow());
    });
  }

  commitNow(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#options.backend.commit();
    this.#options.committed();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}
