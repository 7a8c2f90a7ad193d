/**
 * Key numbers sorted by key, as a list of leaves that each hold a packed array of up to LEAF_KEYS
 * numbers. The list has only one leaf per 100 to 200 keys, so it needs no tree above it.
 *
 * Adjacent leaves are divided by a separator. The separator is greater than all keys of the left
 * leaf, and less than or equal to all keys of the right leaf. It is copied from a key when a leaf
 * splits, and never changes. Separators are packed in a dedicated arena that stays in the CPU
 * cache, so finding a leaf causes no cache misses. Each leaf also stores four bytes of every key,
 * called its head, to avoid cache misses when searching within the leaf.
 *
 * Each leaf tracks its live key count and an upper bound on its keys' newest revision. A large
 * range is therefore counted by summing the counts of its leaves. A leaf's count is exact for the
 * current revision, and also for an older revision if the leaf has not changed since then.
 *
 * A position is a leaf's index in the list plus a slot in that leaf. Positions are valid until the
 * next change.
 */

import { headOf, KeyArena, type KeyMover } from "./key-arena.ts";
import { LEAF_KEYS } from "./limits.ts";

/**
 * A leaf with fewer keys than this is merged with its neighbor, provided that the merged leaf is at
 * most three quarters full.
 */
const JOIN_KEYS = LEAF_KEYS >>> 2;
const ADDRESSES = LEAF_KEYS;
const HEADS = 2 * LEAF_KEYS;
const MAX_HEAD = 0x7fff_ffff;

export class Leaf {
  /**
   * Three columns of LEAF_KEYS entries in one array: key numbers at 0, arena addresses at
   * ADDRESSES, and heads at HEADS. A head is the result of `headOf` for the part of the key after
   * `prefixBytes`. Heads let most searches finish without reading a key.
   */
  readonly columns: Int32Array = new Int32Array(3 * LEAF_KEYS);
  /**
   * Length of a prefix shared by the separator and all keys in the leaf. A longer shared prefix may
   * exist.
   */
  prefixBytes = 0;
  count = 0;
  /** Number of keys in the leaf whose newest revision is not a tombstone. */
  liveCount = 0;
  /** An upper bound on the revisions of all keys in the leaf. */
  newestRevision = 0;
  /** The leaf's number, constant for its lifetime. */
  readonly number: number;

  constructor(number: number) {
    this.number = number;
  }
}

/** The interface that KeyOrder requires from the owner of the keys. */
export interface KeyFacts {
  isLive(id: number): boolean;
  /** Reports that the key is now in the leaf with this number. */
  placed(id: number, leafNumber: number): void;
}

export class KeyOrder implements KeyMover {
  /** The leaves in key order. There is always at least one leaf. */
  readonly leaves: Leaf[] = [];
  /** Address of each leaf's lower separator, parallel to `leaves`. The first leaf has none. */
  #separators = new Int32Array(64);
  readonly #separatorArena: KeyArena = new KeyArena(this);
  /** Leaves indexed by leaf number. */
  readonly #byNumber: (Leaf | null)[] = [];
  readonly #freeNumbers: number[] = [];
  readonly #facts: KeyFacts;
  readonly #arena: KeyArena;
  /** The position found by the last `seek`: the first key at or above the search key. */
  leafPosition = 0;
  slot = 0;
  /** The exclusive end position of the last `seekRange`. */
  endLeaf = 0;
  endSlot = 0;
  /** Whether the last `seek` ended in the leaf in which it started, as most do for adjacent keys. */
  #isClustered = false;

