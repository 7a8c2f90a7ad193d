/**
 * A key that its owner rewrites with retries. Each put has an upper limit on the key's version, so
 * a delayed attempt cannot overwrite a later value. The limit allows for the earlier puts that are
 * still in flight, so overlapping puts do not conflict.
 */

import { equalBytes } from "@kvorum/base";
import type { Entry } from "./entry.ts";
import type { Key } from "./keys.ts";
import { MAX_UPDATE_ATTEMPTS } from "./limits.ts";
import type { CallOptions } from "./options.ts";
import type { Store } from "./store.ts";
import type { Condition } from "./transaction.ts";

type KeyState = Pick<Entry, "createRevision" | "version">;

interface Write<Value> {
  readonly value: Value;
  readonly lease: bigint;
}

const MISSING: KeyState = { createRevision: 0, version: 0 };

export class GuardedKey<Value> {
  readonly #store: Store<Value>;
  readonly #key: Key;
  #known = MISSING;
  /** The puts in flight, by sequence number. */
  readonly #pending = new Map<number, Promise<boolean>>();
  #lastStarted = 0;
  #lastStored = 0;

  constructor(store: Store<Value>, key: Key) {
    this.#store = store.retrying();
    this.#key = key;
  }

  /** Records a state of the key, or null if it is missing. A wrong guess costs one more request. */
  observe(state: KeyState | null): void {
    const { createRevision, version } = state ?? MISSING;
    if (createRevision !== this.#known.createRevision || version > this.#known.version)
      this.#known = { createRevision, version };
  }

  /** Returns true once this value or that of a later call is stored, and false if a condition fails. */
  async put(
    write: Write<Value>,
    conditions: readonly Condition<Value>[],
    options: CallOptions,
  ): Promise<boolean> {
    const sequence = ++this.#lastStarted;
    const result = this.#put(sequence, write, conditions, options);
    this.#pending.set(sequence, result);
    return await result.finally(() => this.#pending.delete(sequence));
  }

  async #put(
    sequence: number,
    write: Write<Value>,
    conditions: readonly Condition<Value>[],
    options: CallOptions,
  ): Promise<boolean> {
    const key = this.#key;
    for (let attempt = 0; attempt < MAX_UPDATE_ATTEMPTS; attempt++) {
      const limit = this.#known.version + (attempt === 0 ? this.#pending.size : 0);
      const { result: outcome, ambiguous } = await this.#store.transact(
        {
          if: [{ key, version: limit + 1, is: "<" }, ...conditions],
          do: [{ put: key, ...write }, { get: key }],
          else: [{ get: key }],
        },
        options,
      );
      const entry = outcome.succeeded ? outcome.results[1] : outcome.results[0];
      this.observe(entry);
      if (!outcome.succeeded && (entry ?? MISSING).version <= limit) return false;
      // The conflict may be with an attempt of this call whose response was lost.
      if (outcome.succeeded || (ambiguous !== null && this.#isResultOf(write, entry)))
        this.#lastStored = Math.max(this.#lastStored, sequence);
      if (await this.#isStored(sequence)) return true;
    }
    throw new Error(`the write failed after ${MAX_UPDATE_ATTEMPTS} conflicts with other writers`);
  }

  #isResultOf({ value, lease }: Write<Value>, entry: Entry<Value> | null): boolean {
    return entry?.lease === lease && equalBytes(entry.valueBytes, this.#store.encode(value));
  }

  /** Whether this put or a later one is stored. Waits for later ones, which a retry would overwrite. */
  async #isStored(sequence: number): Promise<boolean> {
    for (const [other, result] of this.#pending) {
      if (this.#lastStored >= sequence) break;
      if (other > sequence) await Promise.allSettled([result]);
    }
    return this.#lastStored >= sequence;
  }
}
