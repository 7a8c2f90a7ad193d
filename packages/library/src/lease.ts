/**
 * A lease that renews itself. The server ends a lease when it was not renewed for its time; this
 * side reckons with the same time from the moment when the last successful renewal was sent, so it
 * tells of the loss before the server can have given the keys away.
 *
 * A lost lease is never replaced in silence: whatever it stood for may belong to somebody else.
 * Recipes for which a new one is safe (service registration) make one themselves.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import { queueMicrotask } from "@kvorum/base/microtask";
import {
  allowManyListeners,
  type Client,
  ClientError,
  lease as leases,
  pause,
} from "@kvorum/client";
import { GrpcStatus } from "@kvorum/proto";
import { RENEWAL_FRACTION, RENEWAL_RETRY_MS } from "./limits.ts";
import type { CallOptions } from "./options.ts";
import { pollingAbortController } from "./polling-abort-controller.ts";

/** The reason of a lease's signal when it is lost; its keys are gone or about to go. */
export class LeaseLostError extends Error {
  override readonly name = "LeaseLostError";

  constructor(id: bigint, cause?: unknown) {
    super(`lease ${id.toString(16)} was lost`, cause === undefined ? undefined : { cause });
  }
}

export class Lease {
  readonly id: bigint;
  /** As granted, which may be more than was asked for. */
  readonly ttlSeconds: number;
  readonly #client: Client;
  readonly #ports: { readonly clock: Clock; readonly timers: Timers };
  readonly #end = pollingAbortController(() => this.#checkClock());
  #expiresMs: number;
  #expiry: TimerHandle | null = null;
  #isOver = false;
  #isRevoked = false;

  private constructor(
    client: Client,
    ports: { readonly clock: Clock; readonly timers: Timers },
    granted: { readonly id: bigint; readonly ttlSeconds: number; readonly sentMs: number },
  ) {
    this.id = granted.id;
    this.ttlSeconds = granted.ttlSeconds;
    this.#client = client;
    this.#ports = ports;
    this.#expiresMs = granted.sentMs + granted.ttlSeconds * 1000;
    allowManyListeners(this.signal);
    // No AbortSignal.any(): Node.js 20 keeps a reference to each as long as the client lives. The loss is
    // told when close() is done, since whoever hears of it may call again.
    const { closing } = client;
    const onClosing = (): void => queueMicrotask(() => this.#lose("the client was closed"));
    if (closing.aborted) onClosing();
    else closing.addEventListener("abort", onClosing, { once: true, signal: this.signal });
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
    if (!Number.isFinite(ttlSeconds) || ttlSeconds <= 0) {
      throw new TypeError("a lease lasts a positive number of seconds");
    }
    const sentMs = ports.clock.monotonicMs();
    const granted = await client.unary(leases.grant, { TTL: Math.ceil(ttlSeconds) }, options);
    return new Lease(client, ports, { id: granted.ID, ttlSeconds: granted.TTL, sentMs });
  }

  /**
   * Aborted when the lease is lost (with a LeaseLostError) or released. Its `aborted` looks at the clock too, as
   * isAlive does.
   */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** Looks at the clock too: right even where a busy process could not run its timers. */
  get isAlive(): boolean {
    return !this.signal.aborted;
  }

  #checkClock(): void {
    if (!this.#isOver && this.#ports.clock.monotonicMs() >= this.#expiresMs) this.#lose();
  }

  /**
   * Ends the lease and deletes its keys. Does nothing once it is lost. Where it fails it can be called
   * again; the lease is not renewed any more, so it runs out in any case.
   */
  async release(options: CallOptions = {}): Promise<void> {
    if (this.#isRevoked || this.#end.signal.reason instanceof LeaseLostError) return;
    this.#finish(new Error("the lease was released"));
    const { clock } = this.#ports;
    const { timeoutMs = this.#client.callTimeoutMs } = options;
    const startMs = clock.monotonicMs();
    try {
      await this.#revoke(options);
    } catch (error) {
      // A member that went away took the answer along. Ending a lease twice does no harm.
      if (!(error instanceof ClientError) || error.status !== GrpcStatus.Unavailable) throw error;
      const leftMs =
        timeoutMs === null ? null : Math.max(0, startMs + timeoutMs - clock.monotonicMs());
      await this.#revoke({ ...options, timeoutMs: leftMs });
    }
    this.#isRevoked = true;
  }

  async #revoke(options: CallOptions): Promise<void> {
    try {
      await this.#client.unary(leases.revoke, { ID: this.id }, options);
    } catch (error) {
      if (!(error instanceof ClientError) || error.code !== "LeaseNotFound") throw error;
    }
  }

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
        if (ttl === 0) {
          this.#lose();
          return;
        }
        this.#expiresMs = Math.max(this.#expiresMs, sentMs + ttl * 1000);
        pauseMs = ttl * 1000 * RENEWAL_FRACTION;
      } catch (error) {
        if (signal.aborted) return;
        if (isFinal(error)) {
          this.#lose(error);
          return;
        }
        // A token that the server knows no more: the next try logs in first.
        this.#client.renewsIdentity(error);
        pauseMs = RENEWAL_RETRY_MS;
      }
    }
  }

  /**
   * The new time to live in seconds; 0: the lease is gone. Where there is another member to ask, a silent
   * one gets only part of the time.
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
      for await (const answer of stream) return answer.TTL;
      throw new Error("the stream ended without an answer");
    } finally {
      signal.removeEventListener("abort", stop);
      stream.cancel();
    }
  }

  #lose(cause?: unknown): void {
    this.#finish(new LeaseLostError(this.id, cause));
  }

  #finish(reason: Error): void {
    this.#isOver = true;
    this.#expiry?.cancel();
    this.#end.abort(reason);
  }
}

/** The server will not renew it for this client, whatever happens next. */
function isFinal(error: unknown): boolean {
  return (
    error instanceof ClientError &&
    (error.code === "LeaseNotFound" || error.code === "PermissionDenied")
  );
}
