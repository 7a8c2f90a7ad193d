/** Work for many hands: each item is done by one of them. */

import { ClientError, pause } from "@kvorum/client";
import { clientClosed } from "../client-closed.ts";
import type { Entry } from "../entry.ts";
import type { Key } from "../keys.ts";
import type { Lease } from "../lease.ts";
import {
  CLEANUP_TIMEOUT_MS,
  DEFAULT_CALL_TIMEOUT_MS,
  DEFAULT_TTL_SECONDS,
  QUEUE_PAGE_ITEMS,
  RENEWAL_RETRY_MS,
} from "../limits.ts";
import { type CallOptions, callOptions } from "../options.ts";
import type { Store } from "../store.ts";
import { CompactedError } from "../watch.ts";
import { joinSignals } from "./joined-signal.ts";
import { nextChange } from "./next-change.ts";
import { soonAfterAbort } from "./soon-after-abort.ts";
import { isTransient } from "./transient-errors.ts";
import { withinTime } from "./within-time.ts";

const PRIORITY_DIGITS = 5;
const MAX_PRIORITY = 10 ** PRIORITY_DIGITS - 1;
/** Digits of the largest revision. */
const REVISION_DIGITS = 16;

/**
 * Guarantees: an item that was pushed is taken by one worker at a time, and given to another if that
 * one dies or gives it back; it is gone once it was finished. So work is done at least once, and twice
 * only where a worker died or was cut off before it finished. Items come in the order in which their
 * pushes were acknowledged; smaller priorities come first.
 *
 * @example
 * const queue = new Queue(etcd.json<Job>(), "jobs");
 * await queue.push({ resize: "cat.png" });
 * for await (const item of queue.take()) {
 *   await work(item.value);
 *   await item.finish();
 * }
 */
export class Queue<Value = string> {
  readonly #items: Store<Value>;
  readonly #claims: Store<string>;
  readonly #both: Store<string>;

  constructor(store: Store<Value>, name: Key) {
    const queue = store.namespace(name);
    this.#items = queue.namespace("/items/");
    this.#claims = queue.namespace("/claims/").text();
    this.#both = queue.namespace("/").text();
  }

  /** Resolves when the item is safe. */
  async push(
    value: Value,
    options: CallOptions & { readonly priority?: number } = {},
  ): Promise<void> {
    const { priority = 0 } = options;
    if (!Number.isInteger(priority) || priority < 0 || priority > MAX_PRIORITY) {
      throw new TypeError(`a priority is a whole number from 0 to ${MAX_PRIORITY}`);
    }
    // Larger than the same number of every push that was acknowledged before this one began.
    const { revision } = await this.#items.list(
      { prefix: "-" },
      { ...callOptions(options), limit: 1 },
    );
    const parts = [
      String(priority).padStart(PRIORITY_DIGITS, "0"),
      String(revision).padStart(REVISION_DIGITS, "0"),
      crypto.randomUUID(),
    ];
    if ((await this.#items.create(parts.join("-"), value, callOptions(options))) === null) {
      throw new Error("an item with the same random name exists");
    }
  }

  /** How many items are not finished. */
  size(options: CallOptions = {}): Promise<number> {
    return this.#items.count({}, options);
  }

  /**
   * One item after the other, waiting while there is none, until the signal is aborted. An item that
   * was neither finished nor given back when the loop goes on stays with this worker. The loop outlasts
   * servers that are away for a while; what the worker had then goes to another one, and the item's signal
   * says so.
   */
  async *take(
    options: { readonly signal?: AbortSignal; readonly ttlSeconds?: number } = {},
  ): AsyncGenerator<QueueItem<Value>, void, void> {
    const { signal, ttlSeconds = DEFAULT_TTL_SECONDS } = options;
    const call = signal === undefined ? {} : { signal };
    const { timers } = this.#items.ports;
    // A server that cannot be reached from the start is more likely a wrong address.
    let lease = await this.#lease(ttlSeconds, call);
    if (lease === null) return;
    try {
      while (!signal?.aborted) {
        let item: QueueItem<Value> | null = null;
        try {
          if (!lease.isAlive) lease = await this.#items.lease(ttlSeconds, call);
          item = await this.#next(lease, call);
        } catch (error) {
          if (signal?.aborted) return;
          if (!isTransient(error)) throw error;
          // An item may have been claimed without an answer: it is free when the lease ends.
          lease.release().catch(() => {
            // It is renewed no more, and runs out.
          });
          await pause(RENEWAL_RETRY_MS, signal, timers);
        }
        if (item !== null) yield item;
      }
    } finally {
      // What this worker still had goes to another one.
      await this.#leave(lease, signal);
    }
  }

