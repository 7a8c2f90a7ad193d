/**
 * Tunes when V8 optimizes the member's functions. See docs/decisions/0010-early-optimisation.md.
 */

import { processMemoryLimit } from "@kvorum/server-core";
import type { V8Flag, V8Flags } from "./v8-flags.ts";

interface Thresholds {
  /**
   * The delay between the member becoming ready and the flags being applied. Until then, V8 uses
   * its default thresholds.
   */
  readonly afterMs: number;
  /** V8 reports unknown flags on stderr, so each version has its own list. */
  readonly flags: readonly V8Flag[];
}

/**
 * The thresholds for Node 20, in which V8 considers optimizing a function after the function has
 * executed a given number of bytes of bytecode.
 */
const BY_BYTES: Thresholds = {
  afterMs: 1000,
  flags: [{ name: "interrupt-budget", value: 16_000, defaultValue: 67_584 }],
};
/**
 * Node 22 and later count a function's calls, both in total and since its last inline cache update.
 * The flags apply to Maglev, the fast optimizing compiler, which Node 22 disables.
 */
const BY_CALLS: Thresholds = {
  afterMs: 0,
  flags: [
    { name: "invocation-count-for-maglev", value: 100, defaultValue: 400 },
    { name: "minimum-invocations-after-ic-update", value: 100, defaultValue: 500 },
  ],
};

/** On a busy host, early compilations queue up and hold up to 85 MiB, which a smaller limit lacks. */
const MIN_LIMIT_BYTES = 384 << 20;

/** Returns the thresholds for a V8 version as given in `process.versions`. */
export function thresholdsOf(v8Version: string): Thresholds {
  return Number.parseInt(v8Version, 10) < 12 ? BY_BYTES : BY_CALLS;
}

/**
 * Lowers V8's optimization thresholds. A member always runs the same few code paths, so V8 does not
 * need to profile them for long.
 */
export function optimizeEarly(v8: V8Flags): void {
  if (processMemoryLimit() < MIN_LIMIT_BYTES) return;
  const { afterMs, flags } = thresholdsOf(process.versions.v8);
  setTimeout(() => {
    for (const flag of flags) v8.set(flag);
  }, afterMs).unref();
}
