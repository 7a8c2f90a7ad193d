/** Records the duration of work that spans several event-loop iterations. */

import type { Clock } from "@kvorum/base";
import type { Histogram } from "./instruments.ts";

/** Returns a function that records the seconds since this call. Only its first call has an effect. */
export function startTimer(histogram: Histogram, clock: Clock): () => void {
  const startMs = clock.monotonicMs();
  let isRunning = true;
  return () => {
    if (isRunning) histogram.observe((clock.monotonicMs() - startMs) / 1000);
    isRunning = false;
  };
}

/** Wraps a time-sliced job, and records its duration if it succeeds. */
export function* timedJob<Result>(
  job: Generator<void, Result>,
  histogram: Histogram,
  clock: Clock,
): Generator<void, Result> {
  const stop = startTimer(histogram, clock);
  const result = yield* job;
  stop();
  return result;
}
