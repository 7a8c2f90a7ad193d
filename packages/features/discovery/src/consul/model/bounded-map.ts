interface Link {
  older: Link;
  newer: Link;
}

interface Entry<Value> extends Link {
  readonly key: string;
  readonly value: Value;
  readonly bytes: number;
}

/** A map that evicts the least recently used entries if it has too many, or they are too large. */
export class BoundedMap<Value> {
  readonly #entries = new Map<string, Entry<Value>>();
  /**
   * Joins both ends of a list in the order of use. A `Map` cannot keep that order: reinserting the
   * same key again and again takes time proportional to the map's size.
   */
  readonly #ends = {} as Link;
  readonly #maxCount: number;
  readonly #maxBytes: number;
  #bytes = 0;

  constructor(maxCount: number, maxBytes: number) {
    this.#maxCount = maxCount;
    this.#maxBytes = maxBytes;
    this.#ends.older = this.#ends.newer = this.#ends;
  }

  /** Also marks the entry as the most recently used. */
  get(key: string): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    unlink(entry);
    this.#append(entry);
    return entry.value;
  }

  /** An entry that exceeds the limit by itself is not stored, and evicts no other. */
  set(key: string, value: Value, bytes: number): void {
    this.delete(key);
    if (bytes > this.#maxBytes) return;
    const entry = { key, value, bytes, older: this.#ends, newer: this.#ends };
    this.#entries.set(key, entry);
    this.#append(entry);
    this.#bytes += bytes;
    while (this.#entries.size > this.#maxCount || this.#bytes > this.#maxBytes)
      this.delete((this.#ends.newer as Entry<Value>).key);
  }

  delete(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    unlink(entry);
    this.#bytes -= entry.bytes;
    this.#entries.delete(key);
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
