/**
 * A point-in-time listing of a lease's keys, built incrementally while keys are added and removed.
 */

import type { LeasedKeys } from "./leased-keys.ts";

export class KeyListing {
  /** The live key set. Writers must call `changing` before modifying it. */
  readonly keys: LeasedKeys;
  /** For each key changed since the listing started, whether it was present at the start. */
  readonly #before = new Map<string, boolean>();
  #isSeen = false;

  constructor(keys: LeasedKeys) {
    this.keys = keys;
  }

  changing(key: string): void {
    if (!this.#isSeen && !this.#before.has(key)) this.#before.set(key, this.keys.has(key));
  }

  /** Lists the keys in unspecified order. */
  *list(stepKeys: number): Generator<void, readonly string[]> {
    const before = this.#before;
    const seen: string[] = [];
    for (const key of this.keys) {
      seen.push(key);
      if (seen.length % stepKeys === 0) yield;
    }
    // Later changes no longer affect the result.
    this.#isSeen = true;
    const keys: string[] = [];
    let steps = 0;
    for (const key of seen) {
      if (!before.has(key)) keys.push(key);
      if (++steps % stepKeys === 0) yield;
    }
    for (const [key, existed] of before) {
      if (existed) keys.push(key);
      if (++steps % stepKeys === 0) yield;
    }
    return keys;
  }
}
