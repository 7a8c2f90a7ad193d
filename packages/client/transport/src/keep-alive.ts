/**
 * Lease keep-alive. A renewal is sent every third of the TTL, over a stream that is reopened if it
 * breaks. Renewals stop when the server reports that the lease no longer exists, or when the TTL
 * passes without a response.
 *
 * The TTL is measured from when the last acknowledged renewal was sent, so that the holder detects
 * the loss before another client can acquire anything attached to the lease. If a member does not
 * respond within a third of the TTL, the client fails over to the next member.
 */

import type { TimerHandle } from "@kvorum/base";
import { joinSignals, pause } from "@kvorum/base/system";
import { errorTable, type etcdserverpb } from "@kvorum/proto";
import type { CallOptions, Client } from "./client.ts";
import { ClientError } from "./errors.ts";
import { STREAM_RETRY_PAUSE_MS, UNKNOWN_LEASE_TTL_MS } from "./limits.ts";
import { lease } from "./methods.ts";
import type { ClientStream } from "./typed-stream.ts";
import { isTemporary } from "./watch.ts";

export type KeepAliveResponse = etcdserverpb.LeaseKeepAliveResponse;

interface KeepAliveOptions {
  readonly signal?: AbortSignal;
  readonly ttlSeconds?: number;
  readonly onRenewed?: (aliveUntilMs: number) => void;
}

/**
 * Renews a lease once.
 *
 * @throws ClientError; LeaseNotFound when there is no such lease.
 */
export async function keepAliveOnce(
  client: Client,
  leaseId: bigint,
  options: CallOptions = {},
): Promise<KeepAliveResponse> {
  const { clock, timers } = client;
  const { timeoutMs = client.callTimeoutMs } = options;
  const endMs = timeoutMs === null ? null : clock.monotonicMs() + timeoutMs;
  for (;;) {
    const leftMs = endMs === null ? null : Math.max(0, endMs - clock.monotonicMs());
    try {
      const response = await renewOnce(client, leaseId, { ...options, timeoutMs: leftMs });
      if (response !== null) {
        if (response.TTL > 0) return response;
        const entry = errorTable.LeaseNotFound;
        throw new ClientError({
          code: "LeaseNotFound",
          status: entry.status,
          description: entry.text,
          message: entry.text,
          outcome: entry.outcome,
        });
      }
    } catch (error) {
      if (leftMs === 0 || (!isTemporary(error) && !client.renewsIdentity(error))) throw error;
    }
    await pause(Math.min(STREAM_RETRY_PAUSE_MS, leftMs ?? Infinity), options.signal, timers);
  }
}

async function renewOnce(
  client: Client,
  leaseId: bigint,
  options: CallOptions,
): Promise<KeepAliveResponse | null> {
  const stream = await client.stream(lease.keepAlive, options);
  try {
    stream.send({ ID: leaseId });
    for await (const response of stream) return response;
    return null;
  } finally {
    stream.cancel();
  }
}

/**
 * Renews a lease continuously and yields each renewal. Returns when the lease has expired or been
 * revoked, when `signal` is aborted, or when the client is closed.
 *
 * @param options - ttlSeconds: the lease's remaining TTL. If it is omitted, the client waits
 *   indefinitely for the first response. onRenewed: receives the monotonic time until which the
 *   lease is certain not to expire.
 * @throws ClientError if the server rejects a renewal for any reason other than a missing lease.
 */
export async function* keepAlive(
  client: Client,
  leaseId: bigint,
  options: KeepAliveOptions = {},
): AsyncGenerator<KeepAliveResponse, void, void> {
  const { signal, part } = joinSignals(options.signal ?? client.closing, client.closing);
  try {
    yield* renewUntilAborted(client, leaseId, signal, options);
  } finally {
    part();
  }
}

async function* renewUntilAborted(
  client: Client,
  leaseId: bigint,
  signal: AbortSignal,
  { ttlSeconds, onRenewed }: KeepAliveOptions,
): AsyncGenerator<KeepAliveResponse, void, void> {
  const { clock, timers } = client;
  let ttlMs = ttlSeconds === undefined ? UNKNOWN_LEASE_TTL_MS : ttlSeconds * 1000;
  let aliveUntilMs = ttlSeconds === undefined ? Infinity : clock.monotonicMs() + ttlMs;
  const remainingMs = () => Math.max(0, aliveUntilMs - clock.monotonicMs());
  while (!signal.aborted && remainingMs() > 0) {
    const renewal = new Renewal(client, leaseId);
    try {
      const connectTimeoutMs = Number.isFinite(aliveUntilMs) ? remainingMs() : null;
      const stream = await client.stream(lease.keepAlive, {
        timeoutMs: null,
        connectTimeoutMs,
        signal,
      });
      try {
        renewal.send(stream, Math.min(remainingMs(), responseLimitMs(client, ttlMs)));
        for await (const response of stream) {
          if (response.ID !== leaseId) continue;
          renewal.onResponse();
          if (response.TTL <= 0) return;
          ttlMs = response.TTL * 1000;
          aliveUntilMs = renewal.sentMs + ttlMs;
          onRenewed?.(aliveUntilMs);
          yield response;
          await pause(ttlMs / 3, signal, timers);
          if (signal.aborted) return;
          renewal.send(stream, Math.min(remainingMs(), responseLimitMs(client, ttlMs)));
        }
      } finally {
        renewal.onResponse();
        stream.cancel();
      }
    } catch (error) {
      if (signal.aborted) return;
      const isLate =
        renewal.isAwaitingResponse ||
        (error instanceof ClientError && error.code === "ContextDeadlineExceeded");
      if (!isLate && !isTemporary(error) && !client.renewsIdentity(error)) throw error;
    }
    await pause(Math.min(STREAM_RETRY_PAUSE_MS, remainingMs()), signal, timers);
  }
}

/**
 * Returns the response timeout. With a single endpoint there is no timeout, because there is no
 * other member to fail over to.
 */
function responseLimitMs(client: Client, ttlMs: number): number {
  return client.endpoints.length > 1 ? ttlMs / 3 : Infinity;
}

/** An in-flight renewal. Cancels its stream if no response arrives in time. */
class Renewal {
  sentMs = 0;
  isAwaitingResponse = false;
  readonly #client: Client;
  readonly #leaseId: bigint;
  #limit: TimerHandle | null = null;

  constructor(client: Client, leaseId: bigint) {
    this.#client = client;
    this.#leaseId = leaseId;
  }

  send(stream: ClientStream<{ ID: bigint }, KeepAliveResponse>, limitMs: number): void {
    const { clock, timers } = this.#client;
    this.sentMs = clock.monotonicMs();
    stream.send({ ID: this.#leaseId });
    if (!Number.isFinite(limitMs)) return;
    this.#limit = timers.after(limitMs, () => {
      this.isAwaitingResponse = true;
      stream.cancel();
    });
  }

  onResponse(): void {
    this.#limit?.cancel();
  }
}
