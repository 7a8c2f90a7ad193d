/**
 * Incremental, read-only traversal of the key index and of a key's history, for callers that need
 * neither a count nor a whole range. Each step takes bounded time and holds nothing afterwards.
 * Permissions are not checked, and the caller must not pass a revision that has been compacted.
 */

import { EMPTY_BYTES, equalBytes } from "@kvorum/base";
import * as mvccpb from "@kvorum/proto/mvccpb";
import type { KeyRange } from "./key-index.ts";
import { type MvccStore, NO_VALUE } from "./mvcc-store.ts";

/** Keys that one step visits before it returns. */
const MAX_KEYS_PER_STEP = 512;

/** A step of `visitEntries` stops after this many bytes. */
const VISITED_BYTES = 32 * 1024;

export interface KeyChange {
  readonly revision: number;
  /** Null for a deletion. */
  readonly entry: mvccpb.KeyValue | null;
}

export interface LatestChange {
  readonly key: Uint8Array;
  readonly revision: number;
  readonly isDeletion: boolean;
}

/** A call to `measure` stops after this many revisions or bytes. */
const MEASURED_REVISIONS = 256;
const MEASURED_BYTES = 1024 * 1024;

/** The revision of a key at which `measure` stopped. */
export interface RevisionPosition {
  readonly key: Uint8Array;
  readonly main: number;
  readonly sub: number;
}

export class KeyBrowser {
  readonly #mvcc: MvccStore;

  constructor(mvcc: MvccStore) {
    this.#mvcc = mvcc;
  }

  /**
   * Finds the first key of `range` that exists at `revision`. Returns null if there is none. If the
   * search has to skip too many deleted keys, it stops early and returns the key to continue from,
   * with `exists` set to false.
   */
  seek(range: KeyRange, revision: number): { key: Uint8Array; exists: boolean } | null {
    const { index } = this.#mvcc;
    const cursor = index.cursor(range);
    for (let skipped = 0, id = cursor.next(); id >= 0; skipped++, id = cursor.next()) {
      const exists = index.findAt(id, revision);
      if (exists || skipped === MAX_KEYS_PER_STEP) return { key: index.keyBytes(id), exists };
    }
    return null;
  }

  /**
   * Visits the first keys of `range` that exist at `revision`. Returns the key to continue from, or
   * null at the end of the range.
   * @param visit - receives a latin1 string, and the size of the value or 0 with `keysOnly`. It can
   *   stop the step by returning the key to continue from.
   */
  visitLive(
    range: KeyRange,
    { revision, keysOnly }: { readonly revision: number; readonly keysOnly: boolean },
    visit: (key: string, valueBytes: number) => Uint8Array | null,
  ): Uint8Array | null {
    const { index } = this.#mvcc;
    const cursor = index.cursor(range);
    for (let count = 0, bytes = 0, id = cursor.next(); id >= 0; count++, id = cursor.next()) {
      if (count === MAX_KEYS_PER_STEP || bytes >= MEASURED_BYTES) return index.keyBytes(id);
      if (!index.findAt(id, revision)) continue;
      const valueBytes = keysOnly ? 0 : this.#foundValueBytes(id);
      bytes += index.keyBytesCount(id) + valueBytes;
      const next = visit(index.key(id), valueBytes);
      if (next !== null) return next;
    }
    return null;
  }

  /** The size of the value that `findAt` has found. */
  #foundValueBytes(id: number): number {
    const { index } = this.#mvcc;
    if (index.foundMain === index.modRevision(id)) return this.#mvcc.liveValueBytes(id);
    return mvccpb.decodeKeyValue(this.#mvcc.recordAt(index.foundMain, index.foundSub)).value.length;
  }

  /**
   * Visits the first entries of `range` at `revision`. Returns the key to continue from, or null at
   * the end of the range.
   * @param visit - receives views that are valid only until it returns, and must not use the store.
   *   It returns false to stop the step, which then continues from that entry.
   */
  visitEntries(
    range: KeyRange,
    revision: number,
    visit: (entry: mvccpb.KeyValue) => boolean,
  ): Uint8Array | null {
    const { index } = this.#mvcc;
    const cursor = index.cursor(range);
    for (let count = 0, bytes = 0, id = cursor.next(); id >= 0; count++, id = cursor.next()) {
      if (count === MAX_KEYS_PER_STEP || bytes >= VISITED_BYTES) return index.keyBytes(id);
      if (!index.findAt(id, revision)) continue;
      const record = this.#mvcc.recordAt(index.foundMain, index.foundSub);
      bytes += record.length;
      if (!visit(mvccpb.decodeKeyValue(record))) return index.keyBytes(id);
    }
    return null;
  }

