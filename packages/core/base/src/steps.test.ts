import assert from "node:assert/strict";
import { test } from "node:test";
import { runInSlices } from "./steps.ts";

const timers = {
  soon(callback: () => void) {
    queueMicrotask(callback);
    return { cancel() {} };
  },
};

/** Ten steps of 8 ms each. */
function work() {
  let nowMs = 0;
  function* steps() {
    for (let step = 1; step <= 10; step++) {
      nowMs += 8;
      yield step;
    }
    return "result";
  }
  return { steps: steps(), clock: { monotonicMs: () => nowMs } };
}

test("runInSlices yields when a slice has used its time, and returns the result", async () => {
  const { steps, clock } = work();
  const progress: number[] = [];
  const onProgress = (step: number) => progress.push(step);
  assert.equal(await runInSlices(steps, { timers, clock, onProgress }), "result");
  assert.deepEqual(progress, [3, 6, 9]);
});

test("runInSlices runs no further step after an abort", async () => {
  const { steps, clock } = work();
  const controller = new AbortController();
  const onProgress = () => controller.abort(new Error("stopped"));
  await assert.rejects(
    runInSlices(steps, { timers, signal: controller.signal, onProgress }),
    /stopped/,
  );
  assert.equal(clock.monotonicMs(), 8);
});
