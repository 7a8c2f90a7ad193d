import assert from "node:assert/strict";
import { test } from "node:test";
import { Failure } from "./failure.ts";

test("Failure tells its listener the first error, once, also one from before it listened", () => {
  for (const isTokenPending of [false, true]) {
    const failure = new Failure();
    const received: unknown[] = [];
    if (!isTokenPending) failure.listen((error) => received.push(error));
    failure.report("first");
    failure.report("second");
    if (isTokenPending) failure.listen((error) => received.push(error));
    assert.deepEqual(received, ["first"]);
    assert.equal(failure.hasHappened, true);
  }
});

test("Failure.guard() reports what is thrown, and runs nothing afterwards", () => {
  const failure = new Failure();
  const received: unknown[] = [];
  failure.listen((error) => received.push(error));
  let runs = 0;
  failure.guard(() => runs++);
  assert.equal(failure.hasHappened, false);
  const error = new Error("broken");
  failure.guard(() => {
    throw error;
  });
  failure.guard(() => runs++);
  assert.deepEqual([runs, received], [1, [error]]);
});
