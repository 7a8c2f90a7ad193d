/**
 * Deletes the records of a large v2 subtree in the background, after the entry that removed the
 * subtree has been applied. The deletion runs in time slices with a delay between them.
 */

import type { Keyspace } from "@kvorum/store";
import { CLEANING_PAUSE_MS, CLEANING_SLICE_NODES } from "../common/limits.ts";
import { PacedTask, type PacedTaskOptions } from "./paced-task.ts";

export interface KeyspaceCleaningOptions extends PacedTaskOptions {
  readonly keyspace: Pick<Keyspace, "hasLeftovers" | "deleteLeftovers">;
  /** Commits the backend's batch. */
  readonly commit: () => void;
}

export class KeyspaceCleaning {
  readonly #options: KeyspaceCleaningOptions;
  readonly #task: PacedTask;

  constructor(options: KeyspaceCleaningOptions) {
    this.#options = options;
    this.#task = new PacedTask("history", options);
  }

  /**
   * Call after entries have been applied. Schedules deletion if any records of a removed subtree
   * remain.
   */
  wake(): void {
    const { keyspace, commit } = this.#options;
    if (this.#task.isPending || !keyspace.hasLeftovers) return;
    this.#task.schedule(() => {
      keyspace.deleteLeftovers(CLEANING_SLICE_NODES);
      commit();
      this.wake();
    }, CLEANING_PAUSE_MS);
  }

  stop(): void {
    this.#task.stop();
  }
}
