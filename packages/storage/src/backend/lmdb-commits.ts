/**
 * The batches of a backend on their way to the disk: the open one, which takes changes, and the one
 * that the engine is writing. Both stay readable until they are durable.
 *
 * One batch is on its way at a time, and what `request` finds busy goes with the next one, never
 * split inside an entry. LMDB's writer thread writes it with the applied marker as one transaction and
 * syncs it; the calling thread spends about 0.3 us for each change there and never waits for the disk.
 * A batch that has grown very large, by one entry or while commits were paused, goes by way of another
 * thread (commit-parts.ts), which is held instead.
 *
 * A commit that does not settle in time counts as an error, but a pause of the process does not count
 * as time.
 */

import { afterAttentive, type TimerHandle, type Timers } from "@kvorum/base";
import { queueMicrotask } from "@kvorum/base/microtask";
import { StorageError } from "../errors.ts";
import { COMMIT_TIMEOUT_MS, LARGE_COMMIT_BYTES, LARGE_COMMIT_OPERATIONS } from "../limits.ts";
import { Batch } from "./batch.ts";
import { type CommitThread, writeOnThread } from "./commit-parts.ts";
import { engineFailure } from "./engine-failure.ts";
import type { OpenLmdbStore } from "./open-lmdb-store.ts";
import { withChecksum } from "./stored-value.ts";
import { ValueArena } from "./value-arena.ts";

export interface LmdbCommitsOptions {
  readonly timers: Timers;
  readonly commitTimeoutMs?: number;
  /** Writes very large batches; without it, the calling thread hands them over. */
  readonly openCommitThread?: (() => CommitThread) | undefined;
  /** Monotonic milliseconds, to measure commits; performance.now() by default. */
  readonly nowMs?: () => number;
}

interface Waiter {
  /** The number of the commit that makes it durable. */
  readonly commit: number;
  readonly callback: (error: StorageError | null) => void;
}

export class LmdbCommits {
  /** Takes changes; values with their checksums, in memory of the arena. */
  batch = new Batch();
  readonly arena = new ValueArena();
  /** What the engine is writing. */
  inFlight: Batch | null = null;
  /** Keeps commits from beginning; `beginWanted` makes up for it. */
  isPaused = false;
  /** How many commits became durable, and how long the last one took, in milliseconds. */
  count = 0;
  lastMs = 0;
  /** Follows the finished commits: the log must keep everything above it. */
  durableAppliedIndex = 0;
  readonly #store: OpenLmdbStore;
  readonly #options: LmdbCommitsOptions;
  readonly #nowMs: () => number;
  /** Number of the last commit begun, and of the last one that is durable. */
  #begun = 0;
  #done = 0;
  #isWanted = false;
  /** An entry is half applied. */
  #isHeld = false;
  /** What is in the open batch stays out of the store. */
  #isGivenUp = false;
  /** The open batch could not end for a while: for a long entry, or for work on the whole file. */
  #wasKeptOpen = false;
  #waiters: Waiter[] = [];
  #watchdog: TimerHandle | null = null;
  #begunMs = 0;

  constructor(store: OpenLmdbStore, options: LmdbCommitsOptions) {
    this.#store = store;
    this.#options = options;
    this.#nowMs = options.nowMs ?? (() => performance.now());
  }

  /** Ends the open batch as soon as nothing is in the way. */
  request(): void {
    this.#store.lifetime.assertUsable();
    if (this.batch.isEmpty) return;
    this.#isWanted = true;
    this.beginWanted();
  }

  hold(): void {
    this.#isHeld = true;
  }

  release(): void {
    this.#isHeld = false;
    this.#wasKeptOpen = true;
    this.beginWanted();
  }

