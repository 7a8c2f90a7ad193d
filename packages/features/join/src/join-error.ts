/** The two ways in which a step of joining can fail. */

import type { Clock } from "@kvorum/base";
import type { Logger } from "@kvorum/telemetry";
import { LOG_INTERVAL_MS } from "./limits.ts";

/** A mistake in the settings, which retrying cannot fix. */
export class JoinError extends Error {
  override readonly name = "JoinError";
}

/** A temporary condition, such as an unreachable cluster. The step is retried. */
export class TransientError extends Error {
  override readonly name = "TransientError";
}

/**
 * Returns a function that logs the reason for waiting. A new reason is logged immediately, and an
 * unchanged reason periodically.
 */
export function waitLogger(log: Logger, clock: Clock, message: string): (reason: string) => void {
  let last: { readonly reason: string; readonly atMs: number } | null = null;
  return (reason) => {
    const atMs = clock.monotonicMs();
    if (last?.reason === reason && atMs - last.atMs < LOG_INTERVAL_MS) return;
    last = { reason, atMs };
    log.warn(message, { reason });
  };
}
