/**
 * Writes checkpoints of the key index to the backend to keep startup fast. A checkpoint is written
 * on graceful shutdown, and occasionally under heavy writes. Startup reads the last checkpoint and
 * the revisions after it.
 *
 * A checkpoint contains the whole index, so the next checkpoint is not due until there are at least
 * twice as many new revisions as keys.
 */

import { RequestError } from "@kvorum/proto";
import type { Store } from "@kvorum/store";
import type { SlicedJobs } from "./sliced-jobs.ts";

/**
 * The minimum number of new revisions between checkpoints. Startup reads about a million revisions
 * per second.
 */
const MIN_NEW_REVISIONS = 1_000_000;

export class IndexCheckpoints {
  readonly #store: Store;
  readonly #jobs: SlicedJobs;
  readonly #failed: (error: unknown) => void;
  #isRunning = false;

  constructor(options: {
    store: Store;
    jobs: SlicedJobs;
    failed: (error: unknown) => void;
  }) {
    this.#store = options.store;
    this.#jobs = options.jobs;
    this.#failed = options.failed;
  }

  /**
   * Writes a checkpoint and resolves when it is finished. Resolves immediately if the last
   * checkpoint is up to date or a checkpoint is already in progress.
   */
  refresh(): Promise<void> {
    const store = this.#store;
    if (this.#isRunning || store.checkpointRevision === store.revision) return Promise.resolve();
    return new Promise((resolve) => this.#run(resolve));
  }

  /** Starts a checkpoint if one is due. Cheap; called after each backend batch. */
  check(): void {
    const store = this.#store;
    const newRevisions = store.revision - store.checkpointRevision;
    if (this.#isRunning || newRevisions < Math.max(MIN_NEW_REVISIONS, 2 * store.keysCount)) return;
    this.#run(() => {});
  }

  #run(ended: () => void): void {
    this.#isRunning = true;
    this.#jobs.run(
      this.#store.writeIndexCheckpoint(),
      () => {
        this.#isRunning = false;
        ended();
      },
      (error) => {
        this.#isRunning = false;
        // A RequestError means that the job was aborted, not that it failed. This happens when a
        // snapshot replaces the store, and at shutdown, which writes its own checkpoint.
        if (!(error instanceof RequestError)) this.#failed(error);
        ended();
      },
    );
  }
}
