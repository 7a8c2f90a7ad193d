import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "./until.ts";

test("until() awaits an asynchronous condition and stops polling when it holds", async () => {
  let polls = 0;
  await until(async () => ++polls === 3);
  assert.equal(polls, 3);
});

test("until() names the condition that timed out", async () => {
  const never = () => false;
  await assert.rejects(until(never, { limitMs: 0, what: "a leader" }), /a leader: not in 0 ms/);
  await assert.rejects(until(never, { limitMs: 0 }), /\(\) => false: not in 0 ms/);
});
