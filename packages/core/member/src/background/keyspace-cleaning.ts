/**
 * Deletes the records of a large v2 subtree in the background, after the entry that removed the
 * subtree has been applied. The deletion runs in time slices with a delay between them.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { Keyspace } from "@kvorum/store";
import { CLEANING_PAUSE_MS, CLEANING_SLICE_NODES } from "../common/limits.ts";

export interface KeyspaceCleaningOptions {
  readonly keyspace: Pick<Keyspace, "hasLeftovers" | "deleteLeftovers">;
  readonly timers: Timers;
  readonly guarded: (action: () => void) => void;
  /** Commits the backend's batch. */
  readonly commit: () => void;
}

export class KeyspaceCleaning {
  readonly #options: KeyspaceCleaningOptions;
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(options: KeyspaceCleaningOptions) {
    this.#options = options;
  }

  /**
   * Call after entries have been applied. Schedules deletion if any records of a removed subtree
   * remain.
   */
  wake(): void {
    const { keyspace, timers, guarded, commit } = this.#options;
    if (this.#isStopped || this.#timer !== null || !keyspace.hasLeftovers) return;
    this.#timer = timers.after(CLEANING_PAUSE_MS, () => {
      this.#timer = null;
      guarded(() => {
        keyspace.deleteLeftovers(CLEANING_SLICE_NODES);
        commit();
        this.wake();
      });
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}
