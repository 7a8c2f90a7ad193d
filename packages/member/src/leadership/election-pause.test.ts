import assert from "node:assert/strict";
import { test } from "node:test";
import { ElectionPause } from "./election-pause.ts";

test("the election timer pauses while a vote is persisted, then for the same time again", () => {
  const pause = new ElectionPause(3);
  const ask = (isVoting: boolean, hasLeader = false): boolean =>
    pause.takesTick({ isVoting, hasLeader });
  assert.equal(ask(false), false);
  assert.deepEqual([ask(true), ask(true)], [true, true]);
  assert.deepEqual([ask(false), ask(false), ask(false)], [true, true, false]);

  for (let i = 0; i < 10; i++) assert.equal(ask(true), true);
  const rest = [ask(false), ask(false), ask(false), ask(false)];
  assert.deepEqual(rest, [true, true, true, false], "the extra pause after a disk stall is capped");

  assert.equal(ask(true), true);
  assert.equal(ask(false, true), false, "the pause ends once there is a leader");
  assert.equal(ask(false), false);
});
