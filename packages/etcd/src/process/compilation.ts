/** When V8 optimises the member's functions. docs/decisions/0010-early-optimisation.md. */

import { setFlagsFromString } from "node:v8";
import type { Worker } from "node:worker_threads";

interface Thresholds {
  /** After the member is ready: until then V8 compiles at its own pace. */
  readonly afterMs: number;
  /** V8 tells of a flag that it does not know on the standard error, so each version gets its own. */
  readonly flags: readonly string[];
  /** The same flags as V8 has them by itself. */
  readonly defaults: readonly string[];
}

/** Node 20: bytes of a function's bytecode that run before V8 looks whether it is worth it. */
const BY_BYTES: Thresholds = {
  afterMs: 1000,
  flags: ["--interrupt-budget=16000"],
  defaults: ["--interrupt-budget=67584"],
};
/**
 * Node 22 and later count calls, of the function and since it last met something new. They concern the
 * quick optimising compiler, which Node 22 leaves off.
 */
const BY_CALLS: Thresholds = {
  afterMs: 0,
  flags: ["--invocation-count-for-maglev=100", "--minimum-invocations-after-ic-update=100"],
  defaults: ["--invocation-count-for-maglev=400", "--minimum-invocations-after-ic-update=500"],
};

/** Of a version of V8 as `process.versions` names it. */
export function thresholdsOf(v8Version: string): Thresholds {
  return Number.parseInt(v8Version, 10) < 12 ? BY_BYTES : BY_CALLS;
}

/**
 * A member does the same few things all its life: V8 need not watch them for long.
 *
 * Under other flags than its own, V8 refuses the compiled code of Node's modules, which doubles what the
 * start of a thread costs. So it has its own from then until the thread's first message.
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
