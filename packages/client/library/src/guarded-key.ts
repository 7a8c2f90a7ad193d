/**
 * A key that its owner rewrites with retries. Each put has an upper limit on the key's version, so
 * a delayed attempt cannot overwrite a later value. The limit allows for the earlier puts that are
 * still in flight, so overlapping puts do not conflict.
 */

import { equalBytes } from "@kvorum/base";
import { pause } from "@kvorum/transport";
import type { Entry } from "./entry.ts";
import type { Key } from "./keys.ts";
import type { CallOptions } from "./options.ts";
import type { Store } from "./store.ts";
import type { Condition } from "./transaction.ts";

type KeyState = Pick<Entry, "createRevision" | "version">;

interface Write<Value> {
  readonly value: Value;
  readonly lease: bigint;
}

const MISSING: KeyState = { createRevision: 0, version: 0 };
/** How long a put that has conflicted waits for later ones before it is retried. */
const LATER_PUTS_WAIT_MS = 250;

export class GuardedKey<Value> {
  readonly #store: Store<Value>;
  readonly #key: Key;
  #known = MISSING;
  /** The puts in flight, by sequence number. */
  readonly #pending = new Map<number, Promise<boolean>>();
  /** The highest version that an attempt whose response was lost would still overwrite. */
  #lateLimit = 0;
  #lastStarted = 0;
  #lastStored = 0;

  constructor(store: Store<Value>, key: Key) {
    this.#store = store.retrying();
    this.#key = key;
  }

  /** Records a state of the key, or null if it is missing. A wrong guess costs one more request. */
  observe(state: KeyState | null): void {
    const { createRevision, version } = state ?? MISSING;
    const isRecreated = createRevision !== this.#known.createRevision;
    if (isRecreated) this.#lateLimit = 0;
    if (isRecreated || version > this.#known.version) this.#known = { createRevision, version };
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
    let allowance = this.#pending.size;
    for (let conflictsCount = 0; ;) {
      const limit = this.#known.version + allowance;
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
      const { version } = entry ?? MISSING;
      if (!outcome.succeeded && version <= limit) return this.#lastStored >= sequence;
      if (ambiguous !== null)
        this.#lateLimit = Math.max(this.#lateLimit, Math.min(limit, version + allowance));
      // The conflict may be with an attempt of this call whose response was lost.
      if (outcome.succeeded || (ambiguous !== null && this.#isResultOf(write, entry)))
        this.#lastStored = Math.max(this.#lastStored, sequence);
      else await this.#waitForLaterPuts(sequence, options);
      // The last put is repeated until no late attempt can succeed.
      const isExposed = sequence === this.#lastStarted && this.#known.version <= this.#lateLimit;
      if (this.#lastStored >= sequence && !isExposed) return true;
      // The allowance grows so that a faster writer of the same key cannot starve this one.
      allowance = outcome.succeeded ? 0 : 4 ** conflictsCount++ - 1;
    }
  }

  #isResultOf({ value, lease }: Write<Value>, entry: Entry<Value> | null): boolean {
    return entry?.lease === lease && equalBytes(entry.valueBytes, this.#store.encode(value));
  }

  /** A retry would overwrite a later put, and is unnecessary if one succeeds. */
  async #waitForLaterPuts(sequence: number, { signal, timeoutMs }: CallOptions): Promise<void> {
    if (sequence === this.#lastStarted) return;
    const laterPuts = async (): Promise<void> => {
      for (const [other, result] of this.#pending) {
        if (this.#lastStored >= sequence) return;
        if (other > sequence) await Promise.allSettled([result]);
      }
    };
    const waitMs = Math.min(LATER_PUTS_WAIT_MS, timeoutMs ?? Infinity);
    await Promise.race([laterPuts(), pause(waitMs, signal, this.#store.ports.timers)]);
  }
}
