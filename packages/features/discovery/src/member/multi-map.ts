const NONE: ReadonlySet<never> = new Set();

/** A map from keys to sets, used for the catalog's indexes. Empty sets are removed. */
export class MultiMap<Value> {
  readonly #sets = new Map<string, Set<Value>>();
  #size = 0;

  /** The number of values in all sets. */
  get size(): number {
    return this.#size;
  }

  get(key: string): ReadonlySet<Value> {
    return this.#sets.get(key) ?? NONE;
  }

  update(key: string, value: Value, isPresent: boolean): void {
    const set = this.#sets.get(key) ?? new Set<Value>();
    this.#size -= set.size;
    if (isPresent) set.add(value);
    else set.delete(value);
    this.#size += set.size;
    if (set.size > 0) this.#sets.set(key, set);
    else this.#sets.delete(key);
  }
}
