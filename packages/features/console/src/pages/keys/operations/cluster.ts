/** The requests that an operation sends. `plain-api.ts` implements them, and so does a test's model. */

import type { GuardedWrite, Stored } from "@kvorum/key-formats/planner";

export interface Content {
  readonly value: string;
  readonly lease: string | null;
}

export type StoredKey = Stored<string> & Content;

export interface Write extends GuardedWrite<string> {
  readonly lease: string | null;
}

/** One change in the cluster's history. */
export interface PastWrite {
  readonly key: string;
  readonly revision: number;
  readonly past: StoredKey | undefined;
  /** Undefined for a deletion. */
  readonly result: StoredKey | undefined;
}

export interface Page<Item> {
  readonly items: readonly Item[];
  /** Null after the last page. */
  readonly cursor: string | null;
}

export interface TimelineQuery {
  readonly prefix: string;
  readonly before: number;
  readonly cursor?: string | undefined;
  /** If false, the values may be empty. */
  readonly values: boolean;
}

/** Reads are linearizable. A write that may have been applied rejects with `mayHaveHappened`. */
export interface Cluster {
  revision(): Promise<number>;
  read(keys: readonly { readonly key: string }[]): Promise<(StoredKey | undefined)[]>;
  /** Returns the keys in order. */
  range(prefix: string, revision?: number): Promise<StoredKey[]>;
  wasEmpty(prefix: string, revision: number): Promise<boolean>;
  /** Returns the entry that `revision` wrote, if it is still stored. */
  version(key: string, revision: number): Promise<StoredKey | undefined>;
  /** Lists the changes since the last compaction, newest first. */
  timeline(query: TimelineQuery): Promise<Page<PastWrite>>;
  /** Lists the last entries of the keys that a revision deleted, and that are still absent. */
  deleted(prefix: string, deletedAt: number, cursor?: string): Promise<Page<StoredKey>>;
  isLeaseAlive(id: string): Promise<boolean>;
  /** Returns the revision, or null if a guard failed. */
  write(writes: readonly Write[]): Promise<number | null>;
  /** Returns null if a key has been written after `unchangedSince`. */
  deletePrefix(
    prefix: string,
    unchangedSince: number,
  ): Promise<{ revision: number; deleted: number } | null>;
  /** The wall clock, in milliseconds. */
  now(): number;
}
