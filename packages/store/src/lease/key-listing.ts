/** The keys of one lease at one moment, listed in steps while keys come and go. */

import type { LeasedKeys } from "./leased-keys.ts";

export class KeyListing {
  /** The set that changes meanwhile; who changes it calls `changing` before. */
  readonly keys: LeasedKeys;
  /** Of the keys that changed since the beginning: whether they were there then. */
  readonly #before = new Map<string, boolean>();
  #isSeen = false;

  constructor(keys: LeasedKeys) {
    this.keys = keys;
  }

  changing(key: string): void {
    if (!this.#isSeen && !this.#before.has(key)) this.#before.set(key, this.keys.has(key));
  }

  /** In any order. */
  *list(stepKeys: number): Generator<void, readonly string[]> {
    const before = this.#before;
    const seen: string[] = [];
    for (const key of this.keys) {
      seen.push(key);
      if (seen.length % stepKeys === 0) yield;
    }
    // From here on nothing that changes matters.
    this.#isSeen = true;
    const keys: string[] = [];
    let steps = 0;
    for (const key of seen) {
      if (!before.has(key)) keys.push(key);
      if (++steps % stepKeys === 0) yield;
    }
    for (const [key, wasThere] of before) {
      if (wasThere) keys.push(key);
      if (++steps % stepKeys === 0) yield;
    }
    return keys;
  }
}
