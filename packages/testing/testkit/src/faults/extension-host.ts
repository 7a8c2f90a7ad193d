/** Runs an extension in a simulated process, with the lifecycle that a member provides. */

import { FeatureAssertionError } from "@kvorum/base";
import type { ExtensionHost } from "@kvorum/server/extension";
import { MetricsRegistry } from "@kvorum/telemetry";
import type { SimulatedProcess } from "./process.ts";

/** The member's default time limit for each cleanup. */
const STOP_TIMEOUT_MS = 3000;

export interface SimulatedExtension<Host> {
  readonly host: Host;
  /** Starts the extension's tasks. Call it after the extension's `start`. */
  serve(): void;
  /** Shuts down gracefully, and then kills the process. Stays pending if it is killed earlier. */
  stop(): Promise<void>;
}

/**
 * The host has time, metrics, a log that goes to the trace, tasks and cleanups. A task that rejects
 * or a failed assertion fails the run.
 * @param member - the other properties that the extension uses, such as `flags` and `replica`.
 */
export function simulateExtension<Host = ExtensionHost>(
  process: SimulatedProcess,
  member: { readonly [Name in keyof Host]?: unknown },
): SimulatedExtension<Host> {
  const { world, name, clock, timers } = process;
  const stopping = new AbortController();
  const tasks: (() => Promise<void>)[] = [];
  const cleanups: { cleanup: () => unknown; timeoutMs: number }[] = [];
  const log = (message: string, fields = {}) =>
    world.note(`${name}: ${message} ${JSON.stringify(fields)}`);
  const reportFailure = (source: string, error: unknown) =>
    error instanceof FeatureAssertionError ? world.fail(error) : log(`${source} failed: ${error}`);
  const host = {
    clock,
    timers,
    stopping: stopping.signal,
    shuttingDown: stopping.signal,
    failure: null,
    metrics: new MetricsRegistry(),
    log: { debug() {}, info: log, warn: log, error: log },
    reportFailure,
    run: (_name: string, task: () => Promise<void>) => void tasks.push(task),
    onStop: (cleanup: () => unknown, timeoutMs = STOP_TIMEOUT_MS) =>
      void cleanups.unshift({ cleanup, timeoutMs }),
    ...member,
  };
  return {
    host: host as Host,
    serve() {
      for (const task of tasks) task().catch((error: unknown) => world.fail(error));
    },
    async stop() {
      log("stopping");
      stopping.abort();
      for (const { cleanup, timeoutMs } of cleanups) {
        const done = Promise.resolve()
          .then(cleanup)
          .catch((error: unknown) => reportFailure("cleanup", error));
        await Promise.race([done, process.sleep(timeoutMs)]);
        await process.sleep(0);
      }
      process.kill();
    },
  };
}
