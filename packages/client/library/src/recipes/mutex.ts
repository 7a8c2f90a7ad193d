/** A mutex. The keys are compatible with Go's `concurrency.Mutex` and `etcdctl lock`. */

import {
  type AcquiredLock,
  acquireLock,
  type Candidate,
  type RecipeCalls,
  tryLock,
  waiterKey,
} from "@kvorum/locks";
import { asClientErrors } from "@kvorum/transport";
import type { Key } from "../keys.ts";
import type { Store } from "../store.ts";
import { type HoldingLease, type HoldOptions, LockHandle, withHoldingLease } from "./holding.ts";
import { LocalLockQueue } from "./local-lock-queue.ts";
import { checkRecipe } from "./schemas.ts";

/**
 * A distributed lock that is granted in the order of the requests. If its holder crashes, it is released after
 * the TTL. It interoperates with Go clients and `etcdctl lock`, and is not reentrant. Fence the holder's writes
 * as described for `LockHandle`.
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

  /** Creates a mutex whose keys are stored under `name/`. */
  constructor(store: Store<unknown>, name: Key);
  constructor(store: Store<unknown>, name: Key, options?: unknown) {
    checkRecipe("Mutex", store, name, options);
    this.#store = store.retrying();
    this.#name = store.keySpace.key(name);
  }

  /** Waits for the lock. Rejects if `signal` is aborted, `timeoutMs` passes or the lease is lost first. */
  acquire(options: HoldOptions = {}): Promise<LockHandle> {
    return withHoldingLease("Mutex.acquire()", this.#store, options, async (held) => {
      const local = LocalLockQueue.of(held.lease, this.#name);
      await local.take(held.signal);
      return this.#handle(held, await this.#request(held, local, acquireLock));
    });
  }

  /** Acquires the lock if it is free. Returns null instead of waiting. */
  tryAcquire(options: HoldOptions = {}): Promise<LockHandle | null> {
    return withHoldingLease("Mutex.tryAcquire()", this.#store, options, async (held) => {
      const local = LocalLockQueue.of(held.lease, this.#name);
      const acquired = local.tryTake() ? await this.#request(held, local, tryLock) : null;
      if (acquired !== null) return this.#handle(held, acquired);
      await held.end({});
      return null;
    });
  }

  /**
   * Acquires the lock, runs `work` and returns its result. The lock is released even if `work` throws.
   * If the lock is lost before `work` starts, rejects with a `LeaseLostError` without calling it.
   */
  async run<Result>(
    work: (lock: LockHandle) => Result | Promise<Result>,
    options: HoldOptions = {},
  ): Promise<Result> {
    const lock = await this.acquire(options);
    let result: Result;
    try {
      // If the lock is already lost, `work` would miss the abort event.
      lock.signal.throwIfAborted();
      result = await work(lock);
    } catch (error) {
      await lock.release().catch(() => {
        // The release is retried in the background, and the caller needs the original error.
      });
      throw error;
    }
    await lock.release();
    return result;
  }

  async #request<Won>(
    held: HoldingLease,
    local: LocalLockQueue,
    lock: (calls: RecipeCalls, candidate: Candidate) => Promise<Won>,
  ): Promise<Won> {
    held.onEnd = () => local.pass();
    const candidate = { name: this.#name, leaseId: held.lease.id };
    const store = await held.useKey(this.#store, this.#store.keySpace.anchor(waiterKey(candidate)));
    return await asClientErrors(lock(store.recipeCalls({ signal: held.signal }), candidate));
  }

  #handle(held: HoldingLease, acquired: AcquiredLock): LockHandle {
    const key = this.#store.keySpace.anchor(acquired.key);
    const token = acquired.revision;
    // Check the create revision before deleting, because a later holder with the same lease uses
    // the same key.
    const leaving = { if: [{ key, createRevision: token }], do: [{ delete: key }] };
    held.leave = (options) => this.#store.transaction(leaving, options);
    return new LockHandle({
      store: this.#store,
      key,
      token,
      lease: held.lease,
      release: held.end,
    });
  }
}
