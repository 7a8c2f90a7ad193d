/** Runs time-sliced work to completion without yielding. */
export function finishSteps<Result>(steps: Generator<void, Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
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
