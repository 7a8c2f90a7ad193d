/** The handle of a lock, permit or leadership, and the lease handling that these recipes share. */

import { checkOptions } from "@kvorum/base/options";
import { joinSignals } from "@kvorum/base/system";
import { clientClosed } from "../client-closed.ts";
import { printableKey } from "../entry.ts";
import type { Key } from "../keys.ts";
import { type Lease, LeaseLostError } from "../lease.ts";
import { CLEANUP_TIMEOUT_MS, DEFAULT_TTL_SECONDS } from "../limits.ts";
import { type CallOptions, callOptions, type WaitOptions } from "../options.ts";
import { pollingAbortController } from "../polling-abort-controller.ts";
import { CleanupRunner, didNotHappen } from "../retry-cleanup.ts";
import { callSchema } from "../schemas.ts";
import type { Store } from "../store.ts";
import { keyDeletion } from "./key-deletion.ts";
import { LeasedKey } from "./leased-key.ts";
import { holdSchema } from "./schemas.ts";
import { soonAfterAbort } from "./soon-after-abort.ts";
import { withinTime } from "./within-time.ts";

/** Options for acquiring a lock, permit, barrier or leadership. */
export interface HoldOptions extends WaitOptions {
  /**
   * How long the lock stays held after this process crashes or loses its connection, in seconds.
   * This does not limit how long you can hold the lock. Default 15. Ignored if `lease` is set.
   */
  readonly ttlSeconds?: number;
  /**
   * An existing lease to use instead of granting a new one. Releasing the lock does not revoke this
   * lease. A `Mutex` still provides mutual exclusion between callers that share a lease, but an
   * `Election` treats them as one candidate.
   */
  readonly lease?: Lease;
}

/**
 * A held lock, semaphore permit, barrier or leadership. It is lost if its lease expires or its
 * key is deleted.
 *
 * A paused or disconnected process may learn of the loss late, so fence what the lock protects: add
 * `condition` to etcd transactions, and pass `token` to other systems.
 */
export class LockHandle {
  /** The key that represents the lock, relative to the namespace that it was acquired in. */
  readonly key: Uint8Array;
  /**
   * A fencing token, which increases with each holder. Other systems should reject a token that is
   * lower than the highest token they have seen.
   */
  readonly token: number;
  readonly #release: (options: CallOptions) => Promise<void>;
  readonly #lease: Lease;
  /**
   * Reading `isAlive` makes the lease check the clock. If the lease has expired, this controller is
   * aborted too.
   */
  readonly #end = pollingAbortController(() => this.#lease.isAlive);
  readonly #onLeaseEnd: () => void;
  #state: "held" | "releasing" | "released" = "held";

  /** @internal `key` comes from the anchor() of the store's KeySpace. */
  constructor(options: {
    store: Store<unknown>;
    key: Uint8Array;
    token: number;
    lease: Lease;
    release: (options: CallOptions) => Promise<void>;
  }) {
    this.key = options.key;
    this.token = options.token;
    this.#lease = options.lease;
    this.#release = options.release;
    const { signal } = options.lease;
    this.#onLeaseEnd = () => {
      if (this.#state === "held") this.#state = "released";
      this.#end.abort(signal.reason);
    };
    if (signal.aborted) this.#onLeaseEnd();
    else signal.addEventListener("abort", this.#onLeaseEnd, { once: true });
    void this.#watchKey(options.store);
  }

  async #watchKey(store: Store<unknown>): Promise<void> {
    if (!(await keyDeletion(store, this, this.signal)) || !this.isHeld) return;
    const message = `the key ${JSON.stringify(printableKey(this.key))} was deleted`;
    this.#end.abort(new LeaseLostError(this.#lease.id, undefined, message));
    await this.release().catch(() => {
      // The key is gone, and a lease that was granted for it is no longer renewed.
    });
  }

  /** Aborted when the lock is released, or with a `LeaseLostError` when it is lost. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** False once the lock is lost or released. */
  get isHeld(): boolean {
    return !this.signal.aborted;
  }

  /** A transaction condition that passes only while this lock is held. It works in any namespace. */
  get condition(): { readonly key: Key; readonly createRevision: number } {
    return { key: this.key, createRevision: this.token };
  }

