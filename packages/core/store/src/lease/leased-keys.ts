/**
 * The keys of a lease that has more than one key. Every put to the lease and every keep-alive
 * checks whether all keys are within the user's permissions, so this class usually performs that
 * check without visiting each key.
 *
 * Large key sets are sharded, because a Set copies its contents whenever it doubles, which blocks
 * the event loop for 0.1 s at a million keys.
 */

/** The latin1 keys from `begin` (inclusive) to `end` (exclusive). */
export interface KeySpan {
  readonly begin: string;
  readonly end: string;
}

/** Ranges of latin1 keys, such as a user's permissions. */
export interface KeyRanges {
  containsKey(key: string): boolean;
  contains(span: KeySpan): boolean;
}

/** The key count at which the set is sharded, and the number of shards (a power of two). */
export const SPREAD_FROM_KEYS = 8192;
const SETS = 256;

export class LeasedKeys {
  size = 0;
  #sets: readonly Set<string>[] = [new Set()];
  /** Lower and upper bounds of all keys. Not tightened when keys are deleted. */
  #lowest = "";
  #highest = "";
  /** Cached ranges known to contain every key. */
  #surrounding: KeyRanges | null = null;

  /** A range that contains every key. */
  get span(): KeySpan {
    return { begin: this.#lowest, end: `${this.#highest}\0` };
  }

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

  /**
   * Iterates in unspecified order. Keys added or removed during iteration may or may not be
   * yielded; all others are yielded exactly once.
   */
  *[Symbol.iterator](): Generator<string, void> {
    for (const set of this.#sets) {
      // A Set also iterates over keys added during iteration, so bound the loop to ensure that it
      // terminates.
      let left = set.size;
      for (const key of set) {
        if (left-- === 0) break;
        yield key;
      }
    }
  }

  /** @param ranges - must be immutable, because the result is cached by identity. */
  areIn(ranges: KeyRanges): boolean {
    if (this.#surrounding === ranges) return true;
    if (!ranges.contains(this.span)) {
      for (const key of this) if (!ranges.containsKey(key)) return false;
    }
    this.#surrounding = ranges;
    return true;
  }

  /** Shards the keys. The original set is left intact for iterators in progress. */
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
