/** Runs generators as background tasks of the scheduler. The generators must yield frequently. */

import type { Clock, Scheduler, Task } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";

/** While other jobs run, a low-priority job uses one of this many slices, so that it still finishes. */
const LOW_PRIORITY_INTERVAL = 16;

export interface SlicedJobsOptions {
  readonly scheduler: Scheduler;
  readonly clock: Clock;
  /** Receives the duration of each slice. */
  readonly held?: (durationMs: number) => void;
}

export class SlicedJobs {
  readonly #options: SlicedJobsOptions;
  /** For each job that is waiting for a slice, the function that fails it. */
  readonly #waiting = new Map<Task, (error: unknown) => void>();
  #isClosed = false;

  constructor(options: SlicedJobsOptions) {
    this.#options = options;
  }

  /**
   * Runs `generator` in time slices, and returns a function that cancels the job. The first slice
   * runs synchronously if the scheduler's time budget allows. Unless the job is canceled, exactly
   * one of `done` and `failed` is called.
   * @param options.isLowPriority - whether the job skips most of its slices while other jobs run.
   */
  run<Result>(
    generator: Generator<void, Result>,
    done: (result: Result) => void,
    failed: (error: unknown) => void,
    { isLowPriority = false } = {},
  ): () => void {
    if (this.#isClosed) {
      failed(new RequestError("Stopped"));
      return () => {};
    }
    const { clock, held, scheduler } = this.#options;
    const cancel = (): void => {
      if (!this.#waiting.delete(task)) return;
      scheduler.cancel(task);
      generator.return(undefined as Result);
    };
    const abort = (error: unknown): void => {
      cancel();
      failed(error);
    };
    let offeredCount = 0;
    const task: Task = (deadlineMs) => {
      const mayYield = isLowPriority && this.#waiting.size > 1;
      if (mayYield && ++offeredCount % LOW_PRIORITY_INTERVAL !== 0) return true;
      const startMs = clock.monotonicMs();
      this.#waiting.delete(task);
      try {
        let step = generator.next();
        while (step.done !== true && clock.monotonicMs() < deadlineMs) step = generator.next();
        if (step.done === true) done(step.value);
        else this.#waiting.set(task, abort);
      } catch (error) {
        failed(error);
      }
      held?.(clock.monotonicMs() - startMs);
      return this.#waiting.has(task);
    };
    this.#waiting.set(task, abort);
    scheduler.run("background", task);
    return cancel;
  }

  /** Fails every waiting job with `error`. Jobs that are started later run normally. */
  abortAll(error: RequestError): void {
    for (const [task, abort] of [...this.#waiting]) if (this.#waiting.has(task)) abort(error);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  close(): void {
    this.#isClosed = true;
    this.abortAll(new RequestError("Stopped"));
  }
}
