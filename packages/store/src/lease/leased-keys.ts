/**
 * The keys of a lease that has several. Whether all of them lie in what a user may read or write is
 * asked by every put to the lease and every keep-alive of it, and seldom takes a look at each.
 *
 * Many keys are spread over several sets: a set copies all that it has whenever it doubles, which holds the
 * event loop for 0.1 s at a million.
 */

/** Latin1 strings; the permissions of a user are such ranges. */
export interface KeyRanges {
  containsKey(key: string): boolean;
  contains(span: { readonly begin: string; readonly end: string }): boolean;
}

/** Keys from which on there are several sets, and how many; a power of two. */
export const SPREAD_FROM_KEYS = 8192;
const SETS = 256;

export class LeasedKeys {
  size = 0;
  #sets: readonly Set<string>[] = [new Set()];
  /** No key lies before or behind them; some that did may be gone. */
  #lowest = "";
  #highest = "";
  /** Every key lies in them. */
  #surrounding: KeyRanges | null = null;

  has(key: string): boolean {
    return this.#setOf(key).has(key);
  }

  add(key: string): this {
    if (this.size === 0 || key < this.#lowest) this.#lowest = key;
    if (this.size === 0 || key > this.#highest) this.#highest = key;
    if (this.#surrounding?.containsKey(key) === false) this.#surrounding = null;
    const set = this.#setOf(key);
    this.size -= set.size;
    this.size += set.add(key).size;
    if (this.#sets.length === 1 && this.size >= SPREAD_FROM_KEYS) this.#spread(set);
    return this;
  }

  delete(key: string): void {
    if (this.#setOf(key).delete(key)) this.size--;
  }

  /** In any order. Keys that come or go meanwhile may be given or not; all others are, once each. */
  *[Symbol.iterator](): Generator<string, void> {
    for (const set of this.#sets) {
      // What is added to a set comes behind all others, and there might be no end to it.
      let left = set.size;
      for (const key of set) {
        if (left-- === 0) break;
        yield key;
      }
    }
  }

  /** @param ranges - an object whose answers never change */
  areIn(ranges: KeyRanges): boolean {
    if (this.#surrounding === ranges) return true;
    if (!ranges.contains({ begin: this.#lowest, end: `${this.#highest}\0` })) {
      for (const key of this) if (!ranges.containsKey(key)) return false;
    }
    this.#surrounding = ranges;
    return true;
  }

  /** The one set stays as it is, for those who are going through it. */
  #spread(keys: ReadonlySet<string>): void {
    this.#sets = Array.from({ length: SETS }, () => new Set());
    for (const key of keys) this.#setOf(key).add(key);
  }

  #setOf(key: string): Set<string> {
    const sets = this.#sets;
    if (sets.length === 1) return sets[0]!;
    let hash = 0;
    for (let i = 0; i < key.length; i++) hash = (Math.imul(hash, 31) + key.charCodeAt(i)) | 0;
    return sets[(hash ^ (hash >>> 8)) & (SETS - 1)]!;
  }
}
