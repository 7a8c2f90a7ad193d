/**
 * An arena for key bytes: one allocation holds thousands of keys, instead of one heap object per
 * key.
 *
 * Entries are aligned to four-byte units and hold the key number (32 bits), the length in bytes (32
 * bits) and the bytes. An address is 32 bits: the segment in the high 16 and the unit in the low
 * 16. Segments never move. When more than half of a segment is dead, its live keys are relocated
 * and the owner is notified through `moved`.
 */

import { assert } from "@kvorum/base";

const UNIT_BITS = 16;
const UNIT_MASK = (1 << UNIT_BITS) - 1;
const MAX_SEGMENTS = 1 << (32 - UNIT_BITS);
/**
 * Sizes of the first segments. All later segments use the last size. Moving the live keys out of a
 * segment of that size takes 2 ms.
 */
const SEGMENT_BYTES = [16 * 1024, 64 * 1024, 256 * 1024];
const ENTRY_HEADER_BYTES = 8;
const SIGN = 1 << 31;

class Segment {
  readonly bytes: Uint8Array;
  readonly words: Uint32Array;
  usedUnits = 0;
  deadUnits = 0;

  constructor(sizeBytes: number) {
    const memory = new ArrayBuffer(sizeBytes);
    this.bytes = new Uint8Array(memory);
    this.words = new Uint32Array(memory);
  }
}

/**
 * Returns the first four bytes of `bytes[start, end)`, zero-padded, as a signed integer that sorts
 * like the bytes.
 */
export function headOf(bytes: Uint8Array, start: number, end: number): number {
  if (end - start >= 4) {
    return (
      ((bytes[start]! << 24) |
        (bytes[start + 1]! << 16) |
        (bytes[start + 2]! << 8) |
        bytes[start + 3]!) ^
      SIGN
    );
  }
  let head = 0;
  for (let i = 0; i < 4; i++) head = (head << 8) | (start + i < end ? bytes[start + i]! : 0);
  return head ^ SIGN;
}

/** Notified by the arena when the entry of key `id` moves to `address`. */
export interface KeyMover {
  moved(id: number, address: number): void;
  addressOf(id: number): number;
}

export class KeyArena {
  readonly #segments: (Segment | null)[] = [];
  readonly #freeSegments: number[] = [];
  readonly #mover: KeyMover;
  #current = -1;
  #grown = 0;
  #allocatedBytes = 0;

  constructor(mover: KeyMover) {
    this.#mover = mover;
  }

  /** Bytes of memory that the arena holds. */
  get allocatedBytes(): number {
    return this.#allocatedBytes;
  }

  /**
   * Copies the key `bytes[start, end)` with number `id` into the arena and returns its address. May
   * move other keys.
   */
  add(id: number, bytes: Uint8Array, start: number, end: number): number {
    const length = end - start;
    const units = (ENTRY_HEADER_BYTES + length + 3) >>> 2;
    const number = this.#segmentWith(units);
    const segment = this.#segments[number]!;
    const unit = segment.usedUnits;
    segment.usedUnits = unit + units;
    segment.words[unit] = id;
    segment.words[unit + 1] = length;
    const target = segment.bytes;
    let position = (unit << 2) + ENTRY_HEADER_BYTES;
    for (let i = start; i < end; i++) target[position++] = bytes[i]!;
    return ((number << UNIT_BITS) | unit) >>> 0;
  }

  /** Frees an entry. May move other keys. */
  release(address: number): void {
    const number = address >>> UNIT_BITS;
    const segment = this.#segments[number]!;
    segment.deadUnits += (ENTRY_HEADER_BYTES + segment.words[(address & UNIT_MASK) + 1]! + 3) >>> 2;
    if (number !== this.#current) this.#reclaim(number);
  }

  #reclaim(number: number): void {
    const segment = this.#segments[number]!;
    if (segment.deadUnits === segment.usedUnits) this.#drop(number, segment);
    else if (segment.deadUnits > segment.usedUnits >>> 1) this.#empty(number, segment);
  }

