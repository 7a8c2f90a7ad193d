/**
 * Replaces the store with the leader's snapshot once raft has accepted the snapshot. First, the
 * snapshot record is persisted and the log is synced. Then the new store, which was built next to
 * the current store, is swapped in.
 *
 * After a crash between the two steps, the next startup recovers from the database file, which is
 * kept until the replacement is durable.
 */

import type { raftpb } from "@kvorum/proto";
import type { BuiltStore } from "@kvorum/storage";
import type { SnapshotTree, StoredIndex } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { Disk } from "./disk.ts";

/** A snapshot whose database has been received and converted to a Kvorum store. */
export interface ArrivedStore {
  readonly index: number;
  readonly built: BuiltStore;
  /** The key index of the built store. If absent, it is loaded during the swap. */
  readonly keyIndex?: StoredIndex | undefined;
  /** Whether the store arrived in LMDB format rather than as a bbolt file. */
  readonly isCopy: boolean;
  /** The v2 tree from the leader's message; null if the database contains that data. */
  readonly tree: SnapshotTree | null;
}

export interface StoreReplacementOptions {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly failed: (error: unknown) => void;
}

export class StoreReplacement {
  readonly #options: StoreReplacementOptions;
  #hasStopped = false;
  #isFlushing = false;

  constructor(options: StoreReplacementOptions) {
    this.#options = options;
  }

  /** Whether a restart still needs the received database of the last replacement. */
  get isFlushing(): boolean {
    return this.#isFlushing;
  }

  /** Saves the snapshot file outside the log, so that a restart can find the matching database. */
  save(snapshot: raftpb.Snapshot): void {
    this.#options.disk.snapshotFiles.save(snapshot);
  }

  /** Swaps in the new store, and calls `done` in the same event-loop iteration as the swap. */
  install(snapshot: raftpb.Snapshot, arrived: ArrivedStore, done: () => void): void {
    const { disk, failed, logger } = this.#options;
    const { built, isCopy, tree } = arrived;
    const { index, term, confState } = snapshot.metadata!;
    const fields = {
      "current-applied-index": disk.store.appliedIndex,
      "incoming-leader-snapshot-index": index,
      "incoming-leader-snapshot-term": term,
    };
    logger.info("applying snapshot", fields);
    // The replacement runs even during shutdown, because the store and its backend must stay
    // consistent. Shutdown waits for it to finish.
    disk.backend.replace(built, (error) => {
      if (error !== null) {
        failed(error);
        return;
      }
      try {
        const at = {
          index,
          term,
          confState: confState!,
          membership: tree,
          // An LMDB copy already contains the v2 store.
          keyspace: isCopy ? null : (tree?.keyspace ?? null),
        };
        disk.store.reload(disk.backend, at, arrived.keyIndex);
        built.discard();
        logger.info("applied snapshot", { ...fields, "current-applied-index": index });
        this.#isFlushing = true;
        disk.backend.flush((flushError) => {
          this.#isFlushing = false;
          if (flushError === null && !this.#hasStopped) {
            disk.snapshotFiles.removeDatabasesBelow(index + 1);
          }
        });
        done();
      } catch (thrown) {
        failed(thrown);
      }
    });
  }

  stop(): void {
    this.#hasStopped = true;
  }
}
