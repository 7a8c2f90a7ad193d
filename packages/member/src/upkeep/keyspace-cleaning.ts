/**
 * Deletes the records of large trees of the v2 keyspace behind the entry that removed them, in slices
 * with a pause after each.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { Keyspace } from "@kvorum/store";
import { CLEANING_PAUSE_MS, CLEANING_SLICE_NODES } from "../common/limits.ts";

export interface KeyspaceCleaningOptions {
  readonly keyspace: Pick<Keyspace, "hasLeftovers" | "deleteLeftovers">;
  readonly timers: Timers;
  readonly guarded: (action: () => void) => void;
  /** Ends the backend's batch. */
  readonly commit: () => void;
}

export class KeyspaceCleaning {
  readonly #options: KeyspaceCleaningOptions;
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(options: KeyspaceCleaningOptions) {
    this.#options = options;
  }

  /** Entries were applied. */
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
