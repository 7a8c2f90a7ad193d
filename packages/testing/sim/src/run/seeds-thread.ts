/**
 * Runs many seeds on a worker thread. Node's test runner tracks every promise that is created on
 * the test thread. The simulator creates millions of promises, so it would take a third longer on
 * the test thread.
 */

import { on, once } from "node:events";
import { fileURLToPath } from "node:url";
import { isMainThread, parentPort, Worker } from "node:worker_threads";
import { makePlan } from "./plan.ts";
import { runSeed } from "./run-seed.ts";
import { makeSearchPlan } from "./search-plan.ts";

export interface SeedsOptions {
  readonly seeds: readonly number[];
  readonly durationMs: number;
  /** Seeds that are multiples of this number run twice and must produce the same trace. */
  readonly twiceEvery: number;
  /** Runs the plans of `makePlan`, as pinned seeds require, instead of those of `makeSearchPlan`. */
  readonly isBasic?: boolean;
}

export interface SeedsResult {
  readonly failures: readonly string[];
  readonly simulatedMs: number;
  /** The number of requests that received a response. */
  readonly operations: number;
}

const ownPath = fileURLToPath(import.meta.url);

/** The thread of the previous call. It is reused, because a new one has to compile the member again. */
let idleThread: Worker | null = null;

/** Runs the seeds on a worker thread. Rejects if the thread throws. */
export async function runSeeds(options: SeedsOptions): Promise<SeedsResult> {
  const thread = idleThread ?? new Worker(ownPath);
  idleThread = null;
  thread.ref();
  thread.postMessage(options);
  const [result] = (await once(thread, "message")) as [SeedsResult];
  thread.unref();
  idleThread = thread;
  return result;
}

async function run({
  seeds,
  durationMs,
  twiceEvery,
  isBasic = false,
}: SeedsOptions): Promise<SeedsResult> {
  const failures: string[] = [];
  let simulatedMs = 0;
  let operations = 0;
  for (const seed of seeds) {
    const plan = (isBasic ? makePlan : makeSearchPlan)(seed, durationMs);
    const { violations, traceHash, simulatedMs: ms, figures } = await runSeed(plan);
    simulatedMs += ms;
    operations += figures["done"]!;
    if (violations.length > 0) {
      const again = `node packages/testing/sim/src/main.ts --seed ${seed} --duration ${durationMs}${isBasic ? " --basic" : ""} --trace`;
      failures.push(`seed ${seed}: ${violations[0]!.slice(0, 500)}\n  ${again}`);
    }
    if (seed % twiceEvery === 0) {
      const second = await runSeed(plan);
      if (second.traceHash !== traceHash) failures.push(`seed ${seed} ran differently again`);
    }
  }
  return { failures, simulatedMs, operations };
}

if (!isMainThread) {
  for await (const [options] of on(parentPort!, "message")) {
    parentPort!.postMessage(await run(options as SeedsOptions));
  }
}
