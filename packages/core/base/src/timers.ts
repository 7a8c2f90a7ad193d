/**
 * Timer helpers for two cases that plain timers get wrong: delays beyond the timer range, and
 * timeouts in a process that was suspended.
 */

import type { TimerHandle, Timers } from "./ports.ts";

/**
 * The maximum delay of native timers, about 24.8 days. A timer with a longer delay fires
 * immediately.
 */
const MAX_DELAY_MS = 2 ** 31 - 1;

/**
 * Wraps timers that are limited to the native range so that they support any delay, including
 * Infinity.
 */
export function unboundedTimers(timers: Timers): Timers {
  return {
    after(delayMs, callback) {
      if (delayMs <= MAX_DELAY_MS) return timers.after(delayMs, callback);
      let leftMs = delayMs;
      let current: TimerHandle;
      const wait = (): void => {
        const partMs = Math.min(leftMs, MAX_DELAY_MS);
        leftMs -= partMs;
        current = timers.after(partMs, leftMs > 0 ? wait : callback);
      };
      wait();
      return { cancel: () => current.cancel() };
    },
    soon: (callback) => timers.soon(callback),
  };
}

/**
 * Number of intervals that a timeout is split into. The event loop can poll for I/O in each one.
 */
const TURNS = 20;

/**
 * A timeout for I/O or a worker thread that excludes time during which the process was suspended.
 * If the process is stopped, or its host sleeps or is migrated, the timeout continues afterwards
 * with the time that was left. Even in a busy process, at least `TURNS` event-loop iterations run
 * before the timeout fires.
 */
export function setSuspendAwareTimeout(
  timers: Timers,
  delayMs: number,
  callback: () => void,
): TimerHandle {
  let turnsLeft = TURNS;
  let current: TimerHandle;
  const wait = (): void => {
    // Handle I/O that arrived during the last interval before timing out.
    if (turnsLeft-- > 0) current = timers.after(delayMs / TURNS, wait);
    else current = timers.soon(callback);
  };
  wait();
  return { cancel: () => current.cancel() };
}
