/** Timeouts that are reliable on a busy host. */

import { availableParallelism, loadavg } from "node:os";

/**
 * Timeout for waiting on an event. It is long enough that, even on a busy host, it expires only if
 * something hangs.
 */
export const HANG_LIMIT_MS = 180_000;

/** Load per CPU that the tests themselves cause. */
const OWN_SHARE = 2;

/**
 * Scales a time limit by the host's load, since N runnable processes per CPU make everything take N
 * times as long. Returns `limitMs` unchanged unless other work is competing for the CPUs.
 */
export function stretched(limitMs: number): number {
  const share = loadavg()[0]! / availableParallelism();
  return limitMs * Math.max(1, share - OWN_SHARE + 1);
}
