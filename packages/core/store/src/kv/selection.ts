/** The keys that a range selected, as packed rows of key number and revision. */

import type { FoundRevision } from "./found-revision.ts";

export const ROW_BYTES = 16;

export class Selection {
  length = 0;
  #mains: Float64Array;
  /** The sub revision and the key number of each row. */
  #pairs: Int32Array;

  constructor(capacity: number) {
    this.#mains = new Float64Array(capacity);
    this.#pairs = new Int32Array(2 * capacity);
  }

  reserve(capacity: number): void {
    if (capacity <= this.#mains.length) return;
    const mains = new Float64Array(capacity);
    mains.set(this.#mains);
    this.#mains = mains;
    const pairs = new Int32Array(2 * capacity);
    pairs.set(this.#pairs);
    this.#pairs = pairs;
  }

  add(id: number, main: number, sub: number): void {
    const row = this.length++;
    if (row === this.#mains.length) this.reserve(2 * row + 1);
    this.#mains[row] = main;
    this.#pairs[2 * row] = sub;
    this.#pairs[2 * row + 1] = id;
  }

  main(row: number): number {
    return this.#mains[row]!;
  }

  sub(row: number): number {
    return this.#pairs[2 * row]!;
  }

  id(row: number): number {
    return this.#pairs[2 * row + 1]!;
  }

  /** Points `found` at a row. */
  load(row: number, found: FoundRevision): FoundRevision {
    return found.set(this.id(row), this.main(row), this.sub(row));
  }
}
