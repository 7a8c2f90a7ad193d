/** Sends requests to a member and tracks whether the member responds. */

import type { TimerHandle, Timers } from "@kvorum/base";
import { GrpcStatus } from "@kvorum/proto";
import { CallFailure, type Channel } from "./channel.ts";
import type { EndpointPool } from "./endpoint-pool.ts";
import { MAX_READ_WAIT_MS, READ_WAIT_FRACTION, REJECTED_READ_BACKOFF_MS } from "./limits.ts";

export type Send = (channel: Channel) => Promise<Uint8Array>;

/** Sends a request and reports to the pool whether the member responded in time. */
export async function sendRequest(
  pool: EndpointPool,
  channel: Channel,
  send: Send,
): Promise<Uint8Array> {
  const since = pool.mark(channel);
  try {
    const response = await send(channel);
    pool.recordResponse(channel);
    return response;
  } catch (failure) {
    if (failure instanceof CallFailure && failure.status === GrpcStatus.DeadlineExceeded) {
      pool.recordTimeout(since);
    }
    throw failure;
  }
}

interface ChoiceOptions {
  readonly send: Send;
  readonly leftMs: number | null;
  readonly timers: Timers;
}

/**
 * Sends a hedged read. If nothing arrives from the first member, the read is also sent to a second
 * member, and whichever response arrives first is used. A dead member therefore cannot delay a read
 * for long, and a slow member's response can still be used. An error from the second member fails
 * the call only if the first member has also failed.
 */
export function sendHedgedRead(
  pool: EndpointPool,
  channel: Channel,
  options: ChoiceOptions,
): Promise<Uint8Array> {
  const { send, leftMs, timers } = options;
  const hedgeDelayMs =
    leftMs === null ? MAX_READ_WAIT_MS : Math.min(MAX_READ_WAIT_MS, leftMs * READ_WAIT_FRACTION);
  return new Promise((resolve, reject) => {
    let timer: TimerHandle;
    let since = pool.mark(channel);
    let hasResponded = false;
    let isHedged = false;
    let failed: { readonly failure: unknown } | null = null;
    const hedge = (): void => {
      const isSilent = channel.receivedCount === since.receivedCount;
      if (!isSilent) since = pool.mark(channel);
      const other = isSilent ? pool.takeOther(channel) : null;
      if (other === null) {
        timer = timers.after(hedgeDelayMs, hedge);
        return;
      }
      isHedged = true;
      sendRequest(pool, other.channel, send).then(
        (response) => {
          if (failed === null) pool.recordTimeout(since);
          resolve(response);
        },
        () => {
          isHedged = false;
          if (failed !== null) reject(failed.failure);
          else if (!hasResponded) timer = timers.after(REJECTED_READ_BACKOFF_MS, hedge);
        },
      );
    };
    timer = timers.after(hedgeDelayMs, hedge);
    sendRequest(pool, channel, send).then(
      (response) => {
        hasResponded = true;
        timer.cancel();
        resolve(response);
      },
      (failure: unknown) => {
        failed = { failure };
        timer.cancel();
        if (!isHedged) reject(failure);
      },
    );
  });
}
