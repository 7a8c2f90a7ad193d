import type { RequestError } from "@kvorum/proto";
import type { RequestOrigin, Waiter } from "./interfaces.ts";

/**
 * A waiter that calls functions. An object literal with a getter would keep each request alive until
 * a full garbage collection, because V8 allocates the accessor in the old generation.
 */
export class CallbackWaiter implements Waiter {
  readonly origin: RequestOrigin | undefined;
  readonly settled: Waiter["settled"];
  readonly failed: (error: RequestError) => void;
  readonly #isWanted: () => boolean;

  constructor(options: Omit<Waiter, "isWanted"> & { readonly isWanted: () => boolean }) {
    this.origin = options.origin;
    this.settled = options.settled;
    this.failed = options.failed;
    this.#isWanted = options.isWanted;
  }

  get isWanted(): boolean {
    return this.#isWanted();
  }
}
