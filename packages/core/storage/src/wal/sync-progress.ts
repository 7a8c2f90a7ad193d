/** Tracks how much of the WAL is durable, and the callers that wait for the rest. */

import type { SnapshotMarker } from "./log-reader.ts";

/** Receives false if the records will never be synced. */
export type SyncWaiter = (isSynced: boolean) => void;

export class SyncProgress {
  /** The end of the durable log. A newer leader may already have replaced that entry in memory. */
  lastEntry: SnapshotMarker;
  /** The end of the log, if it has changed since the last sync started, and its waiters. */
  #buffered: { end: SnapshotMarker; readonly waiters: SyncWaiter[] } | null = null;
  /** The same for the sync in flight. */
  #syncing: { readonly end: SnapshotMarker; readonly waiters: SyncWaiter[] } | null = null;
  #isAbandoned = false;

  constructor(lastEntry: SnapshotMarker) {
    this.lastEntry = lastEntry;
  }

  /**
   * Calls `waiter` once every entry that has been appended so far is durable; synchronously if they
   * already are. It does not start a sync.
   */
  wait(waiter: SyncWaiter): void {
    const pending = this.#buffered ?? this.#syncing;
    if (pending === null || this.#isAbandoned) waiter(pending === null);
    else pending.waiters.push(waiter);
  }

  /** Fails current and future waits for unsynced entries. Call when no more syncs will be started. */
  abandon(): void {
    this.#isAbandoned = true;
    for (const pending of [this.#syncing, this.#buffered]) {
      for (const waiter of pending?.waiters.splice(0) ?? []) waiter(false);
    }
  }

  /** Call when entries or a leader's snapshot have changed the end of the log. */
  appended(end: SnapshotMarker): void {
    if (this.#buffered === null) this.#buffered = { end, waiters: [] };
    else this.#buffered.end = end;
  }

  syncStarted(): void {
    this.#syncing = this.#buffered;
    this.#buffered = null;
  }

  syncSucceeded(): void {
    const synced = this.#syncing;
    if (synced === null) return;
    this.#syncing = null;
    this.lastEntry = synced.end;
    for (const waiter of synced.waiters) waiter(true);
  }
}
