/**
 * A lease that renews itself. The server expires a lease one TTL after it receives the last
 * renewal. The client measures the TTL from the time when it sent that renewal, so it reports the
 * loss before the server can have deleted the keys.
 *
 * A lost lease is never replaced automatically, because another client may now own the resource
 * that the lease protected. Recipes for which a new lease is safe, such as service registration,
 * grant a new lease themselves.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import { queueMicrotask } from "@kvorum/base/microtask";
import { checkOptions } from "@kvorum/base/options";
import { onAbortUntil } from "@kvorum/base/system";
import {
  allowManyListeners,
  type Client,
  ClientError,
  lease as leases,
  pause,
  shareIdentity,
} from "@kvorum/transport";
import { grantLease, revokeLease } from "./grant-lease.ts";
import { RENEWAL_FRACTION, RENEWAL_RETRY_MS } from "./limits.ts";
import type { CallOptions } from "./options.ts";
import { pollingAbortController } from "./polling-abort-controller.ts";
import { CleanupRunner } from "./retry-cleanup.ts";
import { callSchema } from "./schemas.ts";

/**
 * The abort reason of a lease's or lock's `signal` when the lease is lost. The lease's keys have
 * been deleted or soon will be. If renewals failed, `cause` is the last error. A lock also reports
 * this error when its key is deleted.
 */
export class LeaseLostError extends Error {
  static {
    shareIdentity(LeaseLostError, "LeaseLostError");
  }

  override readonly name = "LeaseLostError";

  constructor(id: bigint, cause?: unknown, message = `lease ${id.toString(16)} was lost`) {
    super(message, cause === undefined ? undefined : { cause });
  }
}

/**
 * A lease that renews itself in the background; see `Store.lease()`. Keys that are attached to it are deleted
 * when it is released, or when it expires because this process has crashed or lost its connection.
 */
export class Lease {
  /** The lease ID. In JSON it is a hexadecimal string. */
  readonly id: bigint;
  /** The TTL that the server granted, in seconds. It may be longer than the one requested. */
  readonly ttlSeconds: number;
  readonly #client: Client;
  readonly #ports: { readonly clock: Clock; readonly timers: Timers };
  readonly #end = pollingAbortController(() => this.#checkClock());
  readonly #cleanup: CleanupRunner;
  #expiresMs: number;
  #expiry: TimerHandle | null = null;
  #isDone = false;
  #isRevoked = false;
  /** Why the latest renewal failed; undefined if it succeeded. */
  #renewalError: unknown;

