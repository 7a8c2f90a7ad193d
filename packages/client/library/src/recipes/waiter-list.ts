/**
 * A local copy of a queue of waiters; see waiters.ts. All waiters of one client for the same name
 * share one copy and one watch, so the client receives each change once.
 */

import { bytesToLatin1 } from "@kvorum/base";
import type { Entry } from "../entry.ts";
import { keyText } from "../keys.ts";
import type { Store } from "../store.ts";
import { needsReload } from "../watch.ts";

/** Decides whether a waiter may proceed, given its number of predecessors and their kinds. */
export type MayProceed = (aheadCount: number, isAfterReadersOnly: boolean) => boolean;

export interface Waiter {
  readonly key: string;
  /** The key's create revision. */
  readonly revision: number;
  readonly mayProceed: MayProceed;
}

interface Pending extends Waiter {
  /** `isCurrent` is false if the decision is based on the watch, which may lag. */
  readonly resolve: (isCurrent: boolean) => void;
  readonly reject: (error: unknown) => void;
}

/** The lists of each client by absolute name. A client is identified by its `closing` signal. */
const listsByClient = new WeakMap<AbortSignal, Map<string, WaiterList>>();

export class WaiterList {
  readonly #store: Store<string>;
  readonly #evict: () => void;
  /** This client's blocked waiters, by key. */
  readonly #pending = new Map<string, Pending>();
  /** The keys of all waiters from oldest to newest, and whether each is a reader. */
  #queue = new Map<string, boolean>();
  /** The revision of `#queue`, or null while it is being read. */
  #revision: number | null = null;
  /** Aborts the current read and watch. */
  #round = new AbortController();

  private constructor(store: Store<string>, evict: () => void) {
    this.#store = store;
    this.#evict = evict;
  }

  /**
   * Waits until `waiter` may proceed. Rejects if its key is deleted or `signal` is aborted.
   *
   * @param store - the namespace of the waiters' keys.
   */
  static async wait(store: Store<string>, waiter: Waiter, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const lists = listsByClient.get(store.closing) ?? new Map<string, WaiterList>();
    listsByClient.set(store.closing, lists);
    const name = bytesToLatin1(store.keySpace.prefix);
    const list = lists.get(name) ?? new WaiterList(store, () => lists.delete(name));
    lists.set(name, list);
    if (await list.#add(waiter, signal)) return;
    const entry = await store.entry(waiter.key, { signal });
    if (entry?.createRevision !== waiter.revision) throw deletedError();
  }

  async #add(waiter: Waiter, signal: AbortSignal): Promise<boolean> {
    const { promise, resolve, reject } = Promise.withResolvers<boolean>();
    const pending = { ...waiter, resolve, reject };
    const cancel = (): void => this.#remove(pending).reject(signal.reason);
    signal.addEventListener("abort", cancel, { once: true });
    this.#pending.set(waiter.key, pending);
    if (this.#pending.size === 1) void this.#run();
    else if (this.#revision !== null) this.#settle(this.#revision);
    try {
      return await promise;
    } finally {
      signal.removeEventListener("abort", cancel);
    }
  }

  #remove(pending: Pending): Pending {
    if (this.#pending.delete(pending.key) && this.#pending.size === 0) {
      this.#evict();
      this.#round.abort();
    }
    return pending;
  }

  async #run(): Promise<void> {
    while (this.#pending.size > 0) {
      const { signal } = (this.#round = new AbortController());
      try {
        await this.#follow(await this.#read(signal), signal);
      } catch (error) {
        if (signal.aborted || needsReload(error)) continue;
        for (const pending of this.#pending.values()) this.#remove(pending).reject(error);
      }
    }
  }

  /** Reads the queue until it includes every pending waiter, and returns its revision. */
  async #read(signal: AbortSignal): Promise<number> {
    this.#revision = null;
    for (;;) {
      const known = [...this.#pending.values()];
      const sort = { by: "createRevision" } as const;
      const { entries, revision } = await this.#store.list({}, { sort, signal });
      this.#queue = new Map(entries.filter(isWaiter).map((entry) => [entry.key, isReader(entry)]));
      for (const pending of known) {
        if (!this.#queue.has(pending.key)) this.#remove(pending).reject(deletedError());
      }
      for (const pending of this.#unblocked()) this.#remove(pending).resolve(true);
      if (this.#pending.keys().every((key) => this.#queue.has(key))) return revision;
    }
  }

  /** Applies the changes after `readRevision`. Returns when the queue must be read again. */
  async #follow(readRevision: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    this.#settle(readRevision);
    const watch = this.#store.follow({}, readRevision, { signal });
    for await (const { changes, revision } of watch.revisions()) {
      for (const change of changes) {
        if (change.type === "delete") this.#queue.delete(keyText(change.keyBytes) ?? "");
        else if (!isWaiter(change.entry)) this.#queue.delete(keyText(change.entry.keyBytes) ?? "");
        else if (change.isNew || this.#queue.has(change.key)) {
          this.#queue.set(change.key, isReader(change.entry));
        } else return;
      }
      this.#settle(revision);
    }
  }

  /** Wakes the waiters that may proceed according to the watch. */
  #settle(revision: number): void {
    this.#revision = revision;
    for (const pending of this.#unblocked()) this.#remove(pending).resolve(false);
    for (const pending of this.#pending.values()) {
      // Only a read can show whether the key was deleted, or was created after a restore.
      if (pending.revision <= revision && !this.#queue.has(pending.key)) this.#round.abort();
    }
  }

  #unblocked(): Pending[] {
    const unblocked: Pending[] = [];
    let aheadCount = 0;
    let isAfterReadersOnly = true;
    for (const [key, isReading] of this.#queue) {
      const pending = this.#pending.get(key);
      if (pending?.mayProceed(aheadCount, isAfterReadersOnly)) unblocked.push(pending);
      aheadCount++;
      isAfterReadersOnly &&= isReading;
    }
    return unblocked;
  }
}

/** A waiter's key starts with its lease ID. Other keys under the name are ignored. */
function isWaiter({ keyBytes, lease }: Entry<string>): boolean {
  return lease !== null && keyText(keyBytes)?.startsWith(`${lease.toString(16)}-`) === true;
}

function isReader({ valueBytes }: Entry<string>): boolean {
  return keyText(valueBytes) === "read";
}

function deletedError(): Error {
  return new Error("the waiter's key was deleted");
}
