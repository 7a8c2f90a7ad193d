/**
 * Manages a backend's two batches: the open batch, which accepts changes, and the in-flight batch
 * that waits for the WAL and is then written by LMDB. Both stay readable until they are durable.
 *
 * Only one batch is in flight at a time. Changes made during a commit go into the next batch, and
 * an entry is never split. LMDB's writer thread writes the batch and its applied marker as one
 * transaction and syncs it. The calling thread spends about 0.3 us per change and never waits for
 * the disk.
 *
 * A batch can grow very large because of a single entry or because commits were paused. Such a
 * batch is written by a worker thread (commit-parts.ts), so that the calling thread is not blocked.
 *
 * A commit that times out is an error. The timeout excludes the wait for the WAL, and time during
 * which the process is suspended.
 */

import { setSuspendAwareTimeout, type TimerHandle, type Timers } from "@kvorum/base";
import { queueMicrotask } from "@kvorum/base/microtask";
import { StorageError } from "../errors.ts";
import { COMMIT_TIMEOUT_MS, LARGE_COMMIT_BYTES, LARGE_COMMIT_OPERATIONS } from "../limits.ts";
import type { LogGate } from "./backend-port.ts";
import { Batch } from "./batch.ts";
import { type CommitThread, writeOnThread } from "./commit-parts.ts";
import { engineFailure } from "./engine-failure.ts";
import { metaKeys } from "./meta-keys.ts";
import type { OpenLmdbStore } from "./open-lmdb-store.ts";
import { withChecksum } from "./stored-value.ts";
import { ValueArena } from "./value-arena.ts";

/** If a batch waits longer than this for the WAL, the next batch may have grown very large. */
const LONG_LOG_WAIT_MS = 1000;

export interface LmdbCommitsOptions {
  readonly timers: Timers;
  readonly logGate: LogGate;
  readonly commitTimeoutMs?: number;
  /**
   * Starts a worker thread that writes a very large batch. If this option is unset, the calling
   * thread passes very large batches directly to LMDB.
   */
  readonly openCommitThread?: (() => CommitThread) | undefined;
  /**
   * Returns the monotonic time in milliseconds, for timing commits and reads. By default, commits
   * use performance.now() and reads are not timed.
   */
  readonly nowMs?: () => number;
}

interface Waiter {
  /** Sequence number of the commit that the caller is waiting for. */
  readonly commit: number;
  readonly callback: (error: StorageError | null) => void;
}

export class LmdbCommits {
  /** The open batch. Its values include their checksums and are allocated in the arena. */
  batch = new Batch();
  readonly arena = new ValueArena();
  /** The closed batch, which waits for the WAL or is being written by LMDB. */
  inFlight: Batch | null = null;
  /** While true, no commit starts. Call `beginWanted` after setting it back to false. */
  isPaused = false;
  /** The number of durable commits, and the duration of the last one in milliseconds. */
  count = 0;
  lastMs = 0;
  /**
   * The applied index of the last finished commit. The log must keep all entries above this index.
   */
  durableAppliedIndex = 0;
  readonly #store: OpenLmdbStore;
  readonly #options: LmdbCommitsOptions;
  readonly #nowMs: () => number;
  /** Sequence numbers of the last commit started and the last durable commit. */
  #begun = 0;
  #done = 0;
  #isWanted = false;
  /** True while an entry is partially applied. */
  #isHeld = false;
  /** True if the open batch must never be committed. */
  #isDiscarded = false;
  /** True if the closed batch must never be written either, because the WAL lacks its entries. */
  #isLogLost = false;
  /** True if a long entry, a whole-file operation or the WAL delayed committing the open batch. */
  #wasKeptOpen = false;
  #waiters: Waiter[] = [];
  #watchdog: TimerHandle | null = null;
  #begunMs = 0;

  constructor(store: OpenLmdbStore, options: LmdbCommitsOptions) {
    this.#store = store;
    this.#options = options;
    this.#nowMs = options.nowMs ?? (() => performance.now());
  }

  /** See `Backend.commitAgeMs`. */
  get ageMs(): number {
    return this.#watchdog === null ? 0 : this.#nowMs() - this.#begunMs;
  }

  /** Commits the open batch as soon as nothing blocks the commit. */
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

