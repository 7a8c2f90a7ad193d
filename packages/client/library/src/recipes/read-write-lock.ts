import type { Key } from "../keys.ts";
import type { Store } from "../store.ts";
import type { HoldOptions, LockHandle } from "./holding.ts";
import { checkRecipe } from "./schemas.ts";
import { enqueue } from "./waiters.ts";

/**
 * A distributed lock for many readers or one writer. Requests are granted in FIFO order, so a
 * reader that arrives after a waiting writer must wait for that writer. Fence the holder's writes
 * as described for `LockHandle`.
 */
export class ReadWriteLock {
  readonly #store: Store<string>;
  readonly #name: Key;

  /** Creates a lock whose keys are stored under `name/`. */
  constructor(store: Store<unknown>, name: Key);
  constructor(store: Store<unknown>, name: Key, options?: unknown) {
    checkRecipe("ReadWriteLock", store, name, options);
    this.#store = store.text();
    this.#name = name;
  }

  /** Waits for shared access, which excludes writers. */
  read(options: HoldOptions = {}): Promise<LockHandle> {
    const mayRead = (_aheadCount: number, isAfterReadersOnly: boolean): boolean =>
      isAfterReadersOnly;
    return enqueue("ReadWriteLock.read()", this.#store, this.#name, "read", options, mayRead);
  }

  /** Waits for exclusive access, which excludes readers and other writers. */
  write(options: HoldOptions = {}): Promise<LockHandle> {
    return enqueue(
      "ReadWriteLock.write()",
      this.#store,
      this.#name,
      "write",
      options,
      (aheadCount) => aheadCount === 0,
    );
  }
}
