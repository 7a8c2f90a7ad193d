/** Finds the revision records of a corrupt store that an intact source lacks, without holding either in memory. */

import { compareBytes } from "@kvorum/base";
import { TOMBSTONE_KEY_BYTES } from "@kvorum/storage";
import { mainOf, type RevisionGap, type StoredRecord } from "../history/revisions.ts";

export class SurplusRecords {
  /** The keys of the store's puts that the source lacks. A tombstone may still hide a put that was not compared. */
  readonly #keys: Uint8Array[] = [];
  readonly #own: Iterator<StoredRecord, unknown>;
  readonly #compacted: number;
  #next: Uint8Array | null = null;

  /** @param compacted - the store's compacted revision. Its later records are not read. */
  constructor(own: Iterator<StoredRecord, unknown>, compacted: number) {
    this.#own = own;
    this.#compacted = compacted;
    this.#advance();
  }

  /** Call with each record of the source, in ascending order. */
  compare({ key }: StoredRecord): void {
    while (this.#next !== null) {
      const order = compareBytes(this.#next, key);
      if (order > 0) return;
      if (order < 0 && this.#next.length !== TOMBSTONE_KEY_BYTES) this.#keys.push(this.#next);
      this.#advance();
    }
  }

  /**
   * Returns the keys of the puts that the source's compaction has deleted. The source may be the one
   * that is wrong, so there are none unless the plan reports a gap among the compacted revisions.
   */
  droppable(gaps: readonly RevisionGap[], sourceCompacted: number): Uint8Array[] {
    const reportsLoss = gaps.some(({ after }) => after < this.#compacted);
    if (!reportsLoss || sourceCompacted > this.#compacted) return [];
    return this.#keys.filter((key) => mainOf({ key }) <= sourceCompacted);
  }

  /** Stops at the first record that is out of order, because the source may already have passed its equal. */
  #advance(): void {
    const step = this.#own.next();
    const isEnd = step.done === true || mainOf(step.value) > this.#compacted;
    const key = isEnd ? null : Uint8Array.from(step.value.key);
    const isOrdered = key !== null && (this.#next === null || compareBytes(this.#next, key) < 0);
    this.#next = isOrdered ? key : null;
  }
}
