/**
 * Read-only steps through the key index and the history of one key, for callers that need neither a
 * count nor a whole range. Each step takes bounded time and holds nothing afterwards. There are no
 * permission checks here, and the caller must not pass a revision that has been compacted.
 */

import * as mvccpb from "@kvorum/proto/mvccpb";
import type { KeyRange } from "./key-index.ts";
import type { MvccStore } from "./mvcc-store.ts";

/** Deleted keys that one `seek` skips before it returns. */
const MAX_SKIPPED_KEYS = 512;

export interface KeyChange {
  readonly revision: number;
  /** Null for a deletion. */
  readonly entry: mvccpb.KeyValue | null;
}

export class KeyBrowser {
  readonly #mvcc: MvccStore;

  constructor(mvcc: MvccStore) {
    this.#mvcc = mvcc;
  }

  /**
   * Finds the first key of `range` that exists at `revision`, or null if there is none. After a long
   * run of deleted keys it returns the key to continue from instead, with `exists` false.
   */
  seek(range: KeyRange, revision: number): { key: Uint8Array; exists: boolean } | null {
    const { index } = this.#mvcc;
    const cursor = index.cursor(range);
    for (let skipped = 0, id = cursor.next(); id >= 0; skipped++, id = cursor.next()) {
      const exists = index.findAt(id, revision);
      if (exists || skipped === MAX_SKIPPED_KEYS) return { key: index.keyBytes(id), exists };
    }
    return null;
  }

  /** Returns a copy of the entry as of `revision`, or null if the key did not exist. */
  read(key: Uint8Array, revision: number): mvccpb.KeyValue | null {
    const { index } = this.#mvcc;
    const id = index.find(key, 0, key.length);
    if (id < 0 || !index.findAt(id, revision)) return null;
    const record = this.#mvcc.recordAt(index.foundMain, index.foundSub);
    return mvccpb.decodeKeyValue(new Uint8Array(record));
  }

  /** Returns the newest change of `key` before `revision` that compaction has kept, or null. */
  changeBefore(key: Uint8Array, revision: number): KeyChange | null {
    const { index, compactRevision } = this.#mvcc;
    const id = index.find(key, 0, key.length);
    if (id < 0 || revision <= compactRevision) return null;
    const entry = this.read(key, revision - 1);
    if (entry !== null) return { revision: entry.modRevision, entry };
    index.foundMain = 0;
    index.findAt(id, revision - 1);
    // A deletion before the compaction stays in the index until the compactor reaches it.
    const deletedAt = index.foundMain;
    return deletedAt > 0 && deletedAt >= compactRevision ? { revision: deletedAt, entry } : null;
  }
}
