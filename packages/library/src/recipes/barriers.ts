/** Waiting for each other: until somebody lets go, until all are there, until a notice comes. */

import { asClientErrors } from "@kvorum/client";
import { waitForOwner } from "@kvorum/recipes";
import { type Key, keyText } from "../keys.ts";
import type { CallOptions, WaitOptions } from "../options.ts";
import type { Store } from "../store.ts";
import { type HoldOptions, type LockHandle, withHoldingLease } from "./holding.ts";
import { Mutex } from "./mutex.ts";
import { nextChange } from "./next-change.ts";
import { withinTime } from "./within-time.ts";

/** Guarantees: everybody who waits goes on when the barrier is lifted, or its holder is gone. */
export class Barrier {
  readonly #store: Store<unknown>;
  readonly #name: Uint8Array;
  readonly #mutex: Mutex;

  constructor(store: Store<unknown>, name: Key) {
    this.#store = store;
    this.#name = store.keySpace.key(name);
    this.#mutex = new Mutex(store, name);
  }

  /** Puts the barrier up; releasing lifts it. Waits for another holder to lift his first. */
  hold(options: HoldOptions = {}): Promise<LockHandle> {
    return this.#mutex.acquire(options);
  }

  /**
   * Resolves when the one who holds the barrier now has lifted it, also where somebody else puts it up
   * again at once; and immediately while nobody holds it.
   */
  wait(options: WaitOptions = {}): Promise<void> {
    return withinTime(options, this.#store.ports.timers, async (limit) => {
      try {
        await asClientErrors(waitForOwner(this.#store.recipeCalls(limit), this.#name));
      } catch (error) {
        limit.signal?.throwIfAborted();
        throw error;
      }
    });
  }
}

/**
 * Guarantees: nobody passes before `count` participants are there, nobody leaves before all do. One name
 * serves one meeting.
 */
export class Rendezvous {
  readonly #store: Store<string>;
  readonly #count: number;

  constructor(store: Store<unknown>, name: Key, options: { readonly count: number }) {
    if (!Number.isInteger(options.count) || options.count < 1) {
      throw new TypeError("a rendezvous has at least one participant");
    }
    this.#store = store.text().namespace(name).namespace("/");
    this.#count = options.count;
  }

  /** Resolves when all are there. Releasing what it gives leaves again. */
  enter(options: HoldOptions = {}): Promise<Participation> {
    return withHoldingLease(this.#store, options, async (held) => {
      const { lease, signal } = held;
      const here = this.#store.namespace("here/");
      const key = crypto.randomUUID();
      held.leave = (call) => here.delete(key, call);
      await here.put(key, "", { lease, signal });
      // Whoever sees everybody says so, for those who look when the first have left again.
      await until(
        this.#store,
        async ({ entries }) => {
          const keys = entries.map((entry) => keyText(entry.keyBytes));
          if (keys.includes("complete")) return true;
          const isComplete = keys.filter((key) => key?.startsWith("here/")).length >= this.#count;
          if (isComplete) await this.#store.put("complete", "", { signal });
          return isComplete;
        },
        { signal },
      );
      return {
        leave: (options = {}) =>
          withinTime(options, this.#store.ports.timers, async (limit) => {
            await held.end(limit);
            await until(here, ({ count }) => count === 0, limit);
            await this.#store.delete("complete", limit);
          }),
      };
    });
  }
}

export interface Participation {
  /** Resolves when all have left. */
  leave(options?: WaitOptions): Promise<void>;
}

/** Guarantees: a notice reaches everybody who waited when it was given. Nobody else hears of it. */
export class Notice {
  readonly #store: Store<string>;
  readonly #key: Key;

  constructor(store: Store<unknown>, name: Key) {
    this.#store = store.text();
    this.#key = name;
  }

  async give(text = "", options: CallOptions = {}): Promise<void> {
    await this.#store.put(this.#key, text, options);
  }

  /** The text of the next notice. */
  next(options: WaitOptions = {}): Promise<string> {
    return withinTime(options, this.#store.ports.timers, async (limit) => {
      for await (const change of this.#store.watch(this.#key, { only: "put", ...limit })) {
        if (change.type === "put") return change.value;
      }
      limit.signal?.throwIfAborted();
      throw new Error("the watch ended");
    });
  }
}

/** Looks at all keys, again after each change, until the condition holds. */
async function until(
  store: Store<string>,
  holds: (state: {
    readonly count: number;
    readonly entries: readonly { readonly keyBytes: Uint8Array }[];
  }) => boolean | Promise<boolean>,
  options: { readonly signal?: AbortSignal },
): Promise<void> {
  for (;;) {
    options.signal?.throwIfAborted();
    const state = await store.list({}, { ...options, keysOnly: true });
    if (await holds(state)) return;
    await nextChange(store, { from: state.revision + 1, ...options });
  }
}
