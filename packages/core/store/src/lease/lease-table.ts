/**
 * Maps lease ids to small row numbers. Uses open addressing over typed arrays, so that a million
 * leases are only a few objects to the garbage collector. Rows are dense from 0, are reused after
 * `remove`, and are stable for the lifetime of the lease. Callers store per-lease data in arrays
 * indexed by row.
 *
 * Ids are arbitrary 64-bit integers, compared as signed.
 */

import { assert } from "@kvorum/base";

const INITIAL_ROWS = 64;
/** Bucket markers: empty, and vacated (a tombstone). An occupied bucket holds row + 1. */
const EMPTY = 0;
const MOVED = -1;
/**
 * Number of old buckets that each change to the table rehashes, so that no single change bears the
 * whole cost of a resize.
 */
const MOVED_PER_CHANGE = 256;

/** A snapshot of the table's rows: the two halves of each id, and which rows are in use. */
export interface LeaseRows {
  readonly high: Int32Array;
  readonly low: Uint32Array;
  readonly isLive: Uint8Array;
}

export class LeaseTable {
  #high = new Int32Array(INITIAL_ROWS);
  #low = new Int32Array(INITIAL_ROWS);
  /**
   * The hash buckets. The length is a power of two, and at most half of the buckets are occupied.
   */
  #buckets = new Int32Array(INITIAL_ROWS * 2);
  /**
   * `#oldBuckets` holds the buckets from before the last resize until rehashing completes.
   * `#movedCount` is the number of those buckets rehashed so far.
   */
  #oldBuckets: Int32Array | null = null;
  #movedCount = 0;
  /** Stack of freed rows. */
  #freeRows: number[] = [];
  #rowsUsed = 0;
  #isLive = new Uint8Array(INITIAL_ROWS);
  readonly #seed: number;

  /** @param hashSeed - any 32-bit number that clients do not know. */
  constructor(hashSeed: number) {
    this.#seed = hashSeed;
  }

  /** Leases in the table. */
  get size(): number {
    return this.#rowsUsed - this.#freeRows.length;
  }

  /** An exclusive upper bound on the rows in use. */
  get rowsEnd(): number {
    return this.#rowsUsed;
  }

  /** The required length of arrays indexed by row. */
  get capacity(): number {
    return this.#high.length;
  }

  isLive(row: number): boolean {
    return this.#isLive[row] === 1;
  }

  /** The row of the lease, or -1. */
  find(id: bigint): number {
    const low = Number(BigInt.asIntN(32, id));
    const high = Number(BigInt.asIntN(32, id >> 32n));
    const code = hash(this.#seed, high, low);
    const row = this.#findIn(this.#buckets, code, high, low);
    return row < 0 && this.#oldBuckets !== null
      ? this.#findIn(this.#oldBuckets, code, high, low)
      : row;
  }

  #findIn(buckets: Int32Array, code: number, high: number, low: number): number {
    const mask = buckets.length - 1;
    for (let bucket = code & mask; ; bucket = (bucket + 1) & mask) {
      const entry = buckets[bucket]!;
      if (entry === EMPTY) return -1;
      const row = entry - 1;
      if (entry !== MOVED && this.#low[row] === low && this.#high[row] === high) return row;
    }
  }

  /** Allocates a row for a lease that is not in the table. May increase `capacity`. */
  add(id: bigint): number {
    let row = this.#freeRows.pop();
    if (row === undefined) {
      row = this.#rowsUsed++;
      if (row === this.#high.length) this.#grow();
    }
    this.#low[row] = Number(BigInt.asIntN(32, id));
    this.#high[row] = Number(BigInt.asIntN(32, id >> 32n));
    this.#isLive[row] = 1;
    this.#place(row);
    this.#moveSome();
    return row;
  }

  remove(row: number): void {
    assert(this.isLive(row), `lease row ${row} is not in use`);
    this.#isLive[row] = 0;
    this.#freeRows.push(row);
    const buckets = this.#buckets;
    const mask = buckets.length - 1;
    let hole = this.#home(row);
    while (buckets[hole] !== row + 1) {
      if (buckets[hole] === EMPTY) {
        this.#removeOld(row);
        return;
      }
      hole = (hole + 1) & mask;
    }
    // Backward-shift deletion: move back entries that were displaced past this bucket.
    for (let next = (hole + 1) & mask; buckets[next] !== EMPTY; next = (next + 1) & mask) {
      const other = buckets[next]! - 1;
      const home = this.#home(other);
      if (((next - home) & mask) >= ((next - hole) & mask)) {
        buckets[hole] = other + 1;
        hole = next;
      }
    }
    buckets[hole] = EMPTY;
    this.#moveSome();
  }

  #removeOld(row: number): void {
    const buckets = this.#oldBuckets!;
    const mask = buckets.length - 1;
    let bucket = hash(this.#seed, this.#high[row]!, this.#low[row]!) & mask;
    while (buckets[bucket] !== row + 1) bucket = (bucket + 1) & mask;
    buckets[bucket] = MOVED;
  }

  /** The id of a row in use. */
  id(row: number): bigint {
    return (BigInt(this.#high[row]!) << 32n) | BigInt(this.#low[row]! >>> 0);
  }

  copyRows(): LeaseRows {
    const end = this.#rowsUsed;
    return {
      high: this.#high.slice(0, end),
      low: new Uint32Array(this.#low.slice(0, end).buffer),
      isLive: this.#isLive.slice(0, end),
    };
  }

  #home(row: number): number {
    return hash(this.#seed, this.#high[row]!, this.#low[row]!) & (this.#buckets.length - 1);
  }

  #place(row: number): void {
    const mask = this.#buckets.length - 1;
    let bucket = this.#home(row);
    while (this.#buckets[bucket] !== EMPTY) bucket = (bucket + 1) & mask;
    this.#buckets[bucket] = row + 1;
  }

  #grow(): void {
    const rows = this.#high.length * 2;
    const high = new Int32Array(rows);
    high.set(this.#high);
    this.#high = high;
    const low = new Int32Array(rows);
    low.set(this.#low);
    this.#low = low;
    const isLive = new Uint8Array(rows);
    isLive.set(this.#isLive);
    this.#isLive = isLive;
    while (this.#oldBuckets !== null) this.#moveSome();
    this.#oldBuckets = this.#buckets;
    this.#buckets = new Int32Array(rows * 2);
  }

  /** Rehashes a few entries from the old buckets. */
  #moveSome(): void {
    const old = this.#oldBuckets;
    if (old === null) return;
    const end = Math.min(this.#movedCount + MOVED_PER_CHANGE, old.length);
    for (let bucket = this.#movedCount; bucket < end; bucket++) {
      const entry = old[bucket]!;
      if (entry === EMPTY || entry === MOVED) continue;
      old[bucket] = MOVED;
      this.#place(entry - 1);
    }
    this.#movedCount = end;
    if (end < old.length) return;
    this.#oldBuckets = null;
    this.#movedCount = 0;
  }
}

/**
 * Hashes a lease id. Clients can choose any id, so ids that collide under one seed must not collide
 * under another. To ensure this, the seed is mixed with the high half of the id, and the result is
 * multiplied before the low half is mixed in.
 */
function hash(seed: number, high: number, low: number): number {
  let h = Math.imul(high ^ seed, 0x85ebca6b);
  h ^= h >>> 13;
  h = Math.imul(h ^ low, 0xc2b2ae35);
  h ^= h >>> 16;
  h = Math.imul(h, 0x9e3779b1);
  return h ^ (h >>> 15);
}
