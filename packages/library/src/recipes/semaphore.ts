/** At most so many at a time. */

import type { Key } from "../keys.ts";
import type { Store } from "../store.ts";
import type { HoldOptions, LockHandle } from "./holding.ts";
import { enqueue } from "./waiters.ts";

/**
 * Guarantees: no more than `permits` holders at once, as long as their work is fenced (see LockHandle);
 * first come, first served. All users have to agree on the number.
 */
export class Semaphore {
  readonly #store: Store<string>;
  readonly #name: Key;
  readonly #permits: number;

  constructor(store: Store<unknown>, name: Key, options: { readonly permits: number }) {
    const { permits } = options;
    if (!Number.isInteger(permits) || permits < 1) {
      throw new TypeError("a semaphore has at least one permit");
    }
    this.#store = store.text();
    this.#name = name;
    this.#permits = permits;
  }

  acquire(options: HoldOptions = {}): Promise<LockHandle> {
    const mayProceed = (ahead: readonly unknown[]): boolean => ahead.length < this.#permits;
    return enqueue(this.#store, this.#name, "permit", options, mayProceed);
  }
}