  /** See `Backend.giveUpBatch`. */
  giveUpBatch(): void {
    this.#isGivenUp = true;
    const waiters = this.#waiters.filter((waiter) => waiter.commit > this.#begun);
    this.#waiters = this.#waiters.filter((waiter) => waiter.commit <= this.#begun);
    for (const { callback } of waiters) callback(this.#givenUp());
  }

  #givenUp(): StorageError {
    return new StorageError("closed", { action: "commit to", path: this.#store.files.path });
  }

  /** Commits, and calls back when everything up to this call is durable, or with the error. */
  flush(callback: (error: StorageError | null) => void): void {
    if (this.#isGivenUp && !this.batch.isEmpty) {
      queueMicrotask(() => callback(this.#givenUp()));
      return;
    }
    this.request();
    const commit = this.batch.isEmpty ? this.#begun : this.#begun + 1;
    if (this.#done >= commit) queueMicrotask(() => callback(null));
    else this.#waiters.push({ commit, callback });
  }

  flushed(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.flush((error) => (error === null ? resolve() : reject(error)));
    });
  }

  /** Resolves when no commit is on its way. */
  idle(): Promise<void> {
    if (this.inFlight === null) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#waiters.push({
        commit: this.#begun,
        callback: (error) => (error === null ? resolve() : reject(error)),
      });
    });
  }

  /** Begins a commit that was asked for, unless something is in its way, behind which it comes. */
  beginWanted(): void {
    if (!this.#isWanted || this.#isHeld || this.#isGivenUp) return;
    if (this.#store.lifetime.failure !== null) return;
    if (this.isPaused) this.#wasKeptOpen = true;
    else if (this.inFlight === null) this.#begin();
  }

  /** The store has other content now: forgets the open batch, and who waited for a commit of it. */
  startAnew(): void {
    this.arena.reclaim(this.arena.detach());
    this.batch = new Batch();
    this.#isWanted = false;
    this.durableAppliedIndex = this.#store.records.appliedIndex(null);
    this.#done = ++this.#begun;
    this.#settle(null);
  }

  /** The backend has failed: nothing that is not durable will be. */
  abandon(error: StorageError): void {
    this.#watchdog?.cancel();
    this.#settle(error);
  }

  /** Commits what is pending, but not half an entry, which the log has whole, and takes no more. */
  async close(): Promise<void> {
    if (this.#store.lifetime.failure !== null) {
      // Of a commit on its way no end is told any more.
    } else if (this.#isHeld || this.#isGivenUp) {
      await this.idle().catch(() => {
        // The backend's owner has heard of it; what closes must go on.
      });
    } else await new Promise<void>((resolve) => this.flush(() => resolve()));
    this.#store.lifetime.close();
    this.#watchdog?.cancel();
  }

  #begin(): void {
    const { batch } = this;
    const { lifetime, files } = this.#store;
    lifetime.assertUsable();
    this.#isWanted = false;
    for (const [key, value] of batch.markerRecords()) {
      batch.put("meta", key, withChecksum("meta", key, value));
    }
    const chunks = this.arena.detach();
    this.batch = new Batch();
    this.inFlight = batch;
    this.#begun++;
    this.#begunMs = this.#nowMs();
    const timeoutMs = this.#options.commitTimeoutMs ?? COMMIT_TIMEOUT_MS;
    this.#watchdog = afterAttentive(this.#options.timers, timeoutMs, () => {
      const cause = new Error(`no answer within ${timeoutMs} ms`);
      lifetime.fail(
        new StorageError("commit-stalled", { action: "commit to", path: files.path, cause }),
      );
    });
    const fail = (error: unknown): void => {
      lifetime.fail(engineFailure("commit to", files.path, error));
    };
    let written: Promise<unknown>;
    try {
      written = this.#write(batch);
    } catch (error) {
      fail(error);
      return;
    }
    written.then(() => this.#finish(batch, chunks), fail);
  }

  #write(batch: Batch): Promise<unknown> {
    const { openCommitThread } = this.#options;
    const isLarge =
      this.#wasKeptOpen &&
      (batch.operations > LARGE_COMMIT_OPERATIONS || batch.bytes > LARGE_COMMIT_BYTES);
    this.#wasKeptOpen = false;
    return isLarge && openCommitThread !== undefined
      ? this.#writeBeside(batch, openCommitThread())
      : this.#store.records.engine.write(batch);
  }

  async #writeBeside(batch: Batch, thread: CommitThread): Promise<void> {
    const file = this.#store.lendFile();
    try {
      const { path } = file;
      const { isSynced } = this.#store;
      await writeOnThread(batch, thread, { path, isSynced, timers: this.#options.timers });
    } finally {
      file.release();
    }
  }

  #finish(batch: Batch, chunks: Uint8Array[]): void {
    if (this.#store.lifetime.failure !== null) return;
    this.#watchdog?.cancel();
    this.#watchdog = null;
    this.#store.renew();
    this.inFlight = null;
    this.#done = this.#begun;
    this.lastMs = this.#nowMs() - this.#begunMs;
    this.count++;
    if (batch.hasMarker) this.durableAppliedIndex = batch.appliedIndex;
    this.arena.reclaim(chunks);
    const ready = this.#waiters.filter((waiter) => waiter.commit <= this.#done);
    this.#waiters = this.#waiters.filter((waiter) => waiter.commit > this.#done);
    this.beginWanted();
    for (const waiter of ready) waiter.callback(null);
  }

  #settle(error: StorageError | null): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const { callback } of waiters) callback(error);
  }
}
