/**
 * Manages the lease that ownership records are attached to. The cluster measures the TTL from when
 * a renewal arrives. The proxy measures the TTL from just before it sends the renewal, and
 * subtracts a margin for clock drift. As a result, no other proxy can own a key while this proxy
 * considers itself the owner.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { Logger } from "@kvorum/telemetry";
import { ClientError } from "@kvorum/transport";
import { OWNER_LEASE_SECONDS, OWNER_RETRY_MS } from "../limits.ts";
import type { LeasingCluster } from "./leasing-cluster.ts";

/** The proxy treats its lease as valid for only this fraction of the TTL. */
const TRUSTED_PART = 0.9;

export interface OwnerSessionOptions {
  readonly cluster: Pick<LeasingCluster, "grantLease" | "renewLease" | "revokeLease">;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
  /** Called when all records attached to the lease have been deleted, or are about to be. */
  readonly onLost: () => void;
  readonly onRenewed: () => Promise<void>;
}

export class OwnerSession {
  readonly #options: OwnerSessionOptions;
  #lease: bigint | null = null;
  #untilMonotonicMs = 0;
  #untilWallMs = 0;
  #isClosed = false;
  #timer: TimerHandle | null = null;
  #wake: (() => void) | null = null;
  #lastLoggedError = "";

  constructor(options: OwnerSessionOptions) {
    this.#options = options;
  }

  /** The current lease ID; null if there is none. */
  get lease(): bigint | null {
    return this.#lease;
  }

  /**
   * Whether the lease is certain to be valid. Checks both clocks, because the monotonic clock may
   * stop while the host is suspended.
   */
  get isAlive(): boolean {
    const { clock } = this.#options;
    return (
      this.#lease !== null &&
      clock.monotonicMs() < this.#untilMonotonicMs &&
      clock.wallMs() < this.#untilWallMs
    );
  }

  /** Keeps a lease alive, and replaces it whenever it is lost, until close(). */
  async run(): Promise<void> {
    const { cluster, log } = this.#options;
    while (!this.#isClosed) {
      try {
        const trust = this.#trustFromNow();
        const { id, ttlSeconds } = await cluster.grantLease(OWNER_LEASE_SECONDS);
        this.#lease = id;
        trust(ttlSeconds);
        if (this.#isClosed) await this.restart();
        else await this.#keep(id, ttlSeconds);
        if (!this.#isClosed) log.warn("lost the leasing session");
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        this.#tell("no leasing session", error);
      }
      if (!this.#isClosed) await this.#pause(OWNER_RETRY_MS);
    }
  }

  /**
   * Revokes the lease, which deletes all records attached to it. run() then obtains a new lease.
   */
  async restart(): Promise<void> {
    const lease = this.#lease;
    if (lease === null) return;
    this.#end();
    try {
      await this.#options.cluster.revokeLease(lease);
    } catch (error) {
      // The lease is no longer renewed and will expire.
      if (!(error instanceof ClientError)) throw error;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.restart();
    this.#wake?.();
  }

  /** Renews the lease periodically. Resolves when the session no longer holds it. */
  async #keep(id: bigint, ttlSeconds: number): Promise<void> {
    const { cluster } = this.#options;
    let pauseMs = (ttlSeconds * 1000) / 3;
    while (!this.#isClosed) {
      await this.#pause(pauseMs);
      if (this.#lease !== id) return;
      try {
        const trust = this.#trustFromNow();
        const ttl = await cluster.renewLease(id);
        if (this.#lease !== id) return;
        if (ttl <= 0) {
          this.#end();
          return;
        }
        trust(ttl);
        pauseMs = (ttl * 1000) / 3;
        await this.#options.onRenewed();
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        this.#tell("failed to renew the leasing session", error);
        pauseMs = OWNER_RETRY_MS;
      }
    }
  }

  #trustFromNow(): (ttlSeconds: number) => void {
    const { clock } = this.#options;
    const [monotonicMs, wallMs] = [clock.monotonicMs(), clock.wallMs()];
    return (ttlSeconds) => {
      this.#lastLoggedError = "";
      const lifeMs = ttlSeconds * 1000 * TRUSTED_PART;
      this.#untilMonotonicMs = monotonicMs + lifeMs;
      this.#untilWallMs = wallMs + lifeMs;
    };
  }

  /** Logs an error once, no matter how many retries fail with it. */
  #tell(message: string, { message: error }: ClientError): void {
    if (this.#lastLoggedError !== error) this.#options.log.warn(message, { error });
    this.#lastLoggedError = error;
  }

  #end(): void {
    this.#lease = null;
    this.#options.onLost();
    this.#wake?.();
  }

  #pause(pauseMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#timer?.cancel();
        this.#timer = null;
        this.#wake = null;
        resolve();
      };
      this.#wake = wake;
      this.#timer = this.#options.timers.after(pauseMs, wake);
    });
  }
}
