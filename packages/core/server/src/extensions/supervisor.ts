/**
 * Runs the code of one extension so that its failures cannot stop the member or delay shutdown:
 * exceptions are logged and counted, and background tasks are restarted with backoff. A failed
 * `assertFeature` stops the extension, because its state can no longer be trusted.
 */

import { setMaxListeners } from "node:events";
import {
  backoff,
  type Clock,
  CorruptionError,
  FeatureAssertionError,
  Scheduler,
  type TimerHandle,
  type Timers,
} from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import type { Counter, Gauge, Logger } from "@kvorum/telemetry";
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
  readonly stopped: Pick<Gauge, "set">;
  /** Stops the member, because the extension has read a corrupt part of the store. */
  readonly onCorruption?: (error: CorruptionError) => void;
  /** Tasks start when this resolves. */
  readonly ready: Promise<void>;
  readonly shuttingDown: AbortSignal;
}

export class Supervisor {
  /** Timers that catch and report exceptions from their callbacks. */
  readonly timers: Timers;
  /** Aborted at shutdown, or with the FeatureAssertionError as the reason. */
  readonly stopping: AbortSignal;
  failure: string | null = null;
  readonly #stop = new AbortController();
  readonly #options: SupervisorOptions;
  readonly #tasks = new Set<Promise<void>>();
  readonly #cleanups: { cleanup: () => void | Promise<void>; timeoutMs: number }[] = [];
  #lastLoggedMs = Number.NEGATIVE_INFINITY;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.stopping = this.#stop.signal;
    // Each open stream of an extension may listen to the signal.
    setMaxListeners(0, this.stopping);
    if (options.shuttingDown.aborted) this.#stop.abort();
    options.shuttingDown.addEventListener("abort", () => this.#stop.abort());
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
    const { clock, failures, log, stopped } = this.#options;
    failures.add(1);
    if (error instanceof CorruptionError) queueMicrotask(() => this.#options.onCorruption?.(error));
    if (error instanceof FeatureAssertionError && this.failure === null) {
      this.failure = `the feature stopped on this member after a failed assertion: ${error.message}`;
      stopped.set(1);
      log.error("extension stopped after a failed assertion", { source, error });
      // The listeners must not run inside the caller, which may be applying an entry.
      queueMicrotask(() => this.#stop.abort(error));
      return;
    }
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
    const { clock } = this.#options;
    const { stopping } = this;
    for (let retries = 0; !stopping.aborted; retries++) {
      const startedMs = clock.monotonicMs();
      try {
        await task();
        return;
      } catch (error) {
        if (stopping.aborted) return;
        this.report(name, error);
      }
      if (clock.monotonicMs() - startedMs >= TASK_RETRY_MAX_MS) retries = 0;
      await pause(
        backoff(retries, TASK_RETRY_INITIAL_MS, TASK_RETRY_MAX_MS),
        this.stopping,
        this.#options.timers,
      );
    }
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
