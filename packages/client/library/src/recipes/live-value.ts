import { checkArgument, must } from "@kvorum/base/options";
import type { ValueError } from "../codecs.ts";
import type { Entry } from "../entry.ts";
import { singleKeyRange } from "../keys.ts";
import type { Store } from "../store.ts";
import { type LiveChange, LiveMap, type LiveOptions } from "./live-map.ts";

/**
 * A local copy of one key that a watch keeps up to date, typically for configuration. If the key is set to a
 * value that cannot be decoded, the last good value is kept and the error is reported.
 *
 * @example
 * const limits = await LiveValue.open(etcd.json<{ perMinute: number }>(), "config/limits");
 * server.setLimit(limits.current?.perMinute ?? 60);
 * for await (const value of limits.changes()) server.setLimit(value?.perMinute ?? 60);
 */
export class LiveValue<Value = string> {
  readonly #map: LiveMap<Value>;
  readonly #key: string;
  /**
   * The revision of the value that the application may still be using. It is 0 for a missing key,
   * and null before the first read.
   *
   * The application's first read sets this revision. When a changes() loop finishes, it becomes the
   * revision of the last value that the loop yielded. Other reads do not advance it, because they
   * may come from unrelated code such as a request handler.
   */
  #seenRevision: number | null = null;

  private constructor(map: LiveMap<Value>, key: string) {
    this.#map = map;
    this.#key = key;
  }

  /** Reads the key, then keeps it up to date until `close()` is called or `signal` is aborted. */
  static async open<Value>(
    store: Store<Value>,
    key: string,
    options: LiveOptions = {},
  ): Promise<LiveValue<Value>> {
    checkArgument("LiveValue.open()", "key", key, must.string);
    return new LiveValue(await LiveMap.open(store, singleKeyRange(key), options), key);
  }

  /** The last good value, or null if the key does not exist or has had no readable value. */
  get current(): Value | null {
    return this.entry?.value ?? null;
  }

  /**
   * The entry that contains `current`, with its revision and lease, or undefined if there is none.
   */
  get entry(): Entry<Value> | undefined {
    const entry = this.#map.get(this.#key);
    this.#seenRevision ??= entry?.revision ?? 0;
    return entry;
  }

  /** The error from decoding the stored value, or null if the stored value is readable. */
  get error(): ValueError | null {
    return this.#map.errors.get(this.#key) ?? null;
  }

  /** The error that stopped the updates permanently, such as a revoked permission, or null. */
  get failure(): unknown {
    return this.#map.failure;
  }

  /**
   * Yields each new value, and null when the key is deleted. If the value has changed since
   * `current` was first read, the latest value is yielded first, so a write made before the loop
   * starts is not missed. Values that cannot be decoded are skipped and reported to `onUnreadable`.
   */
  changes(
    options: {
      readonly signal?: AbortSignal;
      readonly onUnreadable?: (error: unknown) => void;
    } = {},
  ): AsyncGenerator<Value | null, void, void> {
    const changes = this.#map.changes(options);
    const entry = this.#map.get(this.#key) ?? null;
    const isStale = this.#seenRevision !== null && this.#seenRevision !== (entry?.revision ?? 0);
    return this.#values(isStale ? [{ entry }] : [], changes, options.signal);
  }

  async *#values(
    missed: readonly Pick<LiveChange<Value>, "entry">[],
    changes: AsyncGenerator<LiveChange<Value>, void, void>,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Value | null, void, void> {
    let yieldedRevision: number | null = null;
    try {
      for (const source of [signal?.aborted ? [] : missed, changes]) {
        for await (const { entry } of source) {
          yieldedRevision = entry?.revision ?? 0;
          yield entry?.value ?? null;
        }
      }
    } finally {
      this.#seenRevision = yieldedRevision ?? this.#seenRevision;
      await changes.return();
    }
  }

  /** Stops updating. `current` keeps its last value. */
  close(): void {
    this.#map.close();
  }

  /** Calls `close()` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#map[Symbol.asyncDispose]();
  }
}
