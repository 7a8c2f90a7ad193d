import { isUtf8 } from "node:buffer";
import { equalBytes } from "@kvorum/base";
import {
  aliased,
  checkArgument,
  checkOptions,
  must,
  type Schema,
  warnOnce,
} from "@kvorum/base/options";
import { onAbortUntil } from "@kvorum/base/system";
import { allowManyListeners, ClientError, pause } from "@kvorum/transport";
import type { ValueError } from "../codecs.ts";
import { type Entry, hasTextKey, ownBytes, unreadableValue } from "../entry.ts";
import { type KeyRange, keyText } from "../keys.ts";
import { PROGRESS_INTERVAL_MS, RENEWAL_RETRY_MS } from "../limits.ts";
import { type CallOptions, callOptions } from "../options.ts";
import { callRules, filterNames, rangeNames, signalRule } from "../schemas.ts";
import type { Store } from "../store.ts";
import { isTransient } from "../transient-errors.ts";
import { type Change, needsReload, ReconnectedError, type Watch } from "../watch.ts";
import { ChangeBuffer } from "./change-buffer.ts";

/** One change of a `LiveMap`. */
export interface LiveChange<Value> {
  /** The key that changed. */
  readonly key: string;
  /** The new entry, or null if the key was deleted. */
  readonly entry: Entry<Value> | null;
  /** The entry that the map had before, or null if it had none. */
  readonly previous: Entry<Value> | null;
}

/** Options for `LiveMap.open()`, `LiveValue.open()` and `ServiceRegistry.follow()`. */
export interface LiveOptions extends CallOptions {
  /**
   * Called for each stored value that cannot be decoded. `error.key` identifies the key. By
   * default, such a value produces a process warning.
   */
  readonly onUnreadable?: (error: ValueError) => void;
}

interface Update<Value> extends Pick<LiveChange<Value>, "key" | "entry"> {
  /** The revision of the watch event. Absent if the update was found by reading the range again. */
  readonly revision?: number;
}

const onUnreadable = aliased(must.function, "onError");
const openSchema: Schema = {
  options: { ...callRules, onUnreadable },
  mistakes: [
    [rangeNames, 'pass a range such as { prefix: "p/" } to LiveMap.open()'],
    [
      ["revision", "limit", ...filterNames],
      "a live copy always has the latest state of all its keys",
    ],
    [["default", "defaultValue"], "use ?? on the value"],
  ],
};
const changesSchema: Schema = {
  options: { signal: signalRule, onUnreadable },
  mistakes: [[["from", "only"], "use watch() for this"]],
};

/**
 * A local copy of a key range that a watch keeps up to date, so reading it needs no request. The changes of one
 * transaction appear together. If the store is compacted or restored during an outage, the range is read again and the
 * differences are reported as changes.
 *
 * A key whose new value cannot be decoded keeps its last good entry; see `errors`. Keys that are not valid
 * UTF-8 are omitted.
 *
 * @example
 * const flags = await LiveMap.open(etcd, { prefix: "flags/" });
 * if (flags.get("flags/beta")?.value === "on") showBeta();
 */
export class LiveMap<Value = string> implements Iterable<Entry<Value>> {
  readonly #store: Store<Value>;
  readonly #range: KeyRange;
  readonly #onUnreadable: LiveOptions["onUnreadable"];
  readonly #stop = new AbortController();
  readonly #readers = new Set<ChangeBuffer<LiveChange<Value>>>();
  readonly #entries = new Map<string, Entry<Value>>();
  readonly #errors = new Map<string, ValueError>();
  /** The entries whose values are unreadable, so that reading the range again does not report them twice. */
  readonly #unreadable = new Map<string, Entry<Value>>();
  readonly #ended: Promise<void>;
  #revision = 0;
  #failure: unknown = null;
  #waiting: { readonly revision: number; readonly resolve: () => void }[] = [];
  #watch: Watch<Value> | null = null;
  #isRequestingProgress = false;

