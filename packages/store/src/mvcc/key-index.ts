/**
 * The index of all keys: their order, the newest revision of each, and the superseded revisions
 * that compaction has not taken yet. It holds no values.
 *
 * A key has a number, dense and reused after removal, and a packed row of 48 bytes:
 *
 *   float64  0: create_revision   8: mod_revision (main)   16: version, 0 for a tombstone
 *   int32   24: sub   28: newest superseded revision (HistorySlab)   32: address (KeyArena)
 *           36: leaf (KeyOrder)   40, 44: lease, low and high half
 *
 * Point lookups go through a hash table, ranges through the order. A million keys are a few
 * thousand heap objects. Keys are given as `bytes[start, end)`: the caller's memory is only read.
 *
 * Generations (docs/spec/apply.md 5.5) need no structure of their own: a tombstone in the chain
 * ends one, and create_revision and version of older revisions stand in their records.
 */

import { assert, bytesToLatin1 } from "@kvorum/base";
import { HistorySearch } from "./history-search.ts";
import { HistorySlab } from "./history-slab.ts";
import { KeyArena, type KeyMover } from "./key-arena.ts";
import { hashKey, KeyHashTable } from "./key-hash-table.ts";
import { type KeyFacts, KeyOrder } from "./key-order.ts";

const CHUNK_BITS = 12;
const CHUNK_KEYS = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_KEYS - 1;
const ROW_NUMBERS = 6;
const ROW_WORDS = 12;
const CREATE = 0;
const MOD = 1;
const VERSION = 2;
const SUB = 6;
const HISTORY = 7;
const ADDRESS = 8;
const LEAF = 9;
const LEASE_LOW = 10;
const LEASE_HIGH = 11;
/** Of a row that no key uses. */
const NO_ADDRESS = 0xffff_ffff;

class Chunk {
  readonly numbers: Float64Array;
  readonly words: Int32Array;

  constructor() {
    const memory = new ArrayBuffer(CHUNK_KEYS * ROW_WORDS * 4);
    this.numbers = new Float64Array(memory);
    this.words = new Int32Array(memory);
  }
}

/** A range of keys: `start <= key < end`; open where `end` is null. */
export interface KeyRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array | null;
}

export class KeyIndex implements KeyMover, KeyFacts {
  readonly #chunks: Chunk[] = [];
  readonly #arena: KeyArena = new KeyArena(this);
  readonly #hashes: KeyHashTable = new KeyHashTable();
  readonly #order: KeyOrder = new KeyOrder(this, this.#arena);
  readonly #history: HistorySlab = new HistorySlab();
  readonly #search: HistorySearch = new HistorySearch(this.#history);
  readonly #hashSeed: number;
  #used = 0;
  /** Number plus one of the first unused row; the next stands in its history word. */
  #freeRow = 0;
  #keysCount = 0;
  #liveCount = 0;
  /** Keys were appended that the hash table does not know yet. */
  #isLoading = false;
  /** Revision that the last successful `findAt` found. */
  foundMain = 0;
  foundSub = 0;
  /** Where the last `countSome` ended early; null where it reached the end of its range. */
  countedTo: Uint8Array | null = null;
  /** The keys that the last `countSome` had to inspect individually. */
  countVisits = 0;
  /** Of no meaning; it keeps `touch` from being optimized away. */
  touched = 0;

  constructor(hashSeed: number) {
    this.#hashSeed = hashSeed | 0;
  }

  /** Keys in the index, deleted ones that are not compacted yet included. */
  get keysCount(): number {
    return this.#keysCount;
  }

  /** Keys that exist now. */
  get liveCount(): number {
    return this.#liveCount;
  }

  /** Superseded revisions in the index. */
  get historyCount(): number {
    return this.#history.count;
  }

  /** Bytes of the packed memory, without the tables of the hash and the order. */
  get allocatedBytes(): number {
    return (
      this.#chunks.length * CHUNK_KEYS * ROW_WORDS * 4 +
      this.#arena.allocatedBytes +
      this.#history.allocatedBytes
    );
  }

  // Lookup -----------------------------------------------------------------------------------

