/**
 * Closes the old file, renames the new one over it, and opens the result, all without yielding.
 *
 * This needs a moment at which nothing else has the file open. A defragmentation fails if the
 * store's readers do not finish in time. A snapshot interrupts them instead, because the member
 * cannot apply entries until it is installed.
 */

import type { Timers } from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import { StorageError, systemCodeOf } from "../errors.ts";
import { SWAP_RETRY_MS, SWAP_WAIT_MS } from "../limits.ts";
import { engineFailure } from "./engine-failure.ts";
import type { OpenLmdbStore } from "./open-lmdb-store.ts";
import type { StoreSwap } from "./store-swap.ts";

/** The error codes that Node.js reports on Windows for a file that is open elsewhere. */
const IN_USE_CODES: readonly (string | null)[] = ["EBUSY", "EPERM", "EACCES"];

export class ReopeningSwap implements StoreSwap {
  readonly #store: OpenLmdbStore;
  readonly #timers: Timers;

  constructor(store: OpenLmdbStore, timers: Timers) {
    this.#store = store;
    this.#timers = timers;
  }

  /** An idle reader thread would keep the file open. */
  lendFile(): null {
    return null;
  }

  async installCompactCopy(path: string): Promise<void> {
    const { files, lifetime } = this.#store;
    const giveUp = (): never => {
      throw this.#inUse("a snapshot transfer or a long read is using the database; retry later");
    };
    try {
      await this.#install(path, giveUp, () => {});
    } catch (error) {
      if (lifetime.failure === null) files.removeCopy(path);
      throw error;
    }
  }

  installSnapshot(path: string, switched: () => void): Promise<void> {
    return this.#install(path, () => this.#interruptReaders(), switched);
  }

  /** @param onReadersTimeout - must close the remaining readers, or throw. */
  async #install(path: string, onReadersTimeout: () => void, switched: () => void): Promise<void> {
    const store = this.#store;
    let readersWaitMs = 0;
    let programsWaitMs = 0;
    for (;;) {
      store.lifetime.assertUsable();
      if (this.#hasReaders && readersWaitMs >= SWAP_WAIT_MS) onReadersTimeout();
      if (this.#hasReaders) readersWaitMs += SWAP_RETRY_MS;
      else if (this.#tryReopen(path)) return switched();
      else if (programsWaitMs < SWAP_WAIT_MS) programsWaitMs += SWAP_RETRY_MS;
      else throw this.#inUse("another program has the database file open, or it is read-only");
      await pause(SWAP_RETRY_MS, undefined, this.#timers);
    }
  }

  get #hasReaders(): boolean {
    return this.#store.records.viewsCount > 0 || this.#store.liveCopies.size > 0;
  }

  #interruptReaders(): void {
    const { files, liveCopies, records } = this.#store;
    const cause = new Error("a snapshot from the leader has replaced the database");
    const reason = new StorageError("interrupted", { action: "read", path: files.path, cause });
    for (const interrupt of liveCopies) interrupt(reason);
    records.interruptViews(reason);
  }

  /** Returns false if another program has one of the files open. The old file then stays in use. */
  #tryReopen(path: string): boolean {
    const store = this.#store;
    const { files, lifetime } = store;
    store.records.engine.closeNow();
    let rejection: StorageError | null = null;
    try {
      try {
        files.takeNameWhileClosed(path);
      } catch (error) {
        // If the copy is missing, a restart could find either file, so neither is safe to commit to.
        if (!files.hasCopy(path)) throw error;
        rejection = engineFailure("replace", files.path, error);
      }
      if (rejection === null) files.syncNames();
      store.switchTo(store.openOther(files.path));
    } catch (error) {
      const failure = engineFailure("replace", files.path, error);
      lifetime.fail(failure);
      throw failure;
    }
    if (rejection === null) return true;
    if (IN_USE_CODES.includes(systemCodeOf(rejection))) return false;
    throw rejection;
  }

  #inUse(reason: string): StorageError {
    const { path } = this.#store.files;
    return new StorageError("in-use", { action: "replace", path, cause: new Error(reason) });
  }
}
