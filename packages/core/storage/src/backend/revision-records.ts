/**
 * A batch's revision records in ascending order, stored as rows of numbers in small blocks. This
 * layout avoids blocking the event loop during a large deletion. One object per record would cause
 * long garbage collection pauses, and a single long array would be slow to grow.
 */

import { revisionKey } from "./buckets.ts";

/**
 * Column offsets in a row. ORDER is the sort key within a main revision. It is twice the sub
 * revision, plus 1 for a tombstone.
 */
const MAIN = 0;
const ORDER = 1;
const BUFFER = 2;
const OFFSET = 3;
const LENGTH = 4;
const ROW_NUMBERS = 5;

const BLOCK_BITS = 10;
const ROW_MASK = (1 << BLOCK_BITS) - 1;

export class RevisionRecords {
  count = 0;
  /** Length of the longest value. */
  longestBytes = 0;
  readonly #blocks: number[][] = [];
  /** The buffers that hold the values. Adjacent values usually share a buffer. */
  readonly #buffers: ArrayBufferLike[] = [];
  #lastBuffer: ArrayBufferLike | null = null;
  #lastMain = Number.NEGATIVE_INFINITY;
  #lastOrder = 0;

  /**
   * Appends a record without copying its value. If the record does not sort after all existing
   * records, adds nothing and returns false.
   */
  append(main: number, sub: number, tombstone: boolean, value: Uint8Array): boolean {
    const order = orderOf(sub, tombstone);
    if (main < this.#lastMain || (main === this.#lastMain && order <= this.#lastOrder))
      return false;
    this.#lastMain = main;
    this.#lastOrder = order;
    const { buffer, byteOffset, length } = value;
    if (buffer !== this.#lastBuffer) {
      this.#lastBuffer = buffer;
      this.#buffers.push(buffer);
    }
    if (length > this.longestBytes) this.longestBytes = length;
    const block = (this.#blocks[this.count++ >>> BLOCK_BITS] ??= []);
    block.push(main, order, this.#buffers.length - 1, byteOffset, length);
    return true;
  }

  main(at: number): number {
    return this.#number(at, MAIN);
  }

  sub(at: number): number {
    return Math.floor(this.#number(at, ORDER) / 2);
  }

  isTombstone(at: number): boolean {
    return this.#number(at, ORDER) % 2 === 1;
  }

  /** Returns the record's bucket key in a new array. */
  key(at: number): Uint8Array {
    return revisionKey({ main: this.main(at), sub: this.sub(at), tombstone: this.isTombstone(at) });
  }

  valueBytes(at: number): number {
    return this.#number(at, LENGTH);
  }

  /** Returns a new view of the record's value. */
  value(at: number): Uint8Array {
    const block = this.#blocks[at >>> BLOCK_BITS]!;
    const row = (at & ROW_MASK) * ROW_NUMBERS;
    const buffer = this.#buffers[block[row + BUFFER]!]!;
    return new Uint8Array(buffer, block[row + OFFSET], block[row + LENGTH]);
  }

  find(main: number, sub: number, tombstone: boolean): Uint8Array | undefined {
    if (main > this.#lastMain || main < this.main(0)) return undefined;
    const order = orderOf(sub, tombstone);
    // There is usually one record per revision, so first try the distance from the first revision
    // as the index.
    const guess = main - this.main(0);
    if (guess < this.count && this.#compare(guess, main, order) === 0) return this.value(guess);
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >>> 1;
      const difference = this.#compare(middle, main, order);
      if (difference === 0) return this.value(middle);
      if (difference < 0) low = middle + 1;
      else high = middle;
    }
    return undefined;
  }

  #compare(at: number, main: number, order: number): number {
    return this.#number(at, MAIN) - main || this.#number(at, ORDER) - order;
  }

  #number(at: number, place: number): number {
    return this.#blocks[at >>> BLOCK_BITS]![(at & ROW_MASK) * ROW_NUMBERS + place]!;
  }
}

function orderOf(sub: number, tombstone: boolean): number {
  return 2 * sub + (tombstone ? 1 : 0);
}
