/**
 * Tunes when V8 optimises the member's functions. See docs/decisions/0010-early-optimisation.md.
 */

import { setFlagsFromString } from "node:v8";
import type { Worker } from "node:worker_threads";

interface Thresholds {
  /**
   * The delay between the member becoming ready and the flags being applied. Until then, V8 uses
   * its default thresholds.
   */
  readonly afterMs: number;
  /** V8 reports unknown flags on stderr, so each version has its own list. */
  readonly flags: readonly string[];
  /** The same flags with V8's default values. */
  readonly defaults: readonly string[];
}

/**
 * The thresholds for Node 20, in which V8 considers optimising a function after the function has
 * executed a given number of bytes of bytecode.
 */
const BY_BYTES: Thresholds = {
  afterMs: 1000,
  flags: ["--interrupt-budget=16000"],
  defaults: ["--interrupt-budget=67584"],
};
/**
 * Node 22 and later count a function's calls, both in total and since its last inline cache update.
 * The flags apply to Maglev, the fast optimising compiler, which Node 22 disables.
 */
const BY_CALLS: Thresholds = {
  afterMs: 0,
  flags: ["--invocation-count-for-maglev=100", "--minimum-invocations-after-ic-update=100"],
  defaults: ["--invocation-count-for-maglev=400", "--minimum-invocations-after-ic-update=500"],
};

/** Returns the thresholds for a V8 version as given in `process.versions`. */
export function thresholdsOf(v8Version: string): Thresholds {
  return Number.parseInt(v8Version, 10) < 12 ? BY_BYTES : BY_CALLS;
}

/**
 * Lowers V8's optimisation thresholds. A member always runs the same few code paths, so V8 does not
 * need to profile them for long.
 *
 * With non-default flags, V8 rejects the code cache of Node's built-in modules, which doubles the
 * cost of starting a thread. The default flags are therefore restored while a worker is starting,
 * that is, until it sends its first message.
 */
export function optimiseEarly(): void {
  const { afterMs, flags, defaults } = thresholdsOf(process.versions.v8);
  const starting = new Set<Worker>();
  let isDue = false;
  const setFlags = (): void => {
    for (const flag of isDue && starting.size === 0 ? flags : defaults) setFlagsFromString(flag);
  };
  setTimeout(() => {
    isDue = true;
    setFlags();
  }, afterMs).unref();
  process.on("worker", (thread) => {
    starting.add(thread);
    setFlags();
    const started = (): void => {
      if (starting.delete(thread)) setFlags();
    };
    thread.once("message", started).once("exit", started);
  });
}
