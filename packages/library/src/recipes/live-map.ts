/**
 * A range of keys that is read once and then followed: a local copy that is always some true state of
 * the store, at most a moment old. Reading it costs no request.
 */

import { allowManyListeners, pause } from "@kvorum/client";
import type { Entry } from "../entry.ts";
import { type KeyRange, keyText } from "../keys.ts";
import { MAX_WAITING_CHANGES, PROGRESS_INTERVAL_MS, RENEWAL_RETRY_MS } from "../limits.ts";
import type { CallOptions } from "../options.ts";
import type { Store } from "../store.ts";
import { type Change, CompactedError, UnsureProgressError, type Watch } from "../watch.ts";
import { isTransient } from "./transient-errors.ts";

/** What a live map changed at one revision. */
export interface LiveChange<Value> {
  readonly key: string;
  /** Null: the key is gone. */
  readonly entry: Entry<Value> | null;
  readonly previous: Entry<Value> | null;
}

/**
 * Guarantees: no change is skipped between the first read and the following; all changes of one
 * transaction appear together. After a cut that outlasted a compaction the range is read again, and
 * what differs is reported as changes. Keys that are not text are left out.
 *
 * @example
 * const flags = await LiveMap.open(etcd, { prefix: "flags/" });
 * if (flags.get("flags/beta")?.value === "on") showBeta();
 */
export class LiveMap<Value = string> implements Iterable<Entry<Value>> {
  readonly #store: Store<Value>;
  readonly #range: KeyRange;
  readonly #stop = new AbortController();
  readonly #listeners = new Set<Listener<Value>>();
  readonly #entries: Map<string, Entry<Value>>;
  readonly #ended: Promise<void>;
  #revision: number;
  #failure: unknown = null;
  #waiting: { readonly revision: number; readonly resolve: () => void }[] = [];
  #watch: Watch<Value> | null = null;
  #isAskingProgress = false;

