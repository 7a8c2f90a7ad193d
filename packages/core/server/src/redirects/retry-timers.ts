/** The timers of the retries that a member makes for itself. None of them outlives the member. */

import type { TimerHandle, Timers } from "@kvorum/base";

export class RetryTimers implements Pick<Timers, "after"> {
  readonly #timers: Timers;
  readonly #pending = new Set<() => void>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  after(delayMs: number, callback: () => void): TimerHandle {
    const cancel = (): void => {
      this.#pending.delete(fire);
      timer.cancel();
    };
    const fire = (): void => {
      cancel();
      callback();
    };
    const timer = this.#timers.after(delayMs, fire);
    this.#pending.add(fire);
    return { cancel };
  }

  /** Call when the member has stopped, so that each retry fails now instead of after its delay. */
  fireAll(): void {
    for (const fire of [...this.#pending]) fire();
  }
}
