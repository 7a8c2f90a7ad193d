/**
 * Writes checkpoints of the key index to the backend to keep startup fast. A checkpoint is written
 * on graceful shutdown, and occasionally under heavy writes. Startup reads the last checkpoint and
 * the revisions after it.
 *
 * A checkpoint contains the whole index, so the amount of new records that makes the next one due
 * grows with the number of keys. A compaction past a checkpoint invalidates it, so a large store also
 * writes one after each compaction. Kubernetes compacts to the revision of its previous round, which
 * that checkpoint covers.
 */

import type { Clock } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { Store } from "@kvorum/store";
import type { SlicedJobs } from "./sliced-jobs.ts";

/**
 * A checkpoint is due once `Store.uncheckpointedBytes` reaches both this minimum, which a startup
 * reads in about half a second, and this amount for each key.
 */
const MIN_NEW_BYTES = 256 << 20;
const NEW_BYTES_PER_KEY = 128;
/** The share of the time that `check` may spend on checkpoints. */
const MAX_TIME_SHARE = 0.05;

export class IndexCheckpoints {
  readonly #store: Store;
  readonly #jobs: SlicedJobs;
  readonly #failed: (error: unknown) => void;
  readonly #clock: Clock;
  #isRunning = false;
  readonly #waiters: (() => void)[] = [];
  /** The compact revision when the last checkpoint was started. */
  #compactRevision: number;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(options: {
    store: Store;
    clock: Clock;
    jobs: SlicedJobs;
    failed: (error: unknown) => void;
  }) {
    this.#store = options.store;
    this.#jobs = options.jobs;
    this.#clock = options.clock;
    this.#compactRevision = options.store.compactRevision;
    this.#failed = options.failed;
  }

  /**
   * Writes a checkpoint and resolves when it is finished, unless the last one is recent enough. If a
   * checkpoint is already in progress, any valid one is good enough.
   */
  async refresh(): Promise<void> {
    const store = this.#store;
    // A compaction may have invalidated the running checkpoint too, so check again afterwards.
    if (this.#isRunning && !this.#isValid) await this.#ended();
    const isRecent =
      store.checkpointRevision === store.revision ||
      (this.#isValid && store.uncheckpointedBytes < (NEW_BYTES_PER_KEY / 4) * store.keysCount);
    if (isRecent || (this.#isRunning && this.#isValid)) return;
    const ended = this.#ended();
    if (!this.#isRunning) this.#run();
    await ended;
  }

  /** Whether a checkpoint is being written, or is due but has to wait. */
  get isPending(): boolean {
    return this.#isRunning || this.#isDue;
  }

  /** Starts a checkpoint if one is due. Cheap; called after each backend batch. */
  check(): void {
    if (this.#isRunning || !this.#isDue || this.#clock.monotonicMs() < this.#notBeforeMs) return;
    // All writes wait for a long entry. A checkpoint would delay that entry, and not cover it.
    if (!this.#store.hasUnfinishedEntry) this.#run();
  }

  get #isValid(): boolean {
    return this.#store.checkpointRevision >= Math.max(1, this.#store.compactRevision);
  }

  get #isDue(): boolean {
    const store = this.#store;
    const limitBytes = Math.max(MIN_NEW_BYTES, NEW_BYTES_PER_KEY * store.keysCount);
    if (store.uncheckpointedBytes >= limitBytes) return true;
    if (store.compactRevision === this.#compactRevision) return false;
    if (store.isLarge) return true;
    this.#compactRevision = store.compactRevision;
    return false;
  }

  /** Writes a checkpoint, and postpones the next one according to the time that the steps take. */
  *#write(): Generator<void, void> {
    let startMs = this.#clock.monotonicMs();
    this.#notBeforeMs = startMs;
    for (const _step of this.#store.writeIndexCheckpoint()) {
      this.#notBeforeMs += (this.#clock.monotonicMs() - startMs) / MAX_TIME_SHARE;
      yield;
      startMs = this.#clock.monotonicMs();
    }
  }

  /** Resolves when the running checkpoint, or else the next one, has finished or failed. */
  #ended(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  #run(): void {
    this.#isRunning = true;
    this.#compactRevision = this.#store.compactRevision;
    const end = (): void => {
      this.#isRunning = false;
      for (const resolve of this.#waiters.splice(0)) resolve();
    };
    const failed = (error: unknown): void => {
      end();
      // A RequestError means that the job was aborted, not that it failed. This happens when a
      // snapshot replaces the store, and at shutdown, which writes its own checkpoint.
      if (!(error instanceof RequestError)) this.#failed(error);
    };
    // The other jobs serve clients' requests.
    this.#jobs.run(this.#write(), end, failed, { isLowPriority: true });
  }
}
