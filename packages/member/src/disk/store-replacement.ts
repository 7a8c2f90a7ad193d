/**
 * Puts the leader's snapshot in the place of the store once raft has taken it: first the record,
 * durably, then, when the log is synced, the store that was built beside the present one.
 *
 * A crash in between is settled at the next start, from the database file, which stays until the
 * replacement is durable.
 */

import type { raftpb } from "@kvorum/proto";
import type { BuiltStore } from "@kvorum/storage";
import type { SnapshotTree } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { Disk } from "./disk.ts";

/** A snapshot whose database has arrived and become a store of ours. */
export interface ArrivedStore {
  readonly index: number;
  readonly built: BuiltStore;
  /** The store came as it is, and not as a bbolt file. */
  readonly isCopy: boolean;
  /** What the leader's message says beside the database; null where the database says it. */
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

  constructor(options: StoreReplacementOptions) {
    this.#options = options;
  }

  /** Keeps the record apart from the log, where a restart finds the database that belongs to it. */
  save(snapshot: raftpb.Snapshot): void {
    this.#options.disk.snapshotFiles.save(snapshot);
  }

  /** Calls back in the turn in which the store is the new one. */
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
    // Also while the member stops, which waits for this: the store and its backend stay one.
    disk.backend.replace(built, (error) => {
      if (error !== null) {
        failed(error);
        return;
      }
      try {
        disk.store.reload(disk.backend, {
          index,
          term,
          confState: confState!,
          membership: tree,
          // A copy of a store holds the keyspace.
          keyspace: isCopy ? null : (tree?.keyspace ?? null),
        });
        built.discard();
        logger.info("applied snapshot", { ...fields, "current-applied-index": index });
        disk.backend.flush((flushError) => {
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
