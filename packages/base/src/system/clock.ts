/**
 * The real clock and timers, for owners that bring none. They are taken when the program begins: test runners
 * put others in the place of the global ones, which stand still, but connections have to go on.
 */

import * as timers from "node:timers";
import type { Clock, Timers } from "../ports.ts";
import { unboundedTimers } from "../timers.ts";

const { clearImmediate, clearTimeout, setImmediate, setTimeout } = timers;
const { hrtime } = process;

export const systemClock: Clock = {
  // As precise as `performance.now`, which costs a short command several milliseconds to load.
  monotonicMs() {
    // By index: code that is not optimised yet would take the pair apart with an iterator.
    const time = hrtime();
    return time[0] * 1000 + time[1] / 1e6;
  },
  wallMs: () => Date.now(),
};

/** Timers that keep the process alive while they wait, for any delay. */
export const wakefulTimers: Timers = unboundedTimers({
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  soon(callback) {
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  },
});

/** Timers that do not keep the process alive by themselves: open sockets do. For any delay. */
export const systemTimers: Timers = unboundedTimers({
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    timer.unref();
    return { cancel: () => clearTimeout(timer) };
  },
  soon: (callback) => wakefulTimers.soon(callback),
});
