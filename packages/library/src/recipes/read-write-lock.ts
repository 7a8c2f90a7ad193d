/** Many readers or one writer. */

import type { Key } from "../keys.ts";
import type { Store } from "../store.ts";
import type { HoldOptions, LockHandle } from "./holding.ts";
import { enqueue } from "./waiters.ts";

/**
 * Guarantees: a writer holds it alone, readers together, as long as their work is fenced (see LockHandle).
 * Nobody overtakes: readers that come after a waiting writer wait for it.
 */
export class ReadWriteLock {
  readonly #store: Store<string>;
  readonly #name: Key;

  constructor(store: Store<unknown>, name: Key) {
    this.#store = store.text();
    this.#name = name;
  }

  /** Together with other readers. */
  read(options: HoldOptions = {}): Promise<LockHandle> {
    const mayRead = (ahead: readonly { readonly value: string }[]): boolean =>
      ahead.every(({ value }) => value === "read");
    return enqueue(this.#store, this.#name, "read", options, mayRead);
  }

  /** Alone. */
  write(options: HoldOptions = {}): Promise<LockHandle> {
    return enqueue(this.#store, this.#name, "write", options, (ahead) => ahead.length === 0);
  }
}
