/**
 * A recipe's key on a lease that the caller supplied. That lease outlives the call, so the key does
 * not expire if it is left behind.
 *
 * After a failed write the key is suspect: it may exist although no call owns it, a delayed put may
 * still create it, and a delayed delete may still remove it. A suspect key is deleted whenever it is
 * found unused. It is also deleted before the next call uses its name, so that this call's key has
 * a create revision that no delayed delete matches.
 */

import { backoff, bytesToLatin1 } from "@kvorum/base";
import { joinSignals } from "@kvorum/base/system";
import type { Key } from "../keys.ts";
import type { Lease } from "../lease.ts";
import { LATE_WRITE_CHECKS, RENEWAL_RETRY_MS } from "../limits.ts";
import type { CallOptions } from "../options.ts";
import { retryCleanup } from "../retry-cleanup.ts";
import type { Store } from "../store.ts";

const keysByLease = new WeakMap<Lease, Map<string, LeasedKey>>();

export class LeasedKey {
  /** The waits in progress. Each promise resolves when the wait and its cleanup are over. */
  readonly waits = new Map<AbortSignal, Promise<void>>();
  readonly #store: Store<unknown>;
  readonly #key: Key;
  readonly #lease: Lease;
  readonly #evict: () => void;
  /** The number of calls and handles that use the key. Campaigns on one lease share their key. */
  #usersCount = 0;
  #isSuspect = false;
  #ready: Promise<void> = Promise.resolve();
  /** Stops the periodic checks; null if none are running. */
  #checks: AbortController | null = null;

  private constructor(store: Store<unknown>, key: Key, lease: Lease, evict: () => void) {
    this.#store = store.retrying();
    this.#key = key;
    this.#lease = lease;
    this.#evict = evict;
  }

  /** Returns the shared state of a key. The caller must call `use()` synchronously. */
  static of(store: Store<unknown>, key: Key, lease: Lease): LeasedKey {
    const byName = keysByLease.get(lease) ?? new Map<string, LeasedKey>();
    keysByLease.set(lease, byName);
    const name = bytesToLatin1(store.keySpace.key(key));
    const state = byName.get(name) ?? new LeasedKey(store, key, lease, () => byName.delete(name));
    byName.set(name, state);
    return state;
  }

  /** A canceled wait that may still delete the key. A new call must not share the key with it. */
  get canceledWait(): Promise<void> | undefined {
    return [...this.waits].find(([signal]) => signal.aborted)?.[1];
  }

  /** Resolves when the key may be written. Call `finish()` once afterwards, even if this rejects. */
  use(): Promise<void> {
    if (this.#usersCount++ > 0) return this.#ready;
    this.#ready = this.#isSuspect ? this.#deleteBeforeUse() : Promise.resolve();
    return this.#ready;
  }

  /** Reports a failed write, between `use()` and `finish()`. */
  readonly suspect = (): void => {
    this.#isSuspect = true;
    this.#checks?.abort();
    this.#checks = null;
  };

  finish(): void {
    if (--this.#usersCount > 0) return;
    if (!this.#isSuspect) this.#evict();
    else if (this.#checks === null) void this.#checkRepeatedly();
  }

  /** Deletes the key if it is suspect and unused. */
  readonly deleteOrphan = async (options: CallOptions): Promise<void> => {
    const isOrphan = (): boolean => this.#isSuspect && this.#usersCount === 0;
    if (isOrphan()) await this.#delete(options, isOrphan);
  };

  async #deleteBeforeUse(): Promise<void> {
    try {
      await this.#delete({ signal: this.#lease.signal }, () => true);
    } catch (error) {
      this.suspect();
      throw error;
    }
  }

  async #delete(options: CallOptions, isOrphan: () => boolean): Promise<void> {
    const key = this.#key;
    const entry = await this.#store.entry(key, options);
    if (entry === null || !isOrphan()) return;
    const { createRevision } = entry;
    await this.#store.transaction(
      { if: [{ key, createRevision }], do: [{ delete: key }] },
      options,
    );
  }

  async #checkRepeatedly(): Promise<void> {
    this.#checks = new AbortController();
    const { signal, part } = joinSignals(this.#lease.signal, this.#checks.signal);
    for (let check = 0; check < LATE_WRITE_CHECKS; check++) {
      const delayMs = backoff(check, RENEWAL_RETRY_MS);
      if (!(await retryCleanup(this.deleteOrphan, signal, this.#store.ports.timers, delayMs)))
        break;
    }
    part();
    if (signal.aborted) return;
    this.#isSuspect = false;
    this.#checks = null;
    if (this.#usersCount === 0) this.#evict();
  }
}
