import assert from "node:assert/strict";
import { test } from "node:test";
import { Failure } from "./failure.ts";

test("Failure reports only the first error, even if it preceded listen()", () => {
  for (const isTokenPending of [false, true]) {
    const failure = new Failure();
    const received: unknown[] = [];
    if (!isTokenPending) failure.listen((error) => received.push(error));
    failure.report("first");
    failure.report("second");
    if (isTokenPending) failure.listen((error) => received.push(error));
    assert.deepEqual(received, ["first"]);
    assert.equal(failure.hasOccurred, true);
  }
});

test("Failure.guard() reports a thrown error and runs nothing afterwards", () => {
  const failure = new Failure();
  const received: unknown[] = [];
  failure.listen((error) => received.push(error));
  let runs = 0;
  failure.guard(() => runs++);
  assert.equal(failure.hasOccurred, false);
  const error = new Error("broken");
  failure.guard(() => {
    throw error;
  });
  failure.guard(() => runs++);
  assert.deepEqual([runs, received], [1, [error]]);
});
