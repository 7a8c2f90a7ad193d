/**
 * Runs the code of one extension so that its failures cannot stop the member or delay shutdown:
 * exceptions are logged and counted, and background tasks are restarted with backoff.
 */

import { type Clock, Scheduler, type TimerHandle, type Timers } from "@kvorum/base";
import type { Counter, Logger } from "@kvorum/telemetry";
import {
  FAILURE_LOG_INTERVAL_MS,
  STOP_TIMEOUT_MS,
  TASK_RETRY_INITIAL_MS,
  TASK_RETRY_MAX_MS,
} from "./limits.ts";

export interface SupervisorOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
  readonly failures: Pick<Counter, "add">;
  /** Tasks start when this resolves. */
  readonly ready: Promise<void>;
  readonly stopping: AbortSignal;
}

export class Supervisor {
  /** Timers that catch and report exceptions from their callbacks. */
  readonly timers: Timers;
  readonly #options: SupervisorOptions;
  readonly #tasks = new Set<Promise<void>>();
  readonly #cleanups: { cleanup: () => void | Promise<void>; timeoutMs: number }[] = [];
  #lastLoggedMs = Number.NEGATIVE_INFINITY;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    const guard = (callback: () => void) => (): void => {
      try {
        callback();
      } catch (error) {
        this.report("timer", error);
      }
    };
    this.timers = {
      after: (delayMs, callback) => options.timers.after(delayMs, guard(callback)),
      soon: (callback) => options.timers.soon(guard(callback)),
    };
  }

  /** @param source - the part of the extension that failed, such as a task or a route. */
  report(source: string, error: unknown): void {
    const { clock, failures, log } = this.#options;
    failures.add(1);
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#lastLoggedMs < FAILURE_LOG_INTERVAL_MS) return;
    this.#lastLoggedMs = nowMs;
    log.error("extension failed", {
      source,
      error: error instanceof Error ? error : String(error),
    });
  }

  run(name: string, task: () => Promise<void>): void {
    void this.#options.ready.then(() => {
      const running = this.#retry(name, task).finally(() => this.#tasks.delete(running));
      this.#tasks.add(running);
    });
  }

  runSliced<Result>(job: Iterator<unknown, Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      Scheduler.of(this.#options).run("background", () => {
        try {
          const step = job.next();
          if (step.done !== true) return true;
          resolve(step.value);
        } catch (error) {
          reject(error);
        }
        return false;
      });
    });
  }

  onStop(cleanup: () => void | Promise<void>, timeoutMs = STOP_TIMEOUT_MS): void {
    this.#cleanups.push({ cleanup, timeoutMs });
  }

  /** Waits for the tasks, then runs the cleanups in reverse order. Call it after `stopping` is aborted. */
  async stop(): Promise<void> {
    await this.#withinTimeout("tasks", Promise.all(this.#tasks), STOP_TIMEOUT_MS);
    for (const { cleanup, timeoutMs } of this.#cleanups.splice(0).reverse()) {
      const done = Promise.resolve()
        .then(cleanup)
        .catch((error: unknown) => this.report("cleanup", error));
      await this.#withinTimeout("cleanup", done, timeoutMs);
    }
  }

  async #retry(name: string, task: () => Promise<void>): Promise<void> {
    const { clock, stopping } = this.#options;
    let delayMs = TASK_RETRY_INITIAL_MS;
    while (!stopping.aborted) {
      const startedMs = clock.monotonicMs();
      try {
        await task();
        return;
      } catch (error) {
        if (stopping.aborted) return;
        this.report(name, error);
      }
      if (clock.monotonicMs() - startedMs >= TASK_RETRY_MAX_MS) delayMs = TASK_RETRY_INITIAL_MS;
      await this.#sleep(delayMs);
      delayMs = Math.min(2 * delayMs, TASK_RETRY_MAX_MS);
    }
  }

  /** Sleeps for `delayMs`, or until shutdown starts. */
  #sleep(delayMs: number): Promise<void> {
    const { stopping, timers } = this.#options;
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        stopping.removeEventListener("abort", wake);
        resolve();
      };
      const timer = timers.after(delayMs, wake);
      stopping.addEventListener("abort", wake);
    });
  }

  async #withinTimeout(
    waitingFor: string,
    work: Promise<unknown>,
    timeoutMs: number,
  ): Promise<void> {
    const { log, timers } = this.#options;
    let timer: TimerHandle | undefined;
    const timeout = new Promise<void>((resolve) => {
      timer = timers.after(timeoutMs, () => {
        log.warn("extension did not stop in time", { "waiting-for": waitingFor });
        resolve();
      });
    });
    await Promise.race([work, timeout]);
    timer?.cancel();
  }
}
