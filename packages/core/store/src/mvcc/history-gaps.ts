/**
 * Detects records that a history scan skips. Pages have no checksum, so a corrupt pointer can lead to an
 * outdated copy of a page, which is valid but lacks the newest records.
 */

import { CorruptionError, EMPTY_BYTES } from "@kvorum/base";
import type { KeyIndex } from "./key-index.ts";

interface IndexedHistory {
  readonly index: KeyIndex;
  readonly revision: number;
  readonly compactRevision: number;
}

/** The revision of an empty store, which has no record. */
const INITIAL_REVISION = 1;

export class HistoryGaps {
  readonly #history: IndexedHistory;
  /** Revisions up to this one may have gaps that are not corruption. */
  #uncheckedThrough = INITIAL_REVISION;

  constructor(history: IndexedHistory) {
    this.#history = history;
  }

  /**
   * Checks two positions that a scan found adjacent. Above the compaction, revisions are contiguous.
   * @param sub - is -1 for the position before the first record of `main`.
   * @throws CorruptionError if a record is missing between them.
   */
  check(main: number, sub: number, nextMain: number, nextSub: number): void {
    const isAdjacent =
      nextMain === main ? nextSub === sub + 1 : nextMain === main + 1 && nextSub === 0 && sub >= 0;
    if (isAdjacent) return;
    const { index, revision, compactRevision } = this.#history;
    const missing = nextSub === 0 ? nextMain - 1 : nextMain;
    if (missing < main || missing <= Math.max(compactRevision, this.#uncheckedThrough)) return;
    if (isIndexed(index, missing, Math.max(0, nextSub - 1))) {
      throw new CorruptionError(`the store is corrupt: a scan skipped revision ${missing}`, {
        file: "bucket key",
        offset: -1,
      });
    }
    // The gap is older than the index: Go etcd serves a database from which a tool has deleted
    // records. Searching the index for each further gap would block the member.
    this.#uncheckedThrough = revision;
  }
}

function isIndexed(index: KeyIndex, main: number, sub: number): boolean {
  let isFound = false;
  const compare = (otherMain: number, otherSub: number): void => {
    isFound ||= otherMain === main && otherSub === sub;
  };
  const cursor = index.cursor({ start: EMPTY_BYTES, end: null });
  for (let id = cursor.next(); id >= 0 && !isFound; id = cursor.next()) {
    compare(index.modRevision(id), index.modSub(id));
    if (index.modRevision(id) >= main)
      index.visitHistory(index.historyBefore(id, main, sub + 1), 1, compare);
  }
  return isFound;
}