  /** The key's number, or -1. A deleted key is found until compaction removes it. */
  find(bytes: Uint8Array, start: number, end: number): number {
    const hashes = this.#hashes;
    const hash = hashKey(bytes, start, end, this.#hashSeed);
    for (let id = hashes.first(hash); id >= 0; id = hashes.next()) {
      if (this.#arena.equals(this.addressOf(id), bytes, start, end)) return id;
    }
    return -1;
  }

  /** The key's number; a new key gets a row without any revision, to be filled with `set`. */
  findOrAdd(bytes: Uint8Array, start: number, end: number): number {
    const hashes = this.#hashes;
    const hash = hashKey(bytes, start, end, this.#hashSeed);
    for (let id = hashes.first(hash); id >= 0; id = hashes.next()) {
      if (this.#arena.equals(this.addressOf(id), bytes, start, end)) return id;
    }
    const id = this.#newRow(bytes, start, end);
    hashes.add(hash, id);
    const isThere = this.#order.seek(bytes, start, end);
    assert(!isThere, "a key is in the order but not in the hash table");
    this.#order.insertHere(id, this.addressOf(id));
    return id;
  }

  /**
   * Adds a key that sorts behind all others: for loading a checkpoint. It is not found before
   * `finishLoading`.
   */
  append(bytes: Uint8Array, start: number, end: number): number {
    this.#isLoading = true;
    const id = this.#newRow(bytes, start, end);
    this.#order.append(id, this.addressOf(id));
    return id;
  }

  /**
   * Adds a revision older than all that the key has; for loading a checkpoint. `oldest` is what the
   * former call for the key gave, or 0.
   */
  addOlder(id: number, oldest: number, main: number, sub: number, isTombstone: boolean): number {
    const node = this.#history.add(main, sub, isTombstone, 0);
    if (oldest !== 0) this.#history.link(oldest, node);
    else this.#chunks[id >>> CHUNK_BITS]!.words[(id & CHUNK_MASK) * ROW_WORDS + HISTORY] = node;
    return node;
  }

  /** Makes appended keys known by their hash, all at once: that is several times as fast. */
  finishLoading(): void {
    const hashes = new Int32Array(this.#keysCount);
    const ids = new Int32Array(this.#keysCount);
    let count = 0;
    for (let id = 0; id < this.#used; id++) {
      const address = this.addressOf(id);
      if (address === NO_ADDRESS) continue;
      const start = this.#arena.offset(address);
      const end = start + this.#arena.length(address);
      hashes[count] = hashKey(this.#arena.memory(address), start, end, this.#hashSeed);
      ids[count++] = id;
    }
    this.#hashes.fill(hashes, ids);
    this.#isLoading = false;
  }

  createRevision(id: number): number {
    return this.#chunks[id >>> CHUNK_BITS]!.numbers[(id & CHUNK_MASK) * ROW_NUMBERS + CREATE]!;
  }

  modRevision(id: number): number {
    return this.#chunks[id >>> CHUNK_BITS]!.numbers[(id & CHUNK_MASK) * ROW_NUMBERS + MOD]!;
  }

  /** 0 for a key that does not exist now. */
  version(id: number): number {
    return this.#chunks[id >>> CHUNK_BITS]!.numbers[(id & CHUNK_MASK) * ROW_NUMBERS + VERSION]!;
  }

  isLive(id: number): boolean {
    return this.version(id) !== 0;
  }

  modSub(id: number): number {
    return this.#word(id, SUB);
  }

  leaseLow(id: number): number {
    return this.#word(id, LEASE_LOW);
  }

  leaseHigh(id: number): number {
    return this.#word(id, LEASE_HIGH);
  }

  /** The lease of the key now; 0n for none. */
  lease(id: number): bigint {
    const low = this.leaseLow(id);
    const high = this.leaseHigh(id);
    if ((low | high) === 0) return 0n;
    return (BigInt(high) << 32n) | BigInt(low >>> 0);
  }

  addressOf(id: number): number {
    return this.#word(id, ADDRESS) >>> 0;
  }

  /**
   * Reads something of each key and its row. Keys that are neighbours in order lie anywhere in
   * memory; read like this, without anything that depends on it, the processor fetches many at
   * once, where whoever then works on one after the other would wait for each.
   */
  touch(ids: Int32Array, count: number): void {
    this.touchRows(ids, count);
    let mix = 0;
    for (let i = 0; i < count; i++) mix ^= this.#arena.length(this.addressOf(ids[i]!));
    this.touched = mix;
  }

  /** Like `touch`, for callers that do not read the bytes of the keys. */
  touchRows(ids: Int32Array, count: number): void {
    // Stay within 32 bits: a larger number in the field would deoptimize all code that uses the index.
    let mix = 0;
    for (let i = 0; i < count; i++) mix ^= this.#word(ids[i]!, ADDRESS);
    this.touched = mix;
  }

  keyBytesCount(id: number): number {
    return this.#arena.length(this.addressOf(id));
  }

  /** Copies the key's bytes; returns the position behind them. */
  copyKey(id: number, target: Uint8Array, position: number): number {
    const address = this.addressOf(id);
    const memory = this.#arena.memory(address);
    const start = this.#arena.offset(address);
    const length = this.#arena.length(address);
    for (let i = 0; i < length; i++) target[position++] = memory[start + i]!;
    return position;
  }

  /** A copy of the key. */
  keyBytes(id: number): Uint8Array {
    const address = this.addressOf(id);
    const start = this.#arena.offset(address);
    return this.#arena.memory(address).slice(start, start + this.#arena.length(address));
  }

  /** The key as a latin1 string. */
  key(id: number): string {
    const address = this.addressOf(id);
    const start = this.#arena.offset(address);
    return bytesToLatin1(this.#arena.memory(address), start, start + this.#arena.length(address));
  }

  /**
   * Finds the newest revision of the key that is not above `revision`. True if it is a put: then
   * `foundMain` and `foundSub` say which. A tombstone, or nothing, is false.
   */
  findAt(id: number, revision: number): boolean {
    const chunk = this.#chunks[id >>> CHUNK_BITS]!;
    const row = id & CHUNK_MASK;
    const main = chunk.numbers[row * ROW_NUMBERS + MOD]!;
    if (main <= revision) {
      this.foundMain = main;
      this.foundSub = chunk.words[row * ROW_WORDS + SUB]!;
      return chunk.numbers[row * ROW_NUMBERS + VERSION] !== 0;
    }
    const node = this.#search.find(id, chunk.words[row * ROW_WORDS + HISTORY]!, revision);
    if (node === 0) return false;
    const history = this.#history;
    this.foundMain = history.main(node);
    this.foundSub = history.sub(node);
    return !history.isTombstone(node);
  }

  /** The key's newest superseded revision, as a place for `visitHistory`; 0 for none. */
  historyOf(id: number): number {
    return this.#word(id, HISTORY);
  }

  /** The same, before (main, sub). */
  historyBefore(id: number, main: number, sub: number): number {
    const history = this.#history;
    let node = this.#search.find(id, this.#word(id, HISTORY), main);
    while (node !== 0 && history.main(node) === main && history.sub(node) >= sub) {
      node = history.older(node);
    }
    return node;
  }

  /** Changes when revisions are dropped: places from before are of no use then. */
  get historyCuts(): number {
    return this.#history.cuts;
  }

  /** Visits superseded revisions of a key from a place on, newest first; returns the next place. */
  visitHistory(
    place: number,
    maxCount: number,
    visit: (main: number, sub: number, isTombstone: boolean) => void,
  ): number {
    const history = this.#history;
    let node = place;
    for (let count = 0; node !== 0 && count < maxCount; count++, node = history.older(node)) {
      visit(history.main(node), history.sub(node), history.isTombstone(node));
    }
    return node;
  }

  // Order ------------------------------------------------------------------------------------

  /** A cursor at the first key of the range, deleted keys included. Valid until a key is added. */
  cursor(range: KeyRange): KeyCursor {
    const order = this.#order;
    order.seekRange(range.start, range.end);
    return new KeyCursor(order);
  }

  /** The number of keys in the range, including deleted keys, but at most `max`. */
  entriesIn(range: KeyRange, max: number): number {
    const order = this.#order;
    order.seekRange(range.start, range.end);
    const { endLeaf, endSlot } = order;
    let count = -order.slot;
    for (let position = order.leafPosition; position <= endLeaf && count < max; position++) {
      count += position === endLeaf ? endSlot : order.leaves[position]!.count;
    }
    return Math.max(0, Math.min(count, max));
  }

  /** Keys of the range that exist at `revision` (at most the newest one). Cost: see KeyOrder. */
  count(range: KeyRange, revision: number): number {
    return this.countSome(range, revision, Number.POSITIVE_INFINITY);
  }

  /**
   * The same, but ends early where more than `maxVisits` keys had to be looked at one by one:
   * `countedTo` then is the key to go on from, else null.
   */
  countSome(range: KeyRange, revision: number, maxVisits: number): number {
    const order = this.#order;
    order.seekRange(range.start, range.end);
    const { endLeaf, endSlot } = order;
    let count = 0;
    let slot = order.slot;
    this.countedTo = null;
    this.countVisits = 0;
    for (let position = order.leafPosition; position <= endLeaf; position++, slot = 0) {
      const leaf = order.leaves[position]!;
      const end = position === endLeaf ? endSlot : leaf.count;
      if (leaf.newestRevision <= revision && slot === 0 && end === leaf.count) {
        count += leaf.liveCount;
        continue;
      }
      if (leaf.newestRevision <= revision && leaf.liveCount === leaf.count) {
        // Without deleted keys, a part of a leaf needs no visits either.
        count += Math.max(0, end - slot);
        continue;
      }
      if (this.countVisits >= maxVisits && slot < end) {
        this.countedTo = this.keyBytes(leaf.columns[slot]!);
        return count;
      }
      this.countVisits += Math.max(0, end - slot);
      for (; slot < end; slot++) if (this.findAt(leaf.columns[slot]!, revision)) count++;
    }
    return count;
  }

  // Change -----------------------------------------------------------------------------------

  /**
   * Makes (main, sub) the newest revision of the key; the former one joins its history. Version 0
   * makes it a tombstone. Revisions of a key must ascend.
   */
  set(
    id: number,
    main: number,
    sub: number,
    createRevision: number,
    version: number,
    leaseLow: number,
    leaseHigh: number,
  ): void {
    const chunk = this.#chunks[id >>> CHUNK_BITS]!;
    const numbers = chunk.numbers;
    const words = chunk.words;
    const firstNumber = (id & CHUNK_MASK) * ROW_NUMBERS;
    const firstWord = (id & CHUNK_MASK) * ROW_WORDS;
    const oldMain = numbers[firstNumber + MOD]!;
    const wasLive = numbers[firstNumber + VERSION] !== 0;
    if (oldMain !== 0) {
      words[firstWord + HISTORY] = this.#history.add(
        oldMain,
        words[firstWord + SUB]!,
        !wasLive,
        words[firstWord + HISTORY]!,
      );
    }
    numbers[firstNumber + CREATE] = createRevision;
    numbers[firstNumber + MOD] = main;
    numbers[firstNumber + VERSION] = version;
    words[firstWord + SUB] = sub;
    words[firstWord + LEASE_LOW] = leaseLow;
    words[firstWord + LEASE_HIGH] = leaseHigh;
    const leaf = this.#order.leaf(words[firstWord + LEAF]!);
    // A checkpoint is loaded in the order of the keys, not of the revisions.
    if (main > leaf.newestRevision) leaf.newestRevision = main;
    if (version !== 0) {
      if (!wasLive) {
        leaf.liveCount++;
        this.#liveCount++;
      }
    } else if (wasLive) {
      leaf.liveCount--;
      this.#liveCount--;
    }
  }

  /**
   * Does (main, sub) survive a compaction at `revision`: is it the newest revision of the key not
   * above it, and a put, or a tombstone of exactly that revision?
   */
  survives(id: number, main: number, sub: number, revision: number): boolean {
    this.foundMain = 0;
    const isPut = this.findAt(id, revision);
    return this.foundMain === main && this.foundSub === sub && (isPut || main === revision);
  }

  /**
   * Drops the revisions of the key that do not survive a compaction at `revision`. True if nothing
   * was left and the key is gone.
   */
  prune(id: number, revision: number): boolean {
    const chunk = this.#chunks[id >>> CHUNK_BITS]!;
    const firstNumber = (id & CHUNK_MASK) * ROW_NUMBERS;
    const firstWord = (id & CHUNK_MASK) * ROW_WORDS;
    const history = this.#history;
    const main = chunk.numbers[firstNumber + MOD]!;
    if (main <= revision) {
      history.freeChain(chunk.words[firstWord + HISTORY]!);
      chunk.words[firstWord + HISTORY] = 0;
      this.#search.cut(id, revision);
      if (chunk.numbers[firstNumber + VERSION] !== 0 || main === revision) return false;
      this.#remove(id);
      return true;
    }
    const node = this.#search.find(id, chunk.words[firstWord + HISTORY]!, revision);
    if (node === 0) return false;
    const { newer } = this.#search;
    if (!history.isTombstone(node) || history.main(node) === revision) {
      if (history.older(node) === 0) return false;
      history.cutBehind(node);
    } else if (newer !== 0) history.cutBehind(newer);
    else {
      history.freeChain(node);
      chunk.words[firstWord + HISTORY] = 0;
    }
    this.#search.cut(id, revision);
    return false;
  }

  // For the parts of the index ---------------------------------------------------------------

  moved(id: number, address: number): void {
    this.#order.keyMoved(id, this.#word(id, LEAF), address);
    this.#setAddress(id, address);
  }

  #setAddress(id: number, address: number): void {
    this.#chunks[id >>> CHUNK_BITS]!.words[(id & CHUNK_MASK) * ROW_WORDS + ADDRESS] = address;
  }

  placed(id: number, leafNumber: number): void {
    this.#chunks[id >>> CHUNK_BITS]!.words[(id & CHUNK_MASK) * ROW_WORDS + LEAF] = leafNumber;
  }

  #word(id: number, word: number): number {
    return this.#chunks[id >>> CHUNK_BITS]!.words[(id & CHUNK_MASK) * ROW_WORDS + word]!;
  }

  #newRow(bytes: Uint8Array, start: number, end: number): number {
    let id: number;
    if (this.#freeRow !== 0) {
      id = this.#freeRow - 1;
      this.#freeRow = this.#word(id, HISTORY);
    } else {
      id = this.#used++;
      if (id >>> CHUNK_BITS === this.#chunks.length) this.#chunks.push(new Chunk());
    }
    const chunk = this.#chunks[id >>> CHUNK_BITS]!;
    const row = id & CHUNK_MASK;
    // The arena may move keys, and asks where they lie; 0 is an address, so the row is cleared later.
    const address = this.#arena.add(id, bytes, start, end);
    for (let i = 0; i < ROW_NUMBERS; i++) chunk.numbers[row * ROW_NUMBERS + i] = 0;
    chunk.words[row * ROW_WORDS + ADDRESS] = address;
    this.#keysCount++;
    return id;
  }

  #remove(id: number): void {
    const address = this.addressOf(id);
    const memory = this.#arena.memory(address);
    const start = this.#arena.offset(address);
    const end = start + this.#arena.length(address);
    const isThere = this.#order.seek(memory, start, end);
    assert(isThere, "a key is in the hash table but not in the order");
    this.#order.removeHere();
    if (!this.#isLoading) this.#hashes.remove(hashKey(memory, start, end, this.#hashSeed), id);
    this.#setAddress(id, NO_ADDRESS);
    this.#arena.release(address);
    const words = this.#chunks[id >>> CHUNK_BITS]!.words;
    words[(id & CHUNK_MASK) * ROW_WORDS + HISTORY] = this.#freeRow;
    this.#freeRow = id + 1;
    this.#keysCount--;
  }
}

/** Walks the key numbers of a range in order, deleted keys included. */
export class KeyCursor {
  readonly #order: KeyOrder;
  readonly #endLeaf: number;
  readonly #endSlot: number;
  #leafPosition: number;
  #slot: number;

  /** Over the range of the order's last `seekRange`. */
  constructor(order: KeyOrder) {
    this.#order = order;
    this.#endLeaf = order.endLeaf;
    this.#endSlot = order.endSlot;
    this.#leafPosition = order.leafPosition;
    this.#slot = order.slot;
  }

  /** Fills `ids` with the next keys' numbers; returns how many, fewer only at the range's end. */
  take(ids: Int32Array): number {
    let count = 0;
    while (count < ids.length) {
      const id = this.next();
      if (id < 0) break;
      ids[count++] = id;
    }
    return count;
  }

  /** The next key's number, or -1 at the end of the range. */
  next(): number {
    for (;;) {
      const leaf = this.#order.leaves[this.#leafPosition];
      if (leaf === undefined || this.#leafPosition > this.#endLeaf) return -1;
      const end = this.#leafPosition === this.#endLeaf ? this.#endSlot : leaf.count;
      if (this.#slot < end) return leaf.columns[this.#slot++]!;
      this.#leafPosition++;
      this.#slot = 0;
    }
  }
}