  /**
   * Releases the lock. Does nothing if the lock is already lost or released. If the call fails, it
   * is retried in the background for as long as the lease lives.
   */
  async release(options: CallOptions = {}): Promise<void> {
    checkOptions("release()", options, callSchema);
    if (this.#state === "released") return;
    this.#state = "releasing";
    this.#end.abort(new Error("it was released"));
    await this.#release(callOptions(options));
    this.#state = "released";
    this.#lease.signal.removeEventListener("abort", this.#onLeaseEnd);
  }

  /** @internal Aborts `signal`, but keeps the lock until `release()`. */
  interrupt(reason: unknown): void {
    this.#end.abort(reason);
  }

  /** Returns the key as a string, the token and the state, for `JSON.stringify()`. */
  toJSON(): object {
    return { key: printableKey(this.key), token: this.token, isHeld: this.isHeld };
  }

  /** Calls `release()` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }
}

/** The lease of one acquisition, and its cleanup. */
export interface HoldingLease {
  readonly lease: Lease;
  /** Aborted when the wait is canceled or the lease is lost. */
  readonly signal: AbortSignal;
  /**
   * Declares the recipe's key, so that a failed call does not leave it on the caller's lease.
   * Returns the view of `store` through which the key must be created.
   */
  readonly useKey: <Value>(store: Store<Value>, key: Key) => Promise<Store<Value>>;
  /** Called once, when the first `end` has succeeded or failed. */
  onEnd: () => void;
  /** Calls `end` after a failed wait, then deletes a key that a failed write has left behind. */
  readonly abandon: (options: CallOptions) => Promise<void>;
  /**
   * Deletes the recipe's keys. Set this function before the first put, because a put that fails may
   * still be applied.
   */
  leave: (options: CallOptions) => Promise<unknown>;
  /**
   * Deletes the recipe's keys after a release or a failed wait. If the lease was granted for this
   * acquisition, it is revoked, and renewal stops even if the revocation fails. If the caller
   * supplied the lease, `leave` is called instead. Can be retried.
   */
  readonly end: (options: CallOptions) => Promise<void>;
  /** Removes the listeners that abort `signal`. Call this function when the wait is over. */
  readonly part: () => void;
}

async function holdingLease(
  store: Store<unknown>,
  { signal, lease: own, ttlSeconds }: HoldOptions,
): Promise<HoldingLease> {
  const lease =
    own ??
    (await store.lease(ttlSeconds ?? DEFAULT_TTL_SECONDS, signal === undefined ? {} : { signal }));
  const cleanup = new CleanupRunner(lease.signal, store.ports.timers);
  let leasedKey: LeasedKey | null = null;
  let hasEnded = false;
  const suspect = (): void => {
    if (!hasEnded) leasedKey?.suspect();
  };
  const wait = joinSignals(lease.signal, ...(signal === undefined ? [] : [signal]));
  let finishWait = (): void => {};
  const waitFinished = new Promise<void>((resolve) => {
    finishWait = resolve;
  });
  const held: HoldingLease = {
    lease,
    signal: wait.signal,
    part: () => {
      wait.part();
      leasedKey?.waits.delete(wait.signal);
      finishWait();
    },
    leave: () => Promise.resolve(),
    onEnd: () => {},
    useKey: async (view, key) => {
      while (lease === own && leasedKey === null) {
        const state = LeasedKey.of(view, key, lease);
        if (state.canceledWait === undefined) leasedKey = state;
        else await state.canceledWait;
      }
      leasedKey?.waits.set(wait.signal, waitFinished);
      await leasedKey?.use();
      return view.retrying(suspect);
    },
    end: async (options) => {
      try {
        await (lease === own ? cleanup.run(options, held.leave) : lease.release(options));
      } catch (error) {
        if (!didNotHappen(error)) suspect();
        throw error;
      } finally {
        if (!hasEnded) {
          hasEnded = true;
          leasedKey?.finish();
          held.onEnd();
        }
      }
    },
    abandon: async (options) => {
      await held.end(options);
      await leasedKey?.deleteOrphan(options);
    },
  };
  return held;
}

/**
 * Runs `work` with a lease, and cleans up the lease and its keys if `work` fails. If there are
 * several causes, a closed client is reported first, then a lost lease, then any other error. If
 * the wait is canceled, the cleanup does not block on an unresponsive server.
 *
 * @internal
 */
export async function withHoldingLease<Result>(
  call: string,
  store: Store<unknown>,
  options: HoldOptions,
  work: (held: HoldingLease) => Promise<Result>,
): Promise<Result> {
  checkOptions(call, options, holdSchema);
  const { signal: _, ...rest } = options;
  return await withinTime(callOptions(options), store.ports.timers, (limit) =>
    holdUntilAborted(store, { ...rest, ...limit }, work),
  );
}

async function holdUntilAborted<Result>(
  store: Store<unknown>,
  options: HoldOptions,
  work: (held: HoldingLease) => Promise<Result>,
): Promise<Result> {
  const held = await holdingLease(store, options);
  const limit = { timeoutMs: CLEANUP_TIMEOUT_MS };
  const attempt = async (): Promise<Result> => {
    try {
      return await work(held);
    } catch (error) {
      const { reason, aborted } = held.lease.signal;
      await held.abandon(limit).catch(() => {
        // The cleanup is retried in the background, and the caller needs the original error.
      });
      if (!aborted || options.signal?.aborted) throw error;
      // Closing the client also marks the lease as lost, but nothing happened on the server, so
      // report the closed client instead.
      throw store.closing.aborted ? clientClosed() : reason;
    } finally {
      held.part();
    }
  };
  const { signal } = options;
  if (signal === undefined) return await attempt();
  return await soonAfterAbort(attempt(), {
    signal,
    timers: store.ports.timers,
    // The lock was acquired after the caller had stopped waiting.
    drop: (result) => (result instanceof LockHandle ? result.release(limit) : held.end(limit)),
  });
}
