import { setImmediate, setTimeout } from "node:timers/promises";
import { HANG_LIMIT_MS } from "./time-limits.ts";

export interface UntilOptions {
  /** Names the condition in the error. Defaults to its source code. */
  readonly what?: string;
  /** Defaults to HANG_LIMIT_MS. */
  readonly limitMs?: number;
  /** Defaults to a tenth of the time waited so far, and at most 30 ms. */
  readonly intervalMs?: number;
}

/** Polls in real time until `condition` holds. Rejects on timeout, or if `condition` throws. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  { what = String(condition), limitMs = HANG_LIMIT_MS, intervalMs }: UntilOptions = {},
): Promise<void> {
  const startMs = performance.now();
  while (!(await condition())) {
    const waitedMs = performance.now() - startMs;
    if (waitedMs > limitMs) throw new Error(`${what}: not in ${limitMs} ms`);
    const delayMs = intervalMs ?? Math.min(waitedMs / 10, 30);
    await (delayMs < 1 ? setImmediate() : setTimeout(delayMs));
  }
}
