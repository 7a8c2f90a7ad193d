/**
 * Runs the `ack()` and `nack()` calls of one claim. A claim does not expire while its worker runs, so
 * a failed call is retried in the background. A call that was aborted before it was sent is dropped
 * instead, and the claim is released one lease TTL later unless the caller has settled it by then.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import { allowManyListeners } from "@kvorum/transport";
import { type Lease, LeaseLostError } from "../lease.ts";
import { CLEANUP_TIMEOUT_MS } from "../limits.ts";
import type { CallOptions } from "../options.ts";
import { pollingAbortController } from "../polling-abort-controller.ts";
import { CleanupRunner, didNotHappen } from "../retry-cleanup.ts";
import { abortWithLease } from "./settled-signals.ts";

/** Declared outside the class, so that a signal that outlives its item references only the lease. */
function itemController(lease: Lease): AbortController {
  return pollingAbortController(() => lease.isAlive);
}

export class Settlement {
  readonly #lease: Lease;
  readonly #timers: Timers;
  readonly #release: (call: CallOptions) => Promise<unknown>;
  readonly #cleanup: CleanupRunner;
  readonly #lost: AbortController;
  #expiry: TimerHandle | null = null;
  #runningCount = 0;
  #wasDropped = false;
  /** A call has succeeded or is being retried, or the claim was lost. */
  #isSettled = false;
  #isFinished = false;
  /** The signal that the caller has read, which must not change afterwards. */
  #signal: AbortSignal | null = null;

  /** @param release - deletes the claim if it is still held. */
  constructor(lease: Lease, timers: Timers, release: (call: CallOptions) => Promise<unknown>) {
    this.#lease = lease;
    this.#timers = timers;
    this.#release = release;
    this.#cleanup = new CleanupRunner(lease.signal, timers, { isCancelable: true });
    this.#lost = itemController(lease);
    allowManyListeners(this.#lost.signal);
    lease.signal.addEventListener("abort", this.#checkLease);
    this.#checkLease();
  }

  /** Aborted when the lease is lost or released, or when the claim is released after a dropped call. */
  get signal(): AbortSignal {
    // Once the claim is finished, only the lease can abort the signal.
    this.#signal ??=
      this.#isFinished && !this.#lost.signal.aborted ? this.#lease.signal : this.#lost.signal;
    return this.#signal;
  }

  async run<Result>(
    options: CallOptions,
    settle: (call: CallOptions) => Promise<Result>,
  ): Promise<Result> {
    this.#expiry?.cancel();
    this.#runningCount++;
    try {
      return await this.#cleanup.run(options, async (call) => {
        const result = await settle(call);
        this.#finish();
        return result;
      });
    } catch (error) {
      if (!didNotHappen(error)) this.#isSettled = true;
      else if (options.signal?.aborted) this.#wasDropped = true;
      throw error;
    } finally {
      if (--this.#runningCount === 0 && this.#wasDropped && !this.#isSettled) {
        this.#expiry = this.#timers.after(this.#lease.ttlSeconds * 1000, () => this.#expire());
      }
    }
  }

  #expire(): void {
    this.#finish();
    const message = "the claim was released, because its ack() or nack() was aborted";
    this.#lost.abort(new LeaseLostError(this.#lease.id, undefined, message));
    this.#cleanup.run({ timeoutMs: CLEANUP_TIMEOUT_MS }, this.#release).catch(() => {
      // The release is retried in the background.
    });
  }

  readonly #checkLease = (): void => {
    if (this.#lease.isAlive) return;
    this.#finish();
    this.#lost.abort(this.#lease.signal.reason);
  };

  /** The lease outlives many claims, so it must not keep a listener for each of them. */
  #finish(): void {
    if (this.#isFinished) return;
    this.#isSettled = true;
    this.#isFinished = true;
    this.#expiry?.cancel();
    this.#lease.signal.removeEventListener("abort", this.#checkLease);
    if (this.#signal === null) return;
    // Work that started before ack() or nack() may continue until the worker stops.
    if (this.#lease.isAlive) abortWithLease(this.#lease, this.#lost);
    else this.#lost.abort(this.#lease.signal.reason);
  }
}
