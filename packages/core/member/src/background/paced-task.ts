/** A recurring task of the scheduler, which can sleep between its steps. */

import type { Priority, Scheduler, Task, TimerHandle, Timers } from "@kvorum/base";

export interface PacedTaskOptions {
  readonly scheduler: Scheduler;
  readonly timers: Timers;
  readonly guarded: (action: () => void) => void;
}

type Step = (deadlineMs: number) => void;

export class PacedTask {
  readonly #options: PacedTaskOptions;
  readonly #priority: Priority;
  #next: Step | null = null;
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(priority: Priority, options: PacedTaskOptions) {
    this.#priority = priority;
    this.#options = options;
  }

  get isPending(): boolean {
    return this.#next !== null;
  }

  /** Queues `step`, after `delayMs` if that is given. It replaces a pending step. */
  schedule(step: Step, delayMs?: number): void {
    if (this.#isStopped) return;
    const { scheduler, timers } = this.#options;
    const post = (): void => scheduler.post(this.#priority, this.#run);
    this.#next = step;
    this.#timer?.cancel();
    this.#timer = delayMs === undefined ? null : timers.after(delayMs, post);
    if (delayMs === undefined) post();
    else scheduler.cancel(this.#run);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#options.scheduler.cancel(this.#run);
  }

  readonly #run: Task = (deadlineMs) => {
    const step = this.#next!;
    this.#next = null;
    this.#options.guarded(() => step(deadlineMs));
    return false;
  };
}