  /** Null where the signal was aborted meanwhile. */
  async #lease(ttlSeconds: number, call: CallOptions): Promise<Lease | null> {
    if (call.signal?.aborted) return null;
    try {
      return await this.#items.lease(ttlSeconds, call);
    } catch (error) {
      if (call.signal?.aborted) return null;
      throw error;
    }
  }

  async #leave(lease: Lease, signal: AbortSignal | undefined): Promise<void> {
    if (!signal?.aborted) return await lease.release();
    const { timers } = this.#items.ports;
    const released = lease.release({ timeoutMs: CLEANUP_TIMEOUT_MS }).catch(() => {
      // It is renewed no more, and runs out.
    });
    const drop = (): Promise<void> => Promise.resolve();
    await soonAfterAbort(released, { signal, timers, drop }).catch(() => {
      // The release goes on; who has given up waits for it no longer.
    });
  }

  /** The next item, or null after a wait for one. */
  async #next(lease: Lease, call: CallOptions): Promise<QueueItem<Value> | null> {
    const { item, revision } = await this.#claim(lease, call);
    if (item === null) await this.#wait(revision, lease, call.signal);
    return item;
  }

  /** The first item that nobody has, or from where on to wait for one. */
  async #claim(
    lease: Lease,
    call: CallOptions,
  ): Promise<{ readonly item: QueueItem<Value> | null; readonly revision: number }> {
    let from = "";
    let first = 0;
    for (;;) {
      const range = from === "" ? {} : { from };
      const page = await this.#items.list(range, { ...call, limit: QUEUE_PAGE_ITEMS });
      first ||= page.revision;
      const names = page.entries.map(({ key }) => key);
      if (names.length === 0) return { item: null, revision: first };
      const taken = await this.#claims.list(
        { from: names[0]!, to: `${names.at(-1)!}\0` },
        { ...call, keysOnly: true },
      );
      const isTaken = new Set(taken.entries.map(({ key }) => key));
      for (const entry of page.entries) {
        if (isTaken.has(entry.key)) continue;
        const item = await this.#tryClaim(entry, lease, call);
        if (item !== null) return { item, revision: first };
      }
      if (!page.more) return { item: null, revision: first };
      from = `${names.at(-1)!}\0`;
    }
  }

  async #tryClaim(
    entry: Entry<Value>,
    lease: Lease,
    call: CallOptions,
  ): Promise<QueueItem<Value> | null> {
    const item = `items/${entry.key}`;
    const claim = `claims/${entry.key}`;
    const outcome = await this.#both.transaction(
      {
        if: [
          { key: item, exists: true },
          { key: claim, exists: false },
        ],
        do: [{ put: claim, value: "", lease }],
      },
      call,
    );
    if (!outcome.succeeded) return null;
    const claimed = await this.#both.entry(claim, call);
    if (claimed === null || claimed.lease !== lease.id) return null;
    const token = claimed.createRevision;
    let mayBeDone = false;
    return new QueueItem(entry, lease, async (isDone, options) => {
      try {
        const { succeeded, results } = await this.#both.transaction(
          {
            if: [{ key: claim, createRevision: token }],
            do: isDone ? [{ delete: claim }, { delete: item }] : [{ delete: claim }],
            else: [{ get: item }],
          },
          options,
        );
        if (succeeded) return true;
        // One that is gone after a try without an answer was finished by that, or by the next worker.
        return mayBeDone && results[0] === null && (await this.#ended(claim, item, token, options));
      } catch (error) {
        mayBeDone ||= isDone && error instanceof ClientError && error.outcome !== "did not happen";
        throw error;
      }
    });
  }

  /** Whether an item that is gone ended together with a claim, and not later with another one. */
  #ended(claim: string, item: string, token: number, options: CallOptions): Promise<boolean> {
    const { timeoutMs = DEFAULT_CALL_TIMEOUT_MS } = options;
    return withinTime({ ...options, timeoutMs }, this.#items.ports.timers, async (limit) => {
      const endOf = async (key: string): Promise<number> => {
        const ends = this.#both.watch(key, { from: token, only: "delete", ...limit });
        for await (const { revision } of ends) return revision;
        limit.signal?.throwIfAborted();
        throw clientClosed();
      };
      try {
        return (await endOf(claim)) === (await endOf(item));
      } catch (error) {
        // Nobody can tell any more by whom it was finished.
        if (error instanceof CompactedError) return true;
        throw error;
      }
    });
  }

  /** Until something is pushed or given back, or the lease is lost. */
  async #wait(revision: number, lease: Lease, signal: AbortSignal | undefined): Promise<void> {
    const ended = joinSignals(lease.signal, ...(signal === undefined ? [] : [signal]));
    try {
      await nextChange(
        this.#both,
        { from: revision + 1, signal: ended.signal },
        ({ key, type }) => key.startsWith("items/") === (type === "put"),
      );
    } finally {
      ended.part();
    }
  }
}

export class QueueItem<Value> {
  readonly #entry: Entry<Value>;
  readonly #lease: Lease;
  readonly #end: (isDone: boolean, options: CallOptions) => Promise<boolean>;

  /** @internal */
  constructor(
    entry: Entry<Value>,
    lease: Lease,
    end: (isDone: boolean, options: CallOptions) => Promise<boolean>,
  ) {
    this.#entry = entry;
    this.#lease = lease;
    this.#end = end;
  }

  get value(): Value {
    return this.#entry.value;
  }

  /** Aborted when another worker may have the item. */
  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  /** The work is done. False: it was lost to another worker meanwhile, who does it again. */
  finish(options: CallOptions = {}): Promise<boolean> {
    return this.#end(true, options);
  }

  /** Somebody else shall do it, or this worker later. */
  async giveBack(options: CallOptions = {}): Promise<void> {
    await this.#end(false, options);
  }
}
