import assert from "node:assert/strict";
import { test } from "node:test";
import { EpochClock } from "./epoch-clock.ts";

test("EpochClock records the extreme clock offsets of the peers only if they exceed 4 s", () => {
  const recorded = (...clockOffsetsMs: number[]) => {
    const host = { clock: { wallMs: () => 1, monotonicMs: () => 1 }, replica: { clockOffsetsMs } };
    return new EpochClock(host as never).read().peerOffsetsMs;
  };
  assert.equal(recorded(0, 4000, -4000), undefined);
  assert.deepEqual(recorded(0, 5000, 9000.2), [9000]);
  assert.deepEqual(recorded(-6000, 0, 5000), [-6000, 5000]);
});
