/** The keys that a range selected, as packed rows of key number and revision. */

import type { FoundRevision } from "./found-revision.ts";

/** A row is a float64 (main revision) and two int32 (sub revision, key number). */
export const ROW_BYTES = 16;

export class Selection {
  length = 0;
  #numbers: Float64Array;
  #words: Int32Array;

  constructor(capacity: number) {
    this.#numbers = new Float64Array(2 * Math.max(1, capacity));
    this.#words = new Int32Array(this.#numbers.buffer);
  }

  reserve(capacity: number): void {
    if (2 * capacity <= this.#numbers.length) return;
    const words = new Int32Array(4 * capacity);
    words.set(this.#words);
    this.#words = words;
    this.#numbers = new Float64Array(words.buffer);
  }

  add(id: number, main: number, sub: number): void {
    const row = this.length++;
    if (2 * row === this.#numbers.length) this.reserve(2 * row);
    this.#numbers[2 * row] = main;
    this.#words[4 * row + 2] = sub;
    this.#words[4 * row + 3] = id;
  }

  main(row: number): number {
    return this.#numbers[2 * row]!;
  }

  sub(row: number): number {
    return this.#words[4 * row + 2]!;
  }

  id(row: number): number {
    return this.#words[4 * row + 3]!;
  }

  /** Points `found` at a row. */
  load(row: number, found: FoundRevision): FoundRevision {
    return found.set(this.id(row), this.main(row), this.sub(row));
  }
}
