import { checkArgument, must, type Schema } from "@kvorum/base/options";
import type { Key } from "../keys.ts";
import type { Store } from "../store.ts";
import type { HoldOptions, LockHandle } from "./holding.ts";
import { checkRecipe, misplacedHoldOptions } from "./schemas.ts";
import { enqueue } from "./waiters.ts";

const schema: Schema = {
  options: { permits: must.positiveCount },
  mistakes: [misplacedHoldOptions],
};

/**
 * A distributed semaphore with at most `permits` holders at a time. Permits are granted in FIFO
 * order. All clients must use the same number of permits. Fence the holders' writes as described
 * for `LockHandle`.
 */
export class Semaphore {
  readonly #store: Store<string>;
  readonly #name: Key;
  readonly #permits: number;

  /** Creates a semaphore whose keys are stored under `name/`. */
  constructor(store: Store<unknown>, name: Key, options: { readonly permits: number }) {
    checkRecipe("Semaphore", store, name, options, schema);
    const { permits } = options;
    checkArgument("new Semaphore()", "permits", permits, must.positiveCount);
    this.#store = store.text();
    this.#name = name;
    this.#permits = permits;
  }

  /** Waits for one permit. Release the returned handle to give it back. */
  acquire(options: HoldOptions = {}): Promise<LockHandle> {
    const mayProceed = (aheadCount: number): boolean => aheadCount < this.#permits;
    return enqueue("Semaphore.acquire()", this.#store, this.#name, "permit", options, mayProceed);
  }
}
