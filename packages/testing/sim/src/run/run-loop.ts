/** Advances the simulated time of a run, until the first violation. */

import type { Scheduler } from "../environment/scheduler.ts";
import type { Trace } from "../environment/trace.ts";

export class RunLoop {
  readonly #scheduler: Scheduler;
  readonly #trace: Trace;
  readonly violations: string[] = [];
  /** Once set, time no longer advances. */
  isFinished = false;
  /** Called after each simulated event. */
  afterEach: () => void = () => {};

  constructor(scheduler: Scheduler, trace: Trace) {
    this.#scheduler = scheduler;
    this.#trace = trace;
  }

  get nowMs(): number {
    return this.#scheduler.nowMs;
  }

  /** Runs events until `untilMs`. `isDone` is tested after each event. */
  simulate(untilMs: number, isDone: () => boolean = () => false): Promise<void> {
    return this.#scheduler.run(untilMs, {
      shouldStop: () => this.isFinished || isDone(),
      afterEach: this.afterEach,
    });
  }

  /** Like `simulate`, but tests the condition only every 25 ms. */
  async until(untilMs: number, isDone: () => boolean): Promise<void> {
    while (this.nowMs < untilMs && !this.isFinished && !isDone()) {
      await this.simulate(Math.min(untilMs, this.nowMs + 25));
    }
  }

  violate(text: string): void {
    this.violations.push(text);
    this.isFinished = true;
  }

  note(line: string): void {
    this.#trace.note(this.nowMs, line);
  }
}