  /** See `Backend.discardBatch`. */
  discardBatch(): void {
    this.#isDiscarded = true;
    const waiters = this.#waiters.filter((waiter) => waiter.commit > this.#begun);
    this.#waiters = this.#waiters.filter((waiter) => waiter.commit <= this.#begun);
    for (const { callback } of waiters) callback(this.#givenUp());
  }

  #givenUp(): StorageError {
    return new StorageError("closed", { action: "commit to", path: this.#store.files.path });
  }

  /**
   * Commits the open batch and calls `callback` once all earlier writes are durable. On failure,
   * `callback` receives the error.
   */
  flush(callback: (error: StorageError | null) => void): void {
    if (this.#isLogLost || (this.#isDiscarded && !this.batch.isEmpty)) {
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

  /** Resolves when no commit is in flight. */
  idle(): Promise<void> {
    if (this.inFlight === null) return Promise.resolve();
    if (this.#isLogLost) return Promise.reject(this.#givenUp());
    return new Promise((resolve, reject) => {
      this.#waiters.push({
        commit: this.#begun,
        callback: (error) => (error === null ? resolve() : reject(error)),
      });
    });
  }

  /**
   * Starts a requested commit. If commits are currently blocked, the commit starts once they are
   * unblocked.
   */
  beginWanted(): void {
    if (!this.#isWanted || this.#isHeld || this.#isDiscarded) return;
    if (this.#store.lifetime.failure !== null) return;
    if (this.isPaused) this.#wasKeptOpen = true;
    else if (this.inFlight === null) this.#begin();
  }

  /**
   * Discards the open batch and releases its waiters. Called after the store's contents have been
   * replaced.
   */
  startAnew(): void {
    this.arena.reclaim(this.arena.detach());
    this.batch = new Batch();
    this.#isWanted = false;
    this.durableAppliedIndex = this.#store.records.appliedIndex(null);
    this.#done = ++this.#begun;
    this.#settle(null);
  }

  /** Fails all waiters after a backend failure. Pending changes will never become durable. */
  abandon(error: StorageError): void {
    this.#watchdog?.cancel();
    this.#settle(error);
  }

  /**
   * Commits pending changes and rejects further changes. A partially applied entry is not
   * committed, which is safe because the log still has the whole entry.
   */
  async close(): Promise<void> {
    if (this.#store.lifetime.failure !== null) {
      // After a failure, an in-flight commit never reports completion.
    } else if (this.#isHeld || this.#isDiscarded) {
      await this.idle().catch(() => {
        // The error was already reported to the backend's owner, and closing must continue.
      });
    } else await new Promise<void>((resolve) => this.flush(() => resolve()));
    this.#store.lifetime.close();
    this.#watchdog?.cancel();
  }

  #begin(): void {
    const { batch } = this;
    const { lifetime } = this.#store;
    lifetime.assertUsable();
    this.#isWanted = false;
    for (const [key, value] of batch.markerRecords()) {
      batch.put("meta", key, withChecksum("meta", key, value));
    }
    const chunks = this.arena.detach();
    this.batch = new Batch();
    this.inFlight = batch;
    this.#begun++;
    const closedMs = this.#nowMs();
    const isOnThread =
      this.#wasKeptOpen &&
      (batch.operations > LARGE_COMMIT_OPERATIONS || batch.bytes > LARGE_COMMIT_BYTES);
    this.#wasKeptOpen = false;
    this.#options.logGate((isSynced) => {
      if (lifetime.failure !== null) return;
      if (isSynced) {
        if (this.#nowMs() - closedMs > LONG_LOG_WAIT_MS) this.#wasKeptOpen = true;
        this.#commit(batch, chunks, isOnThread);
        return;
      }
      this.#isLogLost = this.#isDiscarded = true;
      this.#settle(this.#givenUp());
    });
  }

  #commit(batch: Batch, chunks: Uint8Array[], isOnThread: boolean): void {
    const { lifetime, files } = this.#store;
    this.#begunMs = this.#nowMs();
    const timeoutMs = this.#options.commitTimeoutMs ?? COMMIT_TIMEOUT_MS;
    this.#watchdog = setSuspendAwareTimeout(this.#options.timers, timeoutMs, () => {
      const cause = new Error(`timed out after ${timeoutMs} ms`);
      lifetime.fail(
        new StorageError("commit-stalled", { action: "commit to", path: files.path, cause }),
      );
    });
    const fail = (error: unknown): void => {
      lifetime.fail(engineFailure("commit to", files.path, error));
    };
    let written: Promise<unknown>;
    try {
      this.#touchAppliedIndex(batch);
      written = this.#write(batch, isOnThread);
    } catch (error) {
      fail(error);
      return;
    }
    written.then(() => this.#finish(batch, chunks), fail);
  }

  /** Every commit rewrites the page of the applied index, because `findStaleRoots` checks only the last. */
  #touchAppliedIndex(batch: Batch): void {
    const key = metaKeys.consistentIndex;
    if (batch.get("meta", key) !== undefined) return;
    const stored = this.#store.records.engine.get("meta", key, null);
    if (stored !== undefined) batch.put("meta", key, Uint8Array.from(stored));
  }

  #write(batch: Batch, isOnThread: boolean): Promise<unknown> {
    const { openCommitThread } = this.#options;
    return isOnThread && openCommitThread !== undefined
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
