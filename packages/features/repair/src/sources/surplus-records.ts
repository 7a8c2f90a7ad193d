/** Finds the revision records of a corrupt store that an intact source lacks, without holding either in memory. */

import { compareBytes } from "@kvorum/base";
import { mainOf, type StoredRecord } from "../history/revisions.ts";

export class SurplusRecords {
  /** The keys of the store's records that the source has passed over. */
  readonly keys: Uint8Array[] = [];
  readonly #own: Iterator<StoredRecord, unknown>;
  readonly #lastRevision: number;
  #next: Uint8Array | null = null;

  /** @param lastRevision - later records of the store are not read. */
  constructor(own: Iterator<StoredRecord, unknown>, lastRevision: number) {
    this.#own = own;
    this.#lastRevision = lastRevision;
    this.#advance();
  }

  /** Call with each record of the source, in ascending order. */
  compare({ key }: StoredRecord): void {
    while (this.#next !== null) {
      const order = compareBytes(this.#next, key);
      if (order > 0) return;
      if (order < 0) this.keys.push(this.#next);
      this.#advance();
    }
  }

  /** Stops at the first record that is out of order, because the source may already have passed its equal. */
  #advance(): void {
    const step = this.#own.next();
    const isEnd = step.done === true || mainOf(step.value) > this.#lastRevision;
    const key = isEnd ? null : Uint8Array.from(step.value.key);
    const isOrdered = key !== null && (this.#next === null || compareBytes(this.#next, key) < 0);
    this.#next = isOrdered ? key : null;
  }
}
