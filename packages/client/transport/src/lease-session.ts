/**
 * A lease that is kept alive for the lifetime of this object. Locks and election candidacies are
 * attached to the lease. The lease is lost if it is revoked or if the server is unreachable for the
 * whole TTL. In that case `lost` resolves and all keys attached to the lease are deleted.
 */

import type { Client } from "./client.ts";
import { ClientError } from "./errors.ts";
import { keepAlive } from "./keep-alive.ts";
import { lease } from "./methods.ts";

export class LeaseSession {
  readonly client: Client;
  readonly leaseId: bigint;
  /** Resolves once the lease is no longer kept alive, including after close(); never rejects. */
  readonly lost: Promise<void>;
  readonly ttlMs: number;
  readonly #stop: AbortController;
  #aliveUntilMs: number;
  #isLost = false;

  private constructor(client: Client, leaseId: bigint, ttlSeconds: number) {
    this.client = client;
    this.leaseId = leaseId;
    this.#stop = new AbortController();
    this.ttlMs = ttlSeconds * 1000;
    this.#aliveUntilMs = client.clock.monotonicMs() + this.ttlMs;
    this.lost = this.#keepAlive(ttlSeconds);
  }

  /** The time until the lease may expire if no further renewal succeeds. 0 if it is lost. */
  get remainingMs(): number {
    return this.#isLost ? 0 : Math.max(0, this.#aliveUntilMs - this.client.clock.monotonicMs());
  }

  /** @throws ClientError */
  static async open(
    client: Client,
    options: { ttlSeconds: number; signal?: AbortSignal },
  ): Promise<LeaseSession> {
    const call = options.signal === undefined ? {} : { signal: options.signal };
    const granted = await client.unary(lease.grant, { TTL: options.ttlSeconds }, call);
    return new LeaseSession(client, granted.ID, granted.TTL);
  }

  /**
   * Revokes the lease, which deletes the attached keys. Resolves once the revocation has been
   * applied.
   */
  async close(options: { timeoutMs?: number } = {}): Promise<void> {
    if (this.#isLost) return;
    this.#stop.abort();
    try {
      await this.client.unary(lease.revoke, { ID: this.leaseId }, options);
    } catch (error) {
      // If the lease no longer exists, there is nothing to revoke.
      if (!(error instanceof ClientError) || error.code !== "LeaseNotFound") throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #keepAlive(ttlSeconds: number): Promise<void> {
    try {
      for await (const renewal of keepAlive(this.client, this.leaseId, {
        signal: this.#stop.signal,
        ttlSeconds,
        onRenewed: (aliveUntilMs) => {
          this.#aliveUntilMs = aliveUntilMs;
        },
      })) {
        if (renewal.TTL <= 0) break;
      }
    } catch (error) {
      // The renewal was rejected permanently. The lease will expire, so treat it as lost now.
      if (!(error instanceof ClientError)) throw error;
    }
    this.#isLost = !this.#stop.signal.aborted;
  }
}
