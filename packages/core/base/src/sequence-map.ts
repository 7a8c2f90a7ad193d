/**
 * A map for short-lived entries whose keys mostly ascend, such as stream and request IDs.
 *
 * A `Map` is unsuitable for this on a hot path. Under constant insertion and deletion, V8 keeps
 * replacing the map's hash table, and each obsolete table references its entries and the next
 * table. Once one table has been promoted to the old generation, every later entry survives
 * scavenges until the next full garbage collection.
 */

/** The number of deleted slots allowed, in addition to one deleted slot per live entry. */
const SPARE_SLOTS = 16;
/** Arrays up to this length are never shrunk. */
const KEPT_SLOTS = 4096;

export class SequenceMap<Value extends object> {
  /** Slots `#start..#end` are sorted by key. A deleted entry keeps its key and has no value. */
  readonly #keys: number[] = [];
  readonly #values: (Value | undefined)[] = [];
  #start = 0;
  #end = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The value with the lowest key. */
  get first(): Value | undefined {
    return this.#size === 0 ? undefined : this.#values[this.#start];
  }

  get(key: number): Value | undefined {
    const slot = this.#slotFrom(key);
    return slot < this.#end && this.#keys[slot] === key ? this.#values[slot] : undefined;
  }

  /**
   * Sets an entry. Takes constant time if `key` is the highest key in the map, and linear time
   * otherwise.
   */
  set(key: number, value: Value): void {
    const keys = this.#keys;
    const values = this.#values;
    const slot = this.#slotFrom(key);
    if (slot === this.#end || keys[slot] !== key) {
      for (let i = this.#end++; i > slot; i--) {
        keys[i] = keys[i - 1]!;
        values[i] = values[i - 1];
      }
      keys[slot] = key;
      this.#size++;
    } else if (values[slot] === undefined) this.#size++;
    values[slot] = value;
  }

  /** Removes an entry and returns its value. */
  take(key: number): Value | undefined {
    const values = this.#values;
    const slot = this.#slotFrom(key);
    const value = slot < this.#end && this.#keys[slot] === key ? values[slot] : undefined;
    if (value === undefined) return undefined;
    values[slot] = undefined;
    this.#size--;
    while (this.#start < this.#end && values[this.#start] === undefined) this.#start++;
    if (this.#size === 0 || this.#end > 2 * this.#size + SPARE_SLOTS) this.#compact();
    return value;
  }

  /** Returns the values in key order, as a new array. */
  values(): Value[] {
    return this.#values.slice(this.#start, this.#end).filter((value) => value !== undefined);
  }

  /** Like `values`, but costs nothing until the iteration starts. */
  *[Symbol.iterator](): Iterator<Value> {
    yield* this.values();
  }

  clear(): void {
    this.#keys.length = this.#values.length = 0;
    this.#start = this.#end = this.#size = 0;
  }

  /** Returns the first slot whose key is at least `key`, or `#end` if there is no such slot. */
  #slotFrom(key: number): number {
    const keys = this.#keys;
    let low = this.#start;
    let high = this.#end - 1;
    if (high < low || key > keys[high]!) return this.#end;
    if (key === keys[high]) return high;
    if (key <= keys[low]!) return low;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (keys[middle]! < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #compact(): void {
    const keys = this.#keys;
    const values = this.#values;
    let count = 0;
    for (let slot = this.#start; slot < this.#end; slot++) {
      const value = values[slot];
      if (value === undefined) continue;
      values[slot] = undefined;
      keys[count] = keys[slot]!;
      values[count++] = value;
    }
    this.#start = 0;
    this.#end = count;
    if (keys.length > KEPT_SLOTS && keys.length > 4 * count) keys.length = values.length = count;
  }
}
