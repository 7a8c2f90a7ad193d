/** Time limits that do not depend on the host's speed. */

import { IS_DRILL } from "./drills.ts";

/**
 * Timeout for waiting on an event. It is long enough that, even on a busy host, it expires only if
 * something hangs.
 */
export const HANG_LIMIT_MS = 180_000;

/**
 * Returns the limit for a duration that the documentation promises. Only drills enforce
 * `promisedMs`, because they run on an idle host. Other runs only detect a hang.
 */
export function drillLimitMs(promisedMs: number): number {
  return IS_DRILL ? promisedMs : HANG_LIMIT_MS;
}
