import assert from "node:assert/strict";
import { test } from "node:test";
import { Failure } from "./failure.ts";

test("Failure tells its listener the first error, once, also one from before it listened", () => {
  for (const isEarly of [false, true]) {
    const failure = new Failure();
    const heard: unknown[] = [];
    if (!isEarly) failure.listen((error) => heard.push(error));
    failure.report("first");
    failure.report("second");
    if (isEarly) failure.listen((error) => heard.push(error));
    assert.deepEqual(heard, ["first"]);
    assert.equal(failure.hasHappened, true);
  }
});

test("Failure.guard() reports what is thrown, and runs nothing afterwards", () => {
  const failure = new Failure();
  const heard: unknown[] = [];
  failure.listen((error) => heard.push(error));
  let runs = 0;
  failure.guard(() => runs++);
  assert.equal(failure.hasHappened, false);
  const error = new Error("broken");
  failure.guard(() => {
    throw error;
  });
  failure.guard(() => runs++);
  assert.deepEqual([runs, heard], [1, [error]]);
});