  private constructor(
    store: Store<Value>,
    range: KeyRange,
    first: { readonly entries: readonly Entry<Value>[]; readonly revision: number },
    signal: AbortSignal | undefined,
  ) {
    this.#store = store;
    this.#range = range;
    this.#entries = byKey(first.entries);
    this.#revision = first.revision;
    // Taken off again when the map is closed.
    signal?.addEventListener("abort", () => this.close(), { signal: this.#stop.signal });
    this.#ended = this.#follow();
  }

  /**
   * Resolves when the range has been read, for which there is `timeoutMs`. It is followed until the signal or
   * `close()`.
   */
  static async open<Value>(
    store: Store<Value>,
    range: KeyRange,
    options: CallOptions = {},
  ): Promise<LiveMap<Value>> {
    return new LiveMap(store, range, await store.list(range, options), options.signal);
  }

  get(key: string): Entry<Value> | undefined {
    return this.#entries.get(key);
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  get size(): number {
    return this.#entries.size;
  }

  [Symbol.iterator](): IterableIterator<Entry<Value>> {
    return this.#entries.values();
  }

  /** The store's revision that this is the state of, or an earlier one without later changes. */
  get revision(): number {
    return this.#revision;
  }

  /** What ended the following for good, such as a permission taken away; null while all is well. */
  get failure(): unknown {
    return this.#failure;
  }

  /**
   * Resolves when a write is visible here: `await map.reaches((await etcd.put(...)).revision)`. Also when
   * the map has ended, since nothing more will be visible then.
   */
  reaches(revision: number): Promise<void> {
    if (this.#revision >= revision || this.#stop.signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      this.#waiting.push({ revision, resolve });
      if (!this.#isAskingProgress) void this.#askProgress();
    });
  }

  /** A write elsewhere shows no change here, so the server has to say how far it has come. */
  async #askProgress(): Promise<void> {
    this.#isAskingProgress = true;
    // After the end a pause takes no time, and #follow() lets those go who wait.
    const { signal } = this.#stop;
    while (this.#waiting.length > 0 && !signal.aborted) {
      await pause(PROGRESS_INTERVAL_MS, signal, this.#store.ports.timers);
      if (this.#waiting.length > 0) this.#watch?.requestProgress();
    }
    this.#isAskingProgress = false;
  }

  /**
   * Changes from now on. A reader that falls far behind sees the latest state of a key only, never
   * the states in between. Ends with the map, and throws what ended it.
   */
  async *changes(
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<LiveChange<Value>, void, void> {
    const listener = new Listener<Value>();
    const stop = (): void => listener.end();
    const signals = [this.#stop.signal, ...(options.signal === undefined ? [] : [options.signal])];
    for (const signal of signals) {
      allowManyListeners(signal);
      signal.addEventListener("abort", stop, { once: true });
    }
    this.#listeners.add(listener);
    try {
      if (!signals.some((signal) => signal.aborted)) yield* listener.changes();
      if (this.#failure !== null) throw this.#failure;
    } finally {
      this.#listeners.delete(listener);
      for (const signal of signals) signal.removeEventListener("abort", stop);
    }
  }

  /** Stops following; the entries stay as they are. */
  close(): void {
    this.#stop.abort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
    await this.#ended;
  }

  async #follow(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        await this.#watchOn(signal);
      } catch (error) {
        if (signal.aborted) break;
        if (!isTransient(error)) {
          this.#fail(error);
          return;
        }
        await pause(RENEWAL_RETRY_MS, signal, this.#store.ports.timers);
      }
    }
    this.#settle(Number.POSITIVE_INFINITY);
  }

  /**
   * Follows the range from where it stands; reads it again where the history behind that is gone, or
   * where a member is too old to say what is still to come.
   */
  async #watchOn(signal: AbortSignal): Promise<void> {
    try {
      this.#watch = this.#store.watch(this.#range, { from: this.#revision + 1, signal });
      for await (const { changes, revision } of this.#watch.revisions()) {
        this.#apply(changes.flatMap(toLiveChange), revision);
      }
    } catch (error) {
      const isHistoryGone = error instanceof CompactedError;
      if (signal.aborted || !(isHistoryGone || error instanceof UnsureProgressError)) throw error;
      await this.#readAgain(signal);
    }
  }

  async #readAgain(signal: AbortSignal): Promise<void> {
    const { entries, revision } = await this.#store.list(this.#range, { signal, timeoutMs: null });
    const found = byKey(entries);
    const changes: { key: string; entry: Entry<Value> | null }[] = [];
    for (const key of this.#entries.keys()) {
      if (!found.has(key)) changes.push({ key, entry: null });
    }
    for (const [key, entry] of found) {
      if (this.#entries.get(key)?.revision !== entry.revision) changes.push({ key, entry });
    }
    this.#apply(changes, revision);
  }

  #apply(
    changes: readonly { readonly key: string; readonly entry: Entry<Value> | null }[],
    revision: number,
  ): void {
    for (const { key, entry } of changes) {
      const previous = this.#entries.get(key) ?? null;
      if (entry === null) this.#entries.delete(key);
      else this.#entries.set(key, entry);
      for (const listener of this.#listeners) listener.add({ key, entry, previous });
    }
    this.#revision = Math.max(this.#revision, revision);
    this.#settle(this.#revision);
  }

  #settle(revision: number): void {
    const reached = this.#waiting.filter((one) => one.revision <= revision);
    if (reached.length === 0) return;
    this.#waiting = this.#waiting.filter((one) => one.revision > revision);
    for (const { resolve } of reached) resolve();
  }

  #fail(error: unknown): void {
    this.#failure = error;
    this.close();
    this.#settle(Number.POSITIVE_INFINITY);
  }
}

function byKey<Value>(entries: readonly Entry<Value>[]): Map<string, Entry<Value>> {
  const found = new Map<string, Entry<Value>>();
  for (const entry of entries) {
    const key = keyText(entry.keyBytes);
    if (key !== null) found.set(key, entry);
  }
  return found;
}

/** None for a key that is not text. */
function toLiveChange<Value>(
  change: Change<Value>,
): { readonly key: string; readonly entry: Entry<Value> | null }[] {
  const entry = change.type === "put" ? change.entry : null;
  const key = keyText(change.type === "put" ? change.entry.keyBytes : change.keyBytes);
  return key === null ? [] : [{ key, entry }];
}

/** Changes that wait for one reader. Past a limit those of the same key are folded into one. */
class Listener<Value> {
  #queue: LiveChange<Value>[] = [];
  #wake: (() => void) | null = null;
  #isEnded = false;

  add(change: LiveChange<Value>): void {
    this.#queue.push(change);
    if (this.#queue.length > MAX_WAITING_CHANGES) this.#fold();
    this.#wake?.();
  }

  end(): void {
    this.#isEnded = true;
    this.#wake?.();
  }

  async *changes(): AsyncGenerator<LiveChange<Value>, void, void> {
    for (;;) {
      const next = this.#queue.shift();
      if (next !== undefined) {
        yield next;
        continue;
      }
      if (this.#isEnded) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = null;
    }
  }

  #fold(): void {
    const latest = new Map<string, LiveChange<Value>>();
    for (const change of this.#queue) {
      const earlier = latest.get(change.key);
      latest.delete(change.key);
      latest.set(
        change.key,
        earlier === undefined ? change : { ...change, previous: earlier.previous },
      );
    }
    this.#queue = [...latest.values()];
  }
}
