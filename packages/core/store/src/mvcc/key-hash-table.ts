/**
 * Maps key hashes to key numbers. Partitioned into 256 open-addressed tables, so that a resize
 * copies only 1/256 of the entries. An entry is two 32-bit words: the hash, and the key number plus
 * one (zero means free). Uses linear probing with backward-shift deletion. The caller compares the
 * actual keys.
 */

const PARTITION_SHIFT = 24;
const PARTITIONS = 1 << (32 - PARTITION_SHIFT);
const FIRST_CAPACITY = 8;
const NO_ENTRIES = new Int32Array(0);

/**
 * Returns a 32-bit hash of `bytes[start, end)`. The seed prevents clients from choosing colliding
 * keys.
 */
export function hashKey(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let hash = seed ^ (end - start);
  let i = start;
  for (const last = end - 3; i < last; i += 4) {
    const word = bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24);
    hash = Math.imul(hash ^ Math.imul(word, 0xcc9e2d51), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  for (; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x85ebca6b) ^ (hash >>> 13);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

export class KeyHashTable {
  readonly #tables: Int32Array[] = new Array(PARTITIONS).fill(NO_ENTRIES);
  readonly #counts = new Int32Array(PARTITIONS);
  /** State of the probe started by `first`. */
  #table: Int32Array = NO_ENTRIES;
  #hash = 0;
  #slot = 0;

  /** Returns the first key number stored under `hash`, or -1 if there is none. */
  first(hash: number): number {
    const table = this.#tables[hash >>> PARTITION_SHIFT]!;
    if (table.length === 0) return -1;
    this.#table = table;
    this.#hash = hash | 0;
    this.#slot = hash & ((table.length >>> 1) - 1);
    return this.#probe();
  }

  /** Reads the slot at which a probe for `hash` starts, to prefetch it. */
  touch(hash: number): number {
    const table = this.#tables[hash >>> PARTITION_SHIFT]!;
    return table.length === 0 ? 0 : table[(hash << 1) & (table.length - 1)]!;
  }

  /** Returns the next key number for the hash that was passed to `first`, or -1. */
  next(): number {
    this.#slot = (this.#slot + 1) & ((this.#table.length >>> 1) - 1);
    return this.#probe();
  }

  add(hash: number, id: number): void {
    const partition = hash >>> PARTITION_SHIFT;
    let table = this.#tables[partition]!;
    if ((this.#counts[partition]! + 1) * 8 > table.length * 3) table = this.#grow(partition);
    this.#counts[partition]!++;
    insert(table, hash, id + 1);
  }

  /**
   * Bulk-loads an empty table one partition at a time, so that each partition fits in the CPU cache
   * while it is written.
   */
  *fill(hashes: Int32Array, ids: Int32Array): Generator<void, void> {
    const { entries, ends } = byPartition(hashes, ids);
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const start = ends[partition - 1] ?? 0;
      this.#tables[partition] = tableOf(entries.subarray(2 * start, 2 * ends[partition]!));
      this.#counts[partition] = ends[partition]! - start;
      yield;
    }
  }

  /** Removes a pair, which must be present. */
  remove(hash: number, id: number): void {
    const partition = hash >>> PARTITION_SHIFT;
    const table = this.#tables[partition]!;
    const mask = (table.length >>> 1) - 1;
    let hole = hash & mask;
    while (table[hole * 2 + 1] !== id + 1) hole = (hole + 1) & mask;
    // An entry may move into the hole if its home slot is not between the hole and its current
    // slot.
    for (let slot = (hole + 1) & mask; table[slot * 2 + 1] !== 0; slot = (slot + 1) & mask) {
      const home = table[slot * 2]! & mask;
      if (((slot - home) & mask) >= ((slot - hole) & mask)) {
        table[hole * 2] = table[slot * 2]!;
        table[hole * 2 + 1] = table[slot * 2 + 1]!;
        hole = slot;
      }
    }
    table[hole * 2 + 1] = 0;
    this.#counts[partition]!--;
  }

  #probe(): number {
    const table = this.#table;
    const mask = (table.length >>> 1) - 1;
    const hash = this.#hash;
    let slot = this.#slot;
    for (;;) {
      const entry = table[slot * 2 + 1]!;
      if (entry === 0) return -1;
      if (table[slot * 2] === hash) {
        this.#slot = slot;
        return entry - 1;
      }
      slot = (slot + 1) & mask;
    }
  }

  #grow(partition: number): Int32Array {
    const old = this.#tables[partition]!;
    const table = new Int32Array(old.length === 0 ? FIRST_CAPACITY * 2 : old.length * 2);
    for (let i = 0; i < old.length; i += 2) {
      if (old[i + 1] !== 0) insert(table, old[i]!, old[i + 1]!);
    }
    this.#tables[partition] = table;
    return table;
  }
}

/** Returns the entries grouped by partition, and the end of each group. */
function byPartition(
  hashes: Int32Array,
  ids: Int32Array,
): { entries: Int32Array; ends: Int32Array } {
  const ends = new Int32Array(PARTITIONS + 1);
  for (let i = 0; i < hashes.length; i++) ends[(hashes[i]! >>> PARTITION_SHIFT) + 1]!++;
  for (let i = 0; i < PARTITIONS; i++) ends[i + 1]! += ends[i]!;
  const entries = new Int32Array(2 * hashes.length);
  // Each counter advances from the start of its partition to the end, which is also the start of
  // the next partition.
  for (let i = 0; i < hashes.length; i++) {
    const at = 2 * ends[hashes[i]! >>> PARTITION_SHIFT]!++;
    entries[at] = hashes[i]!;
    entries[at + 1] = ids[i]! + 1;
  }
  return { entries, ends };
}

function tableOf(entries: Int32Array): Int32Array {
  let capacity = FIRST_CAPACITY;
  while (capacity * 4 < entries.length * 3) capacity *= 2;
  const table = new Int32Array(capacity * 2);
  for (let i = 0; i < entries.length; i += 2) insert(table, entries[i]!, entries[i + 1]!);
  return table;
}

function insert(table: Int32Array, hash: number, entry: number): void {
  const mask = (table.length >>> 1) - 1;
  let slot = hash & mask;
  while (table[slot * 2 + 1] !== 0) slot = (slot + 1) & mask;
  table[slot * 2] = hash;
  table[slot * 2 + 1] = entry;
}