  private constructor(
    store: Store<Value>,
    range: KeyRange,
    first: { readonly entries: readonly Entry<Value>[]; readonly revision: number },
    options: LiveOptions,
  ) {
    this.#store = store;
    this.#range = range;
    this.#onUnreadable = options.onUnreadable ?? undefined;
    this.#replace(first.entries, first.revision);
    allowManyListeners(this.#stop.signal);
    if (options.signal) onAbortUntil(options.signal, this.#stop.signal, () => this.close());
    this.#ended = this.#follow();
  }

  /**
   * Reads the range, then keeps it up to date until `close()` is called or `signal` is aborted. `timeoutMs`
   * applies only to the first read.
   */
  static async open<Value>(
    store: Store<Value>,
    range: KeyRange,
    options: LiveOptions = {},
  ): Promise<LiveMap<Value>> {
    checkOptions("open()", options, openSchema);
    return new LiveMap(store, range, await store.list(range, callOptions(options)), options);
  }

  /** Returns the entry of a key, or undefined. The key includes the prefix of the range. */
  get(key: string): Entry<Value> | undefined {
    return this.#entries.get(key);
  }

  /** Returns whether the map has an entry for a key. */
  has(key: string): boolean {
    return this.#entries.has(key);
  }

  /** The number of entries. */
  get size(): number {
    return this.#entries.size;
  }

  /** Iterates over the entries, in no particular order. */
  [Symbol.iterator](): IterableIterator<Entry<Value>> {
    return this.#entries.values();
  }

  /** The revision up to which the map is known to include every change. A restore can lower it. */
  get revision(): number {
    return this.#revision;
  }

  /** Maps each key whose stored value currently cannot be decoded to its decoding error. */
  get errors(): ReadonlyMap<string, ValueError> {
    return this.#errors;
  }

  /** The error that stopped the updates permanently, such as a revoked permission, or null. */
  get failure(): unknown {
    return this.#failure;
  }

  /**
   * Resolves when the map has caught up with `revision`, or when it is closed.
   *
   * @example
   * await map.reaches((await etcd.put("flags/beta", "on")).revision);
   */
  async reaches(revision: number): Promise<void> {
    checkArgument("reaches()", "revision", revision, must.number);
    if (this.#revision >= revision || this.#stop.signal.aborted) return;
    await new Promise<void>((resolve) => {
      this.#waiting.push({ revision, resolve });
      if (!this.#isRequestingProgress) void this.#requestProgress();
    });
  }

  /**
   * Requests progress notifications, because a write outside the watched range produces no event.
   */
  async #requestProgress(): Promise<void> {
    this.#isRequestingProgress = true;
    // Once the map is closed, #follow() resolves the remaining waiters.
    const { signal } = this.#stop;
    while (this.#waiting.length > 0 && !signal.aborted) {
      await pause(PROGRESS_INTERVAL_MS, signal, this.#store.ports.timers);
      if (this.#waiting.length > 0) this.#watch?.requestProgress();
    }
    this.#isRequestingProgress = false;
  }

  /**
   * Yields every change made after this call, even if the loop starts later. To avoid missing a
   * change, call this method before you read the map, or right after reading it with no `await` in
   * between. A reader that falls far behind sees only the latest state of each key. The iteration
   * finishes after the last change when the map is closed, and throws `failure` if that is set.
   *
   * @param options.signal - stops the loop after the current transaction, even if more changes are
   *   buffered.
   * @param options.onUnreadable - called for each new value that is skipped because it cannot be
   *   decoded.
   */
  changes(
    options: {
      readonly signal?: AbortSignal;
      readonly onUnreadable?: (error: ValueError) => void;
    } = {},
  ): AsyncGenerator<LiveChange<Value>, void, void> {
    checkOptions("changes()", options, changesSchema);
    const reader = new ChangeBuffer<LiveChange<Value>>(options.onUnreadable ?? undefined);
    const signals = [this.#stop.signal, ...(options.signal == null ? [] : [options.signal])];
    const unsubscribe = (): void => {
      reader.end();
      this.#readers.delete(reader);
      for (const signal of signals) signal.removeEventListener("abort", unsubscribe);
    };
    this.#readers.add(reader);
    for (const signal of signals) {
      allowManyListeners(signal);
      signal.addEventListener("abort", unsubscribe);
    }
    if (signals.some(({ aborted }) => aborted)) unsubscribe();
    const changes = this.#read(reader.read(options.signal), unsubscribe);
    // A generator that has not started does not run its finally block on return().
    const finish = changes.return.bind(changes);
    changes.return = (value) => {
      unsubscribe();
      return finish(value);
    };
    return changes;
  }

  async *#read(
    changes: AsyncIterable<LiveChange<Value>>,
    unsubscribe: () => void,
  ): AsyncGenerator<LiveChange<Value>, void, void> {
    try {
      yield* changes;
      if (this.#failure !== null) throw this.#failure;
    } finally {
      unsubscribe();
    }
  }

  /** Stops updating. The entries remain readable. */
  close(): void {
    this.#stop.abort();
  }

  /** Calls `close()` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
    await this.#ended;
  }

  async #follow(): Promise<void> {
    const { signal } = this.#stop;
    let interruption: unknown = null;
    while (!signal.aborted) {
      try {
        if (interruption !== null) await this.#reload(interruption, signal);
        interruption = null;
        this.#watch = this.#store.follow(this.#range, this.#revision, { signal });
        for await (const { changes, revision } of this.#watch.revisions()) {
          this.#apply(changes.flatMap(toUpdate), Math.max(this.#revision, revision));
        }
      } catch (error) {
        if (signal.aborted) break;
        interruption ??= error;
        if (isTransient(error)) await pause(RENEWAL_RETRY_MS, signal, this.#store.ports.timers);
        else if (!needsReload(error)) {
          this.#failure = error;
          this.close();
        }
      }
    }
    this.#settle(Number.POSITIVE_INFINITY);
  }

  /**
   * Reads the range again. After a reconnect it is read at the map's own revision if possible. That
   * reveals a store with a different history, and lets the watch report each later change.
   */
  async #reload(interruption: unknown, signal: AbortSignal): Promise<void> {
    const call = { signal, timeoutMs: null };
    if (interruption instanceof ReconnectedError || isTransient(interruption)) {
      const revision = this.#revision;
      try {
        return this.#replace(
          await this.#store.getAll(this.#range, { ...call, revision }),
          revision,
        );
      } catch (error) {
        const code = error instanceof ClientError ? error.code : null;
        if (code !== "Compacted" && code !== "FutureRev") throw error;
      }
    }
    const { entries, revision } = await this.#store.list(this.#range, call);
    this.#replace(entries, revision);
  }

  /** Applies the differences between the map and a full read of the range. */
  #replace(entries: readonly Entry<Value>[], revision: number): void {
    const found = entries.filter(hasTextKey);
    const deleted = new Set([...this.#entries.keys(), ...this.#errors.keys()]);
    if (deleted.size > 0) for (const { key } of found) deleted.delete(key);
    const updates: Update<Value>[] = Array.from(deleted, (key) => ({ key, entry: null }));
    for (const entry of found) {
      const { key } = entry;
      // A restored store reuses revisions for other writes, so compare the values too.
      const known = this.#unreadable.get(key) ?? this.#entries.get(key);
      if (known?.revision !== entry.revision || !equalBytes(known.valueBytes, entry.valueBytes)) {
        updates.push({ key, entry });
      }
    }
    this.#apply(updates, revision);
  }

  #apply(updates: readonly Update<Value>[], revision: number): void {
    const errors: ValueError[] = [];
    const isText = this.#store.hasTextCodec;
    for (const { key, entry, revision: eventRevision } of updates) {
      const error = entry === null ? null : decodingError(ownBytes(entry), isText);
      if (error !== null) {
        this.#errors.set(key, error);
        this.#unreadable.set(key, entry!);
        errors.push(error);
        continue;
      }
      this.#errors.delete(key);
      this.#unreadable.delete(key);
      const previous = this.#entries.get(key) ?? null;
      if (entry !== null) this.#entries.set(key, entry);
      else if (!this.#entries.delete(key)) continue;
      for (const reader of this.#readers) reader.add({ key, entry, previous }, eventRevision);
    }
    this.#revision = revision;
    this.#settle(revision);
    // Report errors last, so that the callback never sees a partially applied transaction.
    for (const error of errors) this.#report(error);
  }

  #report(error: ValueError): void {
    const handlers = [...this.#readers].filter((reader) => reader.addError(error.key!, error));
    if (this.#onUnreadable !== undefined) this.#onUnreadable(error);
    else if (handlers.length === 0) warnOnce(`skipped an unreadable value: ${error.message}`);
  }

  #settle(revision: number): void {
    const reached = this.#waiting.filter((one) => one.revision <= revision);
    if (reached.length === 0) return;
    this.#waiting = this.#waiting.filter((one) => one.revision > revision);
    for (const { resolve } of reached) resolve();
  }
}

function decodingError(entry: Entry<unknown>, isText: boolean): ValueError | null {
  // This allocates no string.
  if (isText && isUtf8(entry.valueBytes)) return null;
  try {
    void entry.value;
    return null;
  } catch (error) {
    return unreadableValue(entry.keyBytes, error);
  }
}

/** Converts a watch event to an update. Returns an empty list if the key is not valid UTF-8. */
function toUpdate<Value>(change: Change<Value>): Update<Value>[] {
  const entry = change.type === "put" ? change.entry : null;
  const key = keyText(change.type === "put" ? change.entry.keyBytes : change.keyBytes);
  return key === null ? [] : [{ key, entry, revision: change.revision }];
}