  private constructor(
    client: Client,
    ports: { readonly clock: Clock; readonly timers: Timers },
    granted: { readonly id: bigint; readonly ttlSeconds: number; readonly sentMs: number },
  ) {
    this.id = granted.id;
    this.ttlSeconds = granted.ttlSeconds;
    this.#client = client;
    this.#ports = ports;
    this.#cleanup = new CleanupRunner(client.closing, ports.timers);
    this.#expiresMs = granted.sentMs + granted.ttlSeconds * 1000;
    allowManyListeners(this.signal);
    // The loss of the lease is reported only after close() has returned, because a listener may make
    // another call.
    onAbortUntil(client.closing, this.signal, () =>
      queueMicrotask(() => this.#lose("the client was closed")),
    );
    this.#watchExpiry();
    void this.#renew();
  }

  /** @internal */
  static async grant(
    client: Client,
    ports: { readonly clock: Clock; readonly timers: Timers },
    ttlSeconds: number,
    options: CallOptions,
  ): Promise<Lease> {
    const sentMs = ports.clock.monotonicMs();
    return new Lease(client, ports, { ...(await grantLease(client, ttlSeconds, options)), sentMs });
  }

  /**
   * Aborted when the lease is released, or with a `LeaseLostError` when it is lost. Reading `aborted` also checks
   * the clock, like `isAlive`.
   */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /**
   * False once the lease is lost or released. This getter checks the clock, so it is accurate even
   * after a long process pause.
   */
  get isAlive(): boolean {
    return !this.signal.aborted;
  }

  #checkClock(): void {
    if (!this.#isDone && this.#ports.clock.monotonicMs() >= this.#expiresMs)
      this.#lose(this.#renewalError);
  }

  /**
   * Revokes the lease and deletes its keys. Does nothing if the lease is already lost. If the call
   * fails, it is retried in the background until the lease expires. Renewal stops in any case.
   */
  async release(options: CallOptions = {}): Promise<void> {
    checkOptions("release()", options, callSchema);
    if (this.#isRevoked || this.#end.signal.reason instanceof LeaseLostError) return;
    this.#finish(new Error("the lease was released"));
    await this.#cleanup.run(options, async (attempt) => {
      const isRetry = attempt !== options;
      if (isRetry && this.#ports.clock.monotonicMs() >= this.#expiresMs) return;
      await revokeLease(this.#client, this.id, attempt);
      this.#isRevoked = true;
    });
  }

  /** Returns the ID as a hexadecimal string, the TTL and the state, for `JSON.stringify()`. */
  toJSON(): object {
    return { id: this.id.toString(16), ttlSeconds: this.ttlSeconds, isAlive: this.isAlive };
  }

  /** Calls `release()` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  #watchExpiry(): void {
    const { clock, timers } = this.#ports;
    this.#expiry = timers.after(Math.max(0, this.#expiresMs - clock.monotonicMs()), () => {
      if (this.isAlive) this.#watchExpiry();
    });
  }

  async #renew(): Promise<void> {
    const { signal } = this.#end;
    let pauseMs = this.ttlSeconds * 1000 * RENEWAL_FRACTION;
    for (;;) {
      await pause(pauseMs, signal, this.#ports.timers);
      if (signal.aborted) return;
      try {
        const sentMs = this.#ports.clock.monotonicMs();
        const ttl = await this.#renewOnce(signal);
        this.#renewalError = undefined;
        if (ttl <= 0) {
          this.#lose();
          return;
        }
        this.#expiresMs = Math.max(this.#expiresMs, sentMs + ttl * 1000);
        pauseMs = ttl * 1000 * RENEWAL_FRACTION;
      } catch (error) {
        if (signal.aborted) return;
        this.#renewalError = error;
        if (isFinal(error)) {
          this.#lose(error);
          return;
        }
        // If the token has expired, this makes the next attempt authenticate first.
        this.#client.renewsIdentity(error);
        pauseMs = RENEWAL_RETRY_MS;
      }
    }
  }

  /**
   * Makes one renewal attempt. Returns the new TTL in seconds, or 0 if the lease no longer exists.
   * The gRPC proxy of Go etcd reports -1 instead.
   * If the client has several endpoints, the attempt is limited to a fraction of the time until the
   * lease expires.
   */
  async #renewOnce(signal: AbortSignal): Promise<number> {
    const leftMs = Math.max(1, this.#expiresMs - this.#ports.clock.monotonicMs());
    const tryMs =
      this.#client.endpoints.length > 1 ? this.ttlSeconds * 1000 * RENEWAL_FRACTION : leftMs;
    const timeoutMs = Math.min(leftMs, tryMs);
    const stream = await this.#client.stream(leases.keepAlive, { timeoutMs, signal });
    const stop = (): void => stream.cancel();
    signal.addEventListener("abort", stop, { once: true });
    try {
      stream.send({ ID: this.id });
      for await (const response of stream) return response.TTL;
      throw new Error("the stream ended without a response");
    } finally {
      signal.removeEventListener("abort", stop);
      stream.cancel();
    }
  }

  #lose(cause?: unknown): void {
    this.#finish(new LeaseLostError(this.id, cause));
  }

  #finish(reason: Error): void {
    this.#isDone = true;
    this.#expiry?.cancel();
    this.#end.abort(reason);
  }
}

/** Returns whether retrying a renewal after this error is pointless. */
function isFinal(error: unknown): boolean {
  return (
    error instanceof ClientError &&
    (error.code === "LeaseNotFound" || error.code === "PermissionDenied")
  );
}