  constructor(facts: KeyFacts, arena: KeyArena) {
    this.#facts = facts;
    this.#arena = arena;
    this.leaves.push(this.#newLeaf());
  }

  leaf(number: number): Leaf {
    return this.#byNumber[number]!;
  }

  /** Moves to the first key >= `bytes[start, end)`. Returns true on an exact match. */
  seek(bytes: Uint8Array, start: number, end: number): boolean {
    const separators = this.#separators;
    const arena = this.#separatorArena;
    let low = 0;
    let high = this.leaves.length - 1;
    // Common prefix lengths of the search key and the separators that bound the remaining range.
    let sharedLow = 0;
    let sharedHigh = 0;
    const expected = this.#isClustered ? this.leafPosition : -1;
    while (low < high) {
      // Test the two separators of the expected leaf first.
      let middle = expected === low ? low + 1 : expected;
      if (middle <= low || middle > high) middle = (low + high + 1) >>> 1;
      const known = Math.min(sharedLow, sharedHigh);
      const order = arena.compare(separators[middle]!, bytes, start, end, known);
      if (order === -1) {
        low = middle;
        sharedLow = end - start;
        break;
      }
      if ((order & 1) === 1) {
        low = middle;
        sharedLow = order >>> 1;
      } else {
        high = middle - 1;
        sharedHigh = order >>> 1;
      }
    }
    const leaf = this.leaves[low]!;
    this.#isClustered = low === this.leafPosition;
    this.leafPosition = low;
    if (sharedLow < leaf.prefixBytes) {
      // The key is above the separator but lacks the leaf's common prefix, so it is above all keys
      // in the leaf.
      this.slot = leaf.count;
      return false;
    }
    return this.#seekInLeaf(leaf, bytes, start, end);
  }

  /** Moves past the last key. */
  seekEnd(): void {
    this.leafPosition = this.leaves.length - 1;
    this.slot = this.leaves[this.leafPosition]!.count;
  }

  /**
   * Moves to the first key of a range and sets the end position past its last key. A null `end` is
   * unbounded.
   */
  seekRange(start: Uint8Array, end: Uint8Array | null): void {
    if (end === null) this.seekEnd();
    else this.seek(end, 0, end.length);
    this.endLeaf = this.leafPosition;
    this.endSlot = this.slot;
    this.seek(start, 0, start.length);
  }

  /** Inserts a key at the current position. The last `seek` must have been for that key. */
  insertHere(id: number, address: number): void {
    let leafPosition = this.leafPosition;
    let leaf = this.leaves[leafPosition]!;
    let slot = this.slot;
    if (leaf.count === LEAF_KEYS) {
      const right = this.#newLeaf();
      right.newestRevision = leaf.newestRevision;
      // Split so that sequential inserts leave full leaves instead of half-full ones.
      const keep = slot === LEAF_KEYS ? LEAF_KEYS : LEAF_KEYS >>> 1;
      const firstOfRight = keep === LEAF_KEYS ? address : leaf.columns[ADDRESSES + keep]!;
      this.#addLeaf(leafPosition + 1, right, firstOfRight);
      for (let i = keep; i < LEAF_KEYS; i++) this.#appendMoved(leaf, right, i);
      leaf.count = keep;
      this.#rehead(leafPosition);
      this.#rehead(leafPosition + 1);
      if (slot > keep || keep === LEAF_KEYS) {
        leaf = right;
        leafPosition++;
        slot -= keep;
      }
    }
    const { columns } = leaf;
    if (slot < leaf.count) shift(columns, slot, leaf.count, 1);
    columns[slot] = id;
    columns[ADDRESSES + slot] = address;
    columns[HEADS + slot] = this.#arena.head(address, leaf.prefixBytes);
    leaf.count++;
    // Only a new last key can shorten the common prefix. Any other new key has the same prefix as
    // the keys above it.
    const isDue = leaf.count === 16 || leaf.count === 64;
    const mayShorten = slot === leaf.count - 1 && leaf.prefixBytes > 0;
    if (isDue || (mayShorten && this.#sharedWithSeparator(leafPosition) < leaf.prefixBytes)) {
      this.#rehead(leafPosition);
    }
    this.#facts.placed(id, leaf.number);
    this.leafPosition = leafPosition;
    this.slot = slot;
  }

  /** Appends a key known to be above all others. */
  append(id: number, address: number): void {
    this.seekEnd();
    this.insertHere(id, address);
  }

  /** Records that a key in the given leaf has moved to `address`. */
  keyMoved(id: number, leafNumber: number, address: number): void {
    const leaf = this.leaf(leafNumber);
    const slot = leaf.columns.subarray(0, leaf.count).indexOf(id);
    leaf.columns[ADDRESSES + slot] = address;
  }

  /** Removes the key at the position just found by `seek`. The key must not be live. */
  removeHere(): void {
    const leaf = this.leaves[this.leafPosition]!;
    shift(leaf.columns, this.slot + 1, leaf.count, -1);
    leaf.count--;
    if (leaf.count === 0) {
      // The first leaf has no separator to release and may stay empty.
      if (this.leafPosition > 0) this.#dropLeaf(this.leafPosition);
    } else if (leaf.count < JOIN_KEYS) this.#join(this.leafPosition);
  }

  // KeyMover for the separator arena, in which a separator's id is its leaf number.

  moved(leafNumber: number, address: number): void {
    this.#separators[this.#positionOf(leafNumber)] = address;
  }

  addressOf(leafNumber: number): number {
    const position = this.#positionOf(leafNumber);
    return position < 1 ? 0xffff_ffff : this.#separators[position]! >>> 0;
  }

  #positionOf(leafNumber: number): number {
    const leaf = this.#byNumber[leafNumber];
    return leaf === null || leaf === undefined ? -1 : this.leaves.indexOf(leaf);
  }

  /** Searches within a leaf. The search key must start with the leaf's prefix. */
  #seekInLeaf(leaf: Leaf, bytes: Uint8Array, start: number, end: number): boolean {
    const { columns, prefixBytes } = leaf;
    const head = headOf(bytes, start + prefixBytes, end);
    let low = lowerBound(columns, 0, leaf.count, head);
    if (low === leaf.count || columns[HEADS + low] !== head) {
      this.slot = low;
      return false;
    }
    let high = head === MAX_HEAD ? leaf.count : lowerBound(columns, low, leaf.count, head + 1);
    let sharedLow = prefixBytes;
    let sharedHigh = prefixBytes;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const known = Math.min(sharedLow, sharedHigh);
      const order = this.#arena.compare(columns[ADDRESSES + middle]!, bytes, start, end, known);
      if (order === -1) {
        this.slot = middle;
        return true;
      }
      if ((order & 1) === 1) {
        low = middle + 1;
        sharedLow = order >>> 1;
      } else {
        high = middle;
        sharedHigh = order >>> 1;
      }
    }
    this.slot = low;
    return false;
  }

  /**
   * Returns the length of the common prefix of the leaf's separator and its last key. All other
   * keys in the leaf share that prefix too.
   */
  #sharedWithSeparator(position: number): number {
    if (position === 0) return 0;
    const separators = this.#separatorArena;
    const separator = this.#separators[position]!;
    const leaf = this.leaves[position]!;
    const start = separators.offset(separator);
    const end = start + separators.length(separator);
    const last = leaf.columns[ADDRESSES + leaf.count - 1]!;
    const order = this.#arena.compare(last, separators.memory(separator), start, end, 0);
    return order === -1 ? end - start : order >>> 1;
  }

  /** Recomputes a leaf's prefix and heads. */
  #rehead(position: number): void {
    const leaf = this.leaves[position]!;
    const { columns, count } = leaf;
    if (count === 0) return;
    const skip = this.#sharedWithSeparator(position);
    leaf.prefixBytes = skip;
    for (let i = 0; i < count; i++) {
      columns[HEADS + i] = this.#arena.head(columns[ADDRESSES + i]!, skip);
    }
  }

  #appendMoved(from: Leaf, to: Leaf, slot: number): void {
    const id = from.columns[slot]!;
    to.columns[to.count] = id;
    to.columns[ADDRESSES + to.count++] = from.columns[ADDRESSES + slot]!;
    this.#facts.placed(id, to.number);
    if (this.#facts.isLive(id)) {
      from.liveCount--;
      to.liveCount++;
    }
  }

  #join(position: number): void {
    const left = position > 0 ? position - 1 : position;
    const a = this.leaves[left]!;
    const b = this.leaves[left + 1];
    if (b === undefined || a.count + b.count > LEAF_KEYS - JOIN_KEYS) return;
    for (let i = 0; i < b.count; i++) this.#appendMoved(b, a, i);
    a.newestRevision = Math.max(a.newestRevision, b.newestRevision);
    this.#dropLeaf(left + 1);
    this.#rehead(left);
  }

  /** @param firstKey - address of the key that becomes the leaf's first key. */
  #addLeaf(position: number, leaf: Leaf, firstKey: number): void {
    const count = this.leaves.length;
    if (count === this.#separators.length) {
      const grown = new Int32Array(count * 2);
      grown.set(this.#separators);
      this.#separators = grown;
    }
    const start = this.#arena.offset(firstKey);
    const end = start + this.#arena.length(firstKey);
    const separator = this.#separatorArena.add(
      leaf.number,
      this.#arena.memory(firstKey),
      start,
      end,
    );
    this.#separators.copyWithin(position + 1, position, count);
    this.#separators[position] = separator;
    this.leaves.splice(position, 0, leaf);
  }

  #dropLeaf(position: number): void {
    const separator = this.#separators[position]! >>> 0;
    this.#separators.copyWithin(position, position + 1, this.leaves.length);
    const [leaf] = this.leaves.splice(position, 1);
    this.#byNumber[leaf!.number] = null;
    this.#freeNumbers.push(leaf!.number);
    this.#separatorArena.release(separator);
  }

  #newLeaf(): Leaf {
    const number = this.#freeNumbers.pop() ?? this.#byNumber.length;
    const leaf = new Leaf(number);
    this.#byNumber[number] = leaf;
    return leaf;
  }
}

/**
 * Returns the first slot in [low, high) whose head is at least `head`, or `high` if there is none.
 */
function lowerBound(columns: Int32Array, low: number, high: number, head: number): number {
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (columns[HEADS + middle]! < head) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Moves the slots [start, end) of all columns by one slot. */
function shift(columns: Int32Array, start: number, end: number, by: 1 | -1): void {
  for (let column = 0; column < columns.length; column += LEAF_KEYS) {
    columns.copyWithin(column + start + by, column + start, column + end);
  }
}
