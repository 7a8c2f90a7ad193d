interface Link {
  older: Link;
  newer: Link;
}

interface Entry<Key, Value> extends Link {
  readonly key: Key;
  readonly value: Value;
  readonly bytes: number;
}

export interface BoundedMapOptions<Key, Value> {
  readonly maxCount?: number;
  /** Limits the sum of the sizes that are passed to `set`. */
  readonly maxBytes?: number;
  /** Called after a limit has removed an entry, but not for a deleted or replaced entry. */
  readonly onEvict?: (value: Value, key: Key) => void;
}

/** A map that evicts the least recently used entries if it has too many, or they are too large. */
export class BoundedMap<Key, Value> {
  readonly #entries = new Map<Key, Entry<Key, Value>>();
  /**
   * Joins both ends of a list in the order of use. A `Map` cannot keep that order: reinserting the
   * same key again and again takes time proportional to the map's size.
   */
  readonly #ends = {} as Link;
  readonly #maxCount: number;
  readonly #maxBytes: number;
  readonly #onEvict: BoundedMapOptions<Key, Value>["onEvict"];
  #bytes = 0;

  constructor(options: BoundedMapOptions<Key, Value>) {
    this.#maxCount = options.maxCount ?? Infinity;
    this.#maxBytes = options.maxBytes ?? Infinity;
    this.#onEvict = options.onEvict;
    this.#ends.older = this.#ends.newer = this.#ends;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Does not count as a use of the entry. */
  has(key: Key): boolean {
    return this.#entries.has(key);
  }

  /** Also marks the entry as the most recently used. */
  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    unlink(entry);
    this.#append(entry);
    return entry.value;
  }

  /** An entry that exceeds the limit by itself is not stored, and evicts no other. */
  set(key: Key, value: Value, bytes = 0): void {
    this.delete(key);
    if (bytes > this.#maxBytes) return;
    const entry = { key, value, bytes, older: this.#ends, newer: this.#ends };
    this.#entries.set(key, entry);
    this.#append(entry);
    this.#bytes += bytes;
    while (this.#entries.size > this.#maxCount || this.#bytes > this.#maxBytes) {
      const oldest = this.#ends.newer as Entry<Key, Value>;
      this.delete(oldest.key);
      this.#onEvict?.(oldest.value, oldest.key);
    }
  }

  /** Returns whether the entry existed. */
  delete(key: Key): boolean {
    const entry = this.#entries.get(key);
    if (entry === undefined) return false;
    unlink(entry);
    this.#bytes -= entry.bytes;
    return this.#entries.delete(key);
  }

  clear(): void {
    this.#entries.clear();
    this.#ends.older = this.#ends.newer = this.#ends;
    this.#bytes = 0;
  }

  /** Returns the values in the order in which they were set. */
  values(): Value[] {
    return Array.from(this.#entries.values(), ({ value }) => value);
  }

  #append(entry: Link): void {
    entry.older = this.#ends.older;
    entry.newer = this.#ends;
    entry.older.newer = this.#ends.older = entry;
  }
}

/** Also clears the links, so that a removed entry does not keep its neighbors alive. */
function unlink(entry: Link): void {
  entry.older.newer = entry.newer;
  entry.newer.older = entry.older;
  entry.older = entry.newer = entry;
}
