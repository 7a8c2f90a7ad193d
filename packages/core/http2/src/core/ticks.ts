/** Coarse stream time in units of 1/8 second, so that values remain small integers for years. */

const TICK_MS = 125;

export function tickAt(nowMs: number): number {
  return Math.floor(nowMs / TICK_MS);
}

/** Converts a duration to ticks, rounding up. */
export function ticksOf(ms: number): number {
  return Math.ceil(ms / TICK_MS);
}
