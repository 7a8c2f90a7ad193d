/** One at a time, first come, first served. Go's `concurrency.Mutex` and `etcdctl lock` take part. */

import { asClientErrors } from "@kvorum/client";
import {
  type AcquiredLock,
  acquireLock,
  type Candidate,
  type RecipeCalls,
  tryLock,
} from "@kvorum/recipes";
import type { Key } from "../keys.ts";
import type { Store } from "../store.ts";
import { type HoldingLease, type HoldOptions, LockHandle, withHoldingLease } from "./holding.ts";
import { LocalLockQueue } from "./local-lock-queue.ts";

/**
 * Guarantees: no two holders at once as long as their work is fenced (see LockHandle); the one who waits
 * longest is next; a holder that dies gives the lock up after its TTL.
 *
 * @example
 * const mutex = new Mutex(etcd, "reports");
 * await mutex.run(async (lock) => {
 *   await writeReport({ signal: lock.signal });
 * });
 */
export class Mutex {
  readonly #store: Store<unknown>;
  readonly #name: Uint8Array;

  constructor(store: Store<unknown>, name: Key) {
    this.#store = store;
    this.#name = store.keySpace.key(name);
  }

  /** Waits for the lock. Rejects when the signal is aborted or the lease is lost meanwhile. */
  acquire(options: HoldOptions = {}): Promise<LockHandle> {
    return withHoldingLease(this.#store, options, async (held) => {
      const turns = LocalLockQueue.of(held.lease, this.#name);
      await turns.take(held.signal);
      return this.#holding(held, turns, await this.#ask(held, turns, acquireLock));
    });
  }

  /** The lock if it is free now, else null. */
  tryAcquire(options: HoldOptions = {}): Promise<LockHandle | null> {
    return withHoldingLease(this.#store, options, async (held) => {
      const turns = LocalLockQueue.of(held.lease, this.#name);
      const acquired = turns.tryTake() ? await this.#ask(held, turns, tryLock) : null;
      if (acquired !== null) return this.#holding(held, turns, acquired);
      await held.end({});
      return null;
    });
  }

  /** Waits for the lock, does the work and gives the lock back. */
  async run<Result>(
    work: (lock: LockHandle) => Result | Promise<Result>,
    options: HoldOptions = {},
  ): Promise<Result> {
    const lock = await this.acquire(options);
    let result: Result;
    try {
      result = await work(lock);
    } catch (error) {
      await lock.release().catch(() => {
        // It ends with its lease; the first error is what the caller needs.
      });
      throw error;
    }
    await lock.release();
    return result;
  }

  #ask<Won>(
    { signal, lease }: HoldingLease,
    turns: LocalLockQueue,
    lock: (calls: RecipeCalls, candidate: Candidate) => Promise<Won>,
  ): Promise<Won> {
    const calls = this.#store.recipeCalls({ signal });
    const candidate = { name: this.#name, leaseId: lease.id };
    return turns.ask(signal, () => asClientErrors(lock(calls, candidate)));
  }

  #holding(held: HoldingLease, turns: LocalLockQueue, acquired: AcquiredLock): LockHandle {
    const key = this.#store.keySpace.strip(acquired.key);
    const token = acquired.revision;
    // A later holder with the same lease has the same key.
    const leaving = { if: [{ key, createRevision: token }], do: [{ delete: key }] };
    held.leave = (options) => this.#store.transaction(leaving, options);
    return new LockHandle({
      key,
      token,
      lease: held.lease,
      release: turns.releaseOf(held),
    });
  }
}
