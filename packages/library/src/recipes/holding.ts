/**
 * Something that one or a few may hold at a time: a lock, a permit, a leadership. It hangs on a lease
 * and ends with it.
 *
 * A holder can learn late that it lost its lease: its process was paused, or cut off. So whatever it
 * protects has to be fenced: write to etcd in a transaction with `condition` in it, and hand `token`
 * to other systems, which refuse smaller ones than they have seen.
 */

import { clientClosed } from "../client-closed.ts";
import type { Key } from "../keys.ts";
import type { Lease } from "../lease.ts";
import { CLEANUP_TIMEOUT_MS, DEFAULT_TTL_SECONDS } from "../limits.ts";
import type { CallOptions, WaitOptions } from "../options.ts";
import { pollingAbortController } from "../polling-abort-controller.ts";
import type { Store } from "../store.ts";
import { joinSignals } from "./joined-signal.ts";
import { soonAfterAbort } from "./soon-after-abort.ts";
import { withinTime } from "./within-time.ts";

export interface HoldOptions extends WaitOptions {
  /** How long it outlives a process that is gone. Default 15. */
  readonly ttlSeconds?: number;
  /**
   * A lease of your own, which then stays when this is released. It may serve for many holdings; those
   * who want the same lock with it wait for each other like anybody else. An Election takes all
   * campaigns with one lease for the same candidate.
   */
  readonly lease?: Lease;
}

/** @deprecated Use `LockHandle`. */
export type Holding = LockHandle;

export class LockHandle {
  readonly key: Uint8Array;
  /** Larger for every later holder. */
  readonly token: number;
  readonly #release: (options: CallOptions) => Promise<void>;
  readonly #lease: Lease;
  /** The lease looks at the clock when it is asked, and aborts this one as well. */
  readonly #end = pollingAbortController(() => this.#lease.isAlive);
  readonly #onLeaseEnd: () => void;
  #state: "held" | "being released" | "over" = "held";

  /** @internal */
  constructor(options: {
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
      if (this.#state === "held") this.#state = "over";
      this.#end.abort(signal.reason);
    };
    if (signal.aborted) this.#onLeaseEnd();
    else signal.addEventListener("abort", this.#onLeaseEnd, { once: true });
  }

  /** Aborted when it is lost (with a LeaseLostError) or released. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  get isHeld(): boolean {
    return !this.signal.aborted;
  }

  /** Holds in a transaction exactly as long as this is held. */
  get condition(): { readonly key: Key; readonly createRevision: number } {
    return { key: this.key, createRevision: this.token };
  }

  /**
   * Resolves when the next one may have it. Does nothing once it is lost or released. Where it fails it
   * can be called again; the next one has it at the latest when the lease ends.
   */
  async release(options: CallOptions = {}): Promise<void> {
    if (this.#state === "over") return;
    this.#state = "being released";
    this.#end.abort(new Error("it was released"));
    await this.#release(options);
    this.#state = "over";
    this.#lease.signal.removeEventListener("abort", this.#onLeaseEnd);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }
}

/** The lease for a holding, and what releases it. */
export interface HoldingLease {
  readonly lease: Lease;
  /** Aborted when waiting makes no sense any more: given up, or the lease is lost. */
  readonly signal: AbortSignal;
  /** Deletes what hangs on the lease. To be set before anything is put, since a put may fail late. */
  leave: (options: CallOptions) => Promise<unknown>;
  /**
   * Gives up what hangs on the lease, also when waiting has failed. A lease that was made for the
   * holding is revoked, which deletes the keys at once; should that fail, it is renewed no more. One of
   * the program's own stays, and `leave` is called. Can be repeated after a failure.
   */
  readonly end: (options: CallOptions) => Promise<void>;
  /** To be called when the waiting is over. */
  readonly part: () => void;
}

async function holdingLease(
  store: Store<unknown>,
  { signal, lease: own, ttlSeconds = DEFAULT_TTL_SECONDS }: HoldOptions,
): Promise<HoldingLease> {
  const lease = own ?? (await store.lease(ttlSeconds, signal === undefined ? {} : { signal }));
  const held: HoldingLease = {
    lease,
    ...joinSignals(lease.signal, ...(signal === undefined ? [] : [signal])),
    leave: () => Promise.resolve(),
    end: async (options) => {
      await (own === undefined ? lease.release(options) : held.leave(options));
    },
  };
  return held;
}

/**
 * Runs `work`, and gives up its lease and keys when it fails; a closed client or else a lost lease is the
 * reason that counts. Who gives up does not wait for a silent server.
 */
export function withHoldingLease<Result>(
  store: Store<unknown>,
  options: HoldOptions,
  work: (held: HoldingLease) => Promise<Result>,
): Promise<Result> {
  const { signal: _, ...rest } = options;
  return withinTime(options, store.ports.timers, (limit) =>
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
      await held.end(limit).catch(() => {
        // All of it ends with the lease; the first error is what the caller needs.
      });
      if (!aborted || options.signal?.aborted) throw error;
      // A lease is lost with its client, which is no news of the server.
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
    // Won at the last moment, when nobody waited any more.
    drop: (result) => (result instanceof LockHandle ? result.release(limit) : held.end(limit)),
  });
}
