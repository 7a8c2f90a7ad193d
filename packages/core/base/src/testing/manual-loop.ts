import type { Clock, TimerHandle, Timers } from "../ports.ts";

/** A fake event loop. The test runs each iteration and sets the clock manually. */
export class ManualLoop implements Clock, Timers {
  readonly clock: Clock = this;
  readonly timers: Timers = this;
  nowMs = 0;
  readonly #pending = new Set<{ readonly callback: () => void }>();

  monotonicMs(): number {
    return this.nowMs;
  }

  wallMs(): number {
    return this.nowMs;
  }

  after(): TimerHandle {
    throw new Error("ManualLoop has no delayed timers");
  }

  soon(callback: () => void): TimerHandle {
    const entry = { callback };
    this.#pending.add(entry);
    return { cancel: () => void this.#pending.delete(entry) };
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  /** Runs the callbacks that are pending now, and returns the time that they took. */
  iterate(): number {
    const startMs = this.nowMs;
    for (const entry of [...this.#pending]) {
      if (this.#pending.delete(entry)) entry.callback();
    }
    return this.nowMs - startMs;
  }

  /** Iterates until nothing is pending, and returns the duration of each iteration. */
  drain(): number[] {
    const durations: number[] = [];
    while (!this.isIdle) durations.push(this.iterate());
    return durations;
  }
}
