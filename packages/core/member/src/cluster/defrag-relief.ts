/**
 * Moves load away from a defragmenting member. Its commits wait, so writes accumulate in memory, and
 * it rejects writes once too many are pending. Before that, it transfers leadership and then
 * redirects its clients.
 */

import type { Timers } from "@kvorum/base";
import type { Backend } from "@kvorum/storage";
import type { Reading } from "../common/interfaces.ts";
import type { FlowLimits } from "../common/limits.ts";

const CHECK_INTERVAL_MS = 1000;
/** Thresholds, as fractions of the limit on pending bytes. */
const RESIGN_SHARE = 0.25;
const REDIRECT_SHARE = 0.75;

export interface DefragReliefOptions {
  readonly backend: Pick<Backend, "pendingBytes">;
  readonly limits: Pick<FlowLimits, "pendingBackendBytes">;
  readonly reads: Pick<Reading, "afterReadIndex">;
  readonly timers: Timers;
  /** Starts a leadership transfer if this member leads and another voter is connected. */
  readonly resign: () => void;
  /** Whether another voter is connected. Otherwise, clients have no other member to use. */
  readonly hasPeer: () => boolean;
  /** Redirects clients until the returned function is called. */
  readonly redirect: () => () => void;
}

/** Call when a defragmentation starts, and call the returned function when it has finished. */
export function startDefragRelief(options: DefragReliefOptions): () => void {
  const { backend, limits, reads, timers } = options;
  let stopRedirecting: (() => void) | null = null;
  const check = (): void => {
    const share = backend.pendingBytes / limits.pendingBackendBytes;
    if (share > RESIGN_SHARE) options.resign();
    if (share > REDIRECT_SHARE && options.hasPeer()) stopRedirecting ??= options.redirect();
    timer = timers.after(CHECK_INTERVAL_MS, check);
  };
  let timer = timers.after(CHECK_INTERVAL_MS, check);
  return () => {
    timer.cancel();
    // The member may have dropped appends. Clients return once it has caught up.
    if (stopRedirecting !== null) reads.afterReadIndex(stopRedirecting);
  };
}
