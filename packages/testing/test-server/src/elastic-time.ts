/**
 * A system clock that can be advanced. Timers that become due fire in order, as if the time had
 * passed.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import { systemClock, unreferencedTimers } from "@kvorum/http2";

interface Waiting {
  readonly dueMs: number;
  readonly callback: () => void;
  timer: TimerHandle;
}

export class ElasticTime implements Clock, Timers {
  #pushedMs = 0;
  readonly #waiting = new Set<Waiting>();

  monotonicMs(): number {
    return systemClock.monotonicMs() + this.#pushedMs;
  }

  wallMs(): number {
    return systemClock.wallMs() + this.#pushedMs;
  }

  after(delayMs: number, callback: () => void): TimerHandle {
    const waiting: Waiting = { dueMs: this.monotonicMs() + delayMs, callback, timer: idle };
    this.#waiting.add(waiting);
    this.#arm(waiting);
    return {
      cancel: () => {
        waiting.timer.cancel();
        this.#waiting.delete(waiting);
      },
    };
  }

  soon(callback: () => void): TimerHandle {
    return unreferencedTimers.soon(callback);
  }

  /**
   * Advances the clock in steps of `stepMs`, so that members keep sending heartbeats. Yields to the
   * event loop between steps.
   */
  async push(durationMs: number, stepMs: number): Promise<void> {
    for (let left = durationMs; left > 0; left -= stepMs) {
      this.#pushedMs += Math.min(stepMs, left);
      const due = [...this.#waiting].filter(({ dueMs }) => dueMs <= this.monotonicMs());
      for (const waiting of due.sort((a, b) => a.dueMs - b.dueMs)) this.#run(waiting);
      await new Promise<void>((resolve) => void unreferencedTimers.soon(resolve));
    }
    for (const waiting of this.#waiting) {
      waiting.timer.cancel();
      this.#arm(waiting);
    }
  }

  #arm(waiting: Waiting): void {
    const delayMs = Math.max(0, waiting.dueMs - this.monotonicMs());
    waiting.timer = unreferencedTimers.after(delayMs, () => this.#run(waiting));
  }

  #run(waiting: Waiting): void {
    // An earlier timer's callback may have canceled this one.
    if (!this.#waiting.delete(waiting)) return;
    waiting.timer.cancel();
    waiting.callback();
  }
}

const idle: TimerHandle = { cancel: () => {} };

/** One member's clock and timers. Timers do not fire while the member is paused. */
export class PausableTime implements Clock, Timers {
  readonly #time: ElasticTime;
  #held: (() => void)[] | null = null;

  constructor(time: ElasticTime) {
    this.#time = time;
  }

  monotonicMs(): number {
    return this.#time.monotonicMs();
  }

  wallMs(): number {
    return this.#time.wallMs();
  }

  after(delayMs: number, callback: () => void): TimerHandle {
    return this.#guarded((run) => this.#time.after(delayMs, run), callback);
  }

  soon(callback: () => void): TimerHandle {
    return this.#guarded((run) => this.#time.soon(run), callback);
  }

  pause(): void {
    this.#held ??= [];
  }

  /**
   * Fires the timers that became due during the pause, as happens when a stopped process resumes.
   */
  resume(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const run of held) run();
  }

  #guarded(start: (run: () => void) => TimerHandle, callback: () => void): TimerHandle {
    let isCanceled = false;
    const run = (): void => {
      if (isCanceled) return;
      if (this.#held === null) callback();
      else this.#held.push(run);
    };
    const timer = start(run);
    return {
      cancel: () => {
        isCanceled = true;
        timer.cancel();
      },
    };
  }
}
