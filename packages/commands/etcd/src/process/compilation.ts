/**
 * Tunes when V8 optimizes the member's functions. See docs/decisions/0010-early-optimisation.md.
 */

import { processMemoryLimit } from "@kvorum/server";
import type { V8Flag, V8Flags } from "./v8-flags.ts";

/** Maglev, the fast optimizing compiler, counts a function's calls in total and since its last inline cache update. */
export const THRESHOLDS: readonly V8Flag[] = [
  { name: "invocation-count-for-maglev", value: 100, defaultValue: 400 },
  { name: "minimum-invocations-after-ic-update", value: 100, defaultValue: 500 },
];

/**
 * V8's thread frees a finished compilation only when no other is queued, so the backlog at the start
 * of a load would hold up to 100 MB. The main thread frees it immediately.
 */
export const EAGER_RELEASE: V8Flag = {
  name: "maglev-destroy-on-background",
  value: false,
  defaultValue: true,
};

/** On a busy host, early compilations queue up and hold memory, which a smaller limit lacks. */
const MIN_LIMIT_BYTES = 384 << 20;

/**
 * Lowers V8's optimization thresholds. A member always runs the same few code paths, so V8 does not
 * need to profile them for long.
 */
export function optimizeEarly(v8: V8Flags): void {
  setTimeout(() => {
    v8.set(EAGER_RELEASE);
    if (processMemoryLimit() < MIN_LIMIT_BYTES) return;
    for (const flag of THRESHOLDS) v8.set(flag);
  }).unref();
}