  /**
   * Examines the first keys of `range` and returns the latest revision, at or below `revision`,
   * that changed any of them, or 0 if there is none. Deletions are included until they are
   * compacted. `liveCount` and `liveRevision` cover only the keys that exist at `revision`. `next` is
   * the key to continue from, or null at the end of the range.
   */
  newestChange(
    range: KeyRange,
    revision: number,
  ): { revision: number; liveCount: number; liveRevision: number; next: Uint8Array | null } {
    const { index, compactRevision } = this.#mvcc;
    const cursor = index.cursor(range);
    let [newest, liveCount, liveRevision] = [0, 0, 0];
    for (let count = 0, id = cursor.next(); id >= 0; count++, id = cursor.next()) {
      if (count === MAX_KEYS_PER_STEP)
        return { revision: newest, liveCount, liveRevision, next: index.keyBytes(id) };
      index.foundMain = 0;
      const exists = index.findAt(id, revision);
      if (exists || index.foundMain > compactRevision) newest = Math.max(newest, index.foundMain);
      if (!exists) continue;
      liveCount++;
      liveRevision = Math.max(liveRevision, index.foundMain);
    }
    return { revision: newest, liveCount, liveRevision, next: null };
  }

  /**
   * Reports the latest change at or below `revision` of each of the first keys of `range`, if that
   * change is newer than both `after` and the last compaction. No value is read. `next` is the key to
   * continue from, or null at the end of the range.
   */
  latestChanges(
    range: KeyRange,
    { revision, after }: { readonly revision: number; readonly after: number },
  ): { changes: LatestChange[]; next: Uint8Array | null } {
    const { index, compactRevision } = this.#mvcc;
    const oldest = Math.max(after, compactRevision);
    const cursor = index.cursor(range, oldest);
    const changes: LatestChange[] = [];
    for (let count = 0, id = cursor.next(); id >= 0; count++, id = cursor.next()) {
      if (count === MAX_KEYS_PER_STEP) return { changes, next: index.keyBytes(id) };
      index.foundMain = 0;
      const isDeletion = !index.findAt(id, revision);
      const changedAt = index.foundMain;
      if (changedAt > oldest)
        changes.push({ key: index.keyBytes(id), revision: changedAt, isDeletion });
    }
    return { changes, next: null };
  }

  /**
   * Visits the next stored revisions in key order, and each key's revisions from newest to oldest.
   * Returns the position to pass as `after` in the next call, or null if no revisions remain.
   * @param visit - `version` is the key's version for its live revision, and 0 for all other
   *   revisions.
   */
  measure(
    after: RevisionPosition | null,
    visit: (key: Uint8Array, sizeBytes: number, version: number) => void,
  ): RevisionPosition | null {
    const { index, backend } = this.#mvcc;
    const cursor = index.cursor({ start: after?.key ?? EMPTY_BYTES, end: null });
    let last = after;
    let [count, bytes] = [0, 0];
    const isSpent = () => count >= MEASURED_REVISIONS || bytes >= MEASURED_BYTES;
    for (let id = cursor.next(); id >= 0; id = cursor.next()) {
      const key = index.keyBytes(id);
      const measureOne = (main: number, sub: number, version: number): void => {
        // The record may be missing, because a running compaction deletes records before it prunes
        // the index.
        const sizeBytes = backend.getRevision(main, sub)?.length ?? 0;
        visit(key, sizeBytes, version);
        last = { key, main, sub };
        count++;
        bytes += sizeBytes;
      };
      const isResumed = after !== null && equalBytes(key, after.key);
      if (!isResumed) measureOne(index.modRevision(id), index.modSub(id), index.version(id));
      let node = isResumed ? index.historyBefore(id, after.main, after.sub) : index.historyOf(id);
      while (node !== 0 && !isSpent()) {
        node = index.visitHistory(node, 1, (main, sub) => measureOne(main, sub, 0));
      }
      if (isSpent()) return last;
    }
    return null;
  }

  /** Returns the size of a key's newest value, or NO_VALUE. */
  valueBytes(key: Uint8Array): number {
    const id = this.#mvcc.index.find(key, 0, key.length);
    return id < 0 ? NO_VALUE : this.#mvcc.liveValueBytes(id);
  }

  /**
   * Counts the first live keys of `range`, and the bytes of their keys and values, in the state that
   * a `SizeObserver` sees. `next` is the key to continue from, or null at the end of the range.
   */
  countLive(range: KeyRange): { keys: number; bytes: number; next: Uint8Array | null } {
    const { index } = this.#mvcc;
    const cursor = index.cursor(range);
    let [keys, bytes] = [0, 0];
    for (let visited = 0, id = cursor.next(); id >= 0; visited++, id = cursor.next()) {
      if (visited === MAX_KEYS_PER_STEP || bytes >= MEASURED_BYTES) {
        return { keys, bytes, next: index.keyBytes(id) };
      }
      if (!index.isLive(id)) continue;
      keys++;
      bytes += index.keyBytesCount(id) + this.#mvcc.liveValueBytes(id);
    }
    return { keys, bytes, next: null };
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
    if (id < 0) return null;
    // A compaction keeps the version that was current at its revision, however old that is.
    const entry = this.read(key, Math.max(revision - 1, compactRevision));
    if (entry !== null)
      return entry.modRevision < revision ? { revision: entry.modRevision, entry } : null;
    index.foundMain = 0;
    index.findAt(id, revision - 1);
    // A tombstone below the compacted revision stays in the index until the compactor prunes it.
    const deletedAt = index.foundMain;
    return deletedAt > 0 && deletedAt >= compactRevision ? { revision: deletedAt, entry } : null;
  }
}
