/**
 * The system clock and timers, which are the default if the caller does not inject its own. The
 * functions are captured at load time, so that connections keep working when a test runner replaces
 * the globals with fake timers.
 */

import * as timers from "node:timers";
import type { Clock, Timers } from "../ports.ts";
import { unboundedTimers } from "../timers.ts";

const { clearImmediate, clearTimeout, setImmediate, setTimeout } = timers;
const { hrtime } = process;

export const systemClock: Clock = {
  // Use `hrtime`, which is as precise as `performance.now`. Loading `performance` takes several
  // milliseconds and would slow down short commands.
  monotonicMs() {
    // Avoid destructuring, because it uses an iterator in unoptimised code.
    const time = hrtime();
    return time[0] * 1000 + time[1] / 1e6;
  },
  wallMs: () => Date.now(),
};

/** Timers that keep the process alive while pending. They support any delay. */
export const referencedTimers: Timers = unboundedTimers({
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  soon(callback) {
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  },
});

/**
 * Unreferenced timers, which do not keep the process alive (open sockets do). They support any
 * delay.
 */
export const unreferencedTimers: Timers = unboundedTimers({
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    timer.unref();
    // Node.js has one list of timers for each duration. If the timer is unreferenced when it is
    // cleared, its empty list stays in memory until the timer would have fired.
    return { cancel: () => clearTimeout(timer.ref()) };
  },
  soon: (callback) => referencedTimers.soon(callback),
});