  length(address: number): number {
    return this.#segments[address >>> UNIT_BITS]!.words[(address & UNIT_MASK) + 1]!;
  }

  /** Returns the buffer that holds the key, starting at `offset(address)`. */
  memory(address: number): Uint8Array {
    return this.#segments[address >>> UNIT_BITS]!.bytes;
  }

  offset(address: number): number {
    return ((address & UNIT_MASK) << 2) + ENTRY_HEADER_BYTES;
  }

  equals(address: number, bytes: Uint8Array, start: number, end: number): boolean {
    const segment = this.#segments[address >>> UNIT_BITS]!;
    const unit = address & UNIT_MASK;
    if (segment.words[unit + 1] !== end - start) return false;
    const own = segment.bytes;
    let position = (unit << 2) + ENTRY_HEADER_BYTES;
    for (let i = start; i < end; i++) if (own[position++] !== bytes[i]) return false;
    return true;
  }

  /**
   * Compares the stored key with `bytes[start, end)`, skipping the first `shared` bytes, which are
   * known to be equal. Returns -1 if the keys are equal. Otherwise returns twice the common prefix
   * length, plus one if the stored key is smaller.
   */
  compare(address: number, bytes: Uint8Array, start: number, end: number, shared: number): number {
    const segment = this.#segments[address >>> UNIT_BITS]!;
    const unit = address & UNIT_MASK;
    const ownLength = segment.words[unit + 1]!;
    const own = segment.bytes;
    const ownStart = (unit << 2) + ENTRY_HEADER_BYTES;
    const length = end - start;
    const common = Math.min(ownLength, length);
    let i = shared;
    for (; i < common; i++) {
      const a = own[ownStart + i]!;
      const b = bytes[start + i]!;
      if (a !== b) return i * 2 + (a < b ? 1 : 0);
    }
    if (ownLength === length) return -1;
    return i * 2 + (ownLength < length ? 1 : 0);
  }

  /** Returns `headOf` for the key, skipping its first `skip` bytes. */
  head(address: number, skip: number): number {
    const segment = this.#segments[address >>> UNIT_BITS]!;
    const unit = address & UNIT_MASK;
    const start = (unit << 2) + ENTRY_HEADER_BYTES;
    return headOf(segment.bytes, start + skip, start + segment.words[unit + 1]!);
  }

  #segmentWith(units: number): number {
    if (this.#current >= 0) {
      const segment = this.#segments[this.#current]!;
      if (segment.usedUnits + units <= segment.words.length) return this.#current;
    }
    const wanted = SEGMENT_BYTES[Math.min(this.#grown, SEGMENT_BYTES.length - 1)]!;
    this.#grown++;
    if (units << 2 > wanted) return this.#open(units << 2);
    const former = this.#current;
    this.#current = this.#open(wanted);
    if (former < 0) return this.#current;
    // `release` never reclaims the current segment, so the segment that was just retired may
    // already qualify for reclamation.
    this.#reclaim(former);
    return this.#segmentWith(units);
  }

  #open(sizeBytes: number): number {
    const number = this.#freeSegments.pop() ?? this.#segments.length;
    assert(number < MAX_SEGMENTS, "the key index exceeds its maximum size");
    this.#segments[number] = new Segment(sizeBytes);
    this.#allocatedBytes += sizeBytes;
    return number;
  }

  #drop(number: number, segment: Segment): void {
    this.#segments[number] = null;
    this.#freeSegments.push(number);
    this.#allocatedBytes -= segment.bytes.length;
  }

  #empty(number: number, segment: Segment): void {
    for (let unit = 0; unit < segment.usedUnits;) {
      const id = segment.words[unit]!;
      const length = segment.words[unit + 1]!;
      const address = ((number << UNIT_BITS) | unit) >>> 0;
      if (this.#mover.addressOf(id) === address) {
        const start = (unit << 2) + ENTRY_HEADER_BYTES;
        this.#mover.moved(id, this.add(id, segment.bytes, start, start + length));
      }
      unit += (ENTRY_HEADER_BYTES + length + 3) >>> 2;
    }
    this.#drop(number, segment);
  }
}
