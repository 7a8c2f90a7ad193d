import assert from "node:assert/strict";
import { test } from "node:test";
import { addSample, type Stats, WINDOW_SECONDS } from "./samples.ts";

function stats(timeMs: number, seconds: number, counts: readonly number[]): Stats {
  const idle = { seconds: 0, bounds: [1, 2], counts: [0, 0, 0] };
  const gauges = { keys: 0, watchers: 0, dbSize: 0, dbSizeInUse: 0 };
  return { ...gauges, timeMs, reads: { ...idle, seconds, counts }, writes: idle, diskSyncs: idle };
}

test("a sample describes only the requests since the previous reading", () => {
  const readings = { before: stats(1000, 10, [7, 0, 3]), after: stats(3000, 60, [105, 2, 3]) };
  const { reads, writes } = addSample([], readings, 0)[0]!.values!;
  assert.deepEqual(reads, { perSecond: 50, mean: 500, p99: 1500 });
  assert.deepEqual(writes, { perSecond: 0, mean: null, p99: null });
});

test("a restart or a long pause leaves a gap, and old samples are dropped", () => {
  const before = stats(5000, 1, [9, 0, 0]);
  for (const after of [stats(6000, 0, [1, 0, 0]), stats(99_000, 1, [9, 0, 0]), before]) {
    const time = WINDOW_SECONDS + 1;
    assert.deepEqual(addSample([{ time: 0, values: null }], { before, after }, time), [
      { time, values: null },
    ]);
  }
});
