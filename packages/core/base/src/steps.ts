/** Runs time-sliced work: a generator that yields whenever it may be interrupted. */

import type { Clock, Timers } from "./ports.ts";

const SLICE_MS = 20;

/** Runs the work to completion without yielding. */
export function finishSteps<Result>(steps: Generator<unknown, Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

export interface SliceOptions<Progress> {
  readonly timers: Pick<Timers, "soon">;
  /** With a clock, a slice lasts about 20 ms. Without one, each step is a slice. */
  readonly clock?: Pick<Clock, "monotonicMs">;
  readonly signal?: { throwIfAborted(): void } | undefined;
  /** Called after each slice but the last, with the value that the work has yielded. */
  readonly onProgress?: (progress: Progress) => void;
}

/** Yields to the event loop between slices. Rejects with the work's error or the signal's reason. */
export async function runInSlices<Progress, Result>(
  steps: Iterator<Progress, Result>,
  { timers, clock, signal, onProgress }: SliceOptions<Progress>,
): Promise<Result> {
  for (;;) {
    const endMs = (clock?.monotonicMs() ?? 0) + SLICE_MS;
    let step = steps.next();
    while (step.done !== true && clock !== undefined && clock.monotonicMs() < endMs)
      step = steps.next();
    if (step.done === true) return step.value;
    onProgress?.(step.value);
    await new Promise<void>((resolve) => timers.soon(resolve));
    signal?.throwIfAborted();
  }
}

/**
 * Runs the first slice of time-sliced work. Returns the result if the work has finished. Otherwise,
 * abandons the work and returns null.
 */
export function tryFirstStep<Result>(steps: Generator<void, Result>): Result | null {
  const step = steps.next();
  return step.done === true ? step.value : null;
}
