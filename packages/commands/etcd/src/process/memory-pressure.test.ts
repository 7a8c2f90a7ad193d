import assert from "node:assert/strict";
import { test } from "node:test";
import { memoryPressureCheck } from "./memory-pressure.ts";

const MIB = 1 << 20;

test("near the limit, pages are released before garbage is collected, and only after growth", () => {
  const state = { used: 0, free: 0, heap: 30 };
  const steps: string[] = [];
  const check = memoryPressureCheck(256 * MIB, {
    anonymousBytes: () => (state.used + state.free) * MIB,
    heapBytes: () => state.heap * MIB,
    trim: () => {
      state.free = 0;
      steps.push("trim");
    },
    collect: () => steps.push("collect"),
  });
  const after = (change: Partial<typeof state>): string => {
    Object.assign(state, change);
    check();
    return steps.splice(0).join();
  };
  assert.equal(after({ used: 60, free: 60 }), "");
  assert.equal(after({ free: 140 }), "trim");
  assert.equal(after({ used: 200 }), "trim,collect,trim");
  assert.equal(after({ used: 209 }), "");
  assert.equal(after({ used: 100 }), "");
  assert.equal(after({ used: 200, heap: 195 }), "trim");

  // The allowed growth shrinks with the free memory, from 16 MiB to 4 MiB.
  for (const [used, growth] of [
    [130, 16],
    [208, 8],
    [244, 4],
  ] as const) {
    after({ used: 0 });
    after({ used });
    assert.equal(after({ used: used + growth - 1 }), "");
    assert.equal(after({ used: used + growth }), "trim");
  }
});
