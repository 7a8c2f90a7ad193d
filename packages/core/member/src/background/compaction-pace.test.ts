import assert from "node:assert/strict";
import { test } from "node:test";
import { FIRST_PACE, MIN_STEP_DELETIONS, nextPace, type Pace } from "./compaction-pace.ts";

const MAX = 4000;

function after(
  commits: number,
  disk: { fixedMs: number; deletionMs: number },
  pace = FIRST_PACE,
): Pace {
  for (let i = 0; i < commits; i++) {
    const { deletions } = pace;
    pace = nextPace(
      pace,
      { deletions, durationMs: disk.fixedMs + deletions * disk.deletionMs },
      MAX,
    );
  }
  return pace;
}

test("a fast disk reaches the largest step after four commits", () => {
  assert.equal(after(4, { fixedMs: 1, deletionMs: 0.002 }).deletions, MAX);
});

test("on a slow disk, a step adds about 35 ms to a commit", () => {
  for (const deletionMs of [0.02, 0.1]) {
    const addedMs = after(20, { fixedMs: 20, deletionMs }).deletions * deletionMs;
    assert.ok(addedMs > 30 && addedMs < 40, `${addedMs} ms`);
  }
});

test("a disk that becomes slow for other reasons does not keep the steps small", () => {
  const slow = { fixedMs: 400, deletionMs: 0.002 };
  const fast = after(10, { fixedMs: 1, deletionMs: 0.002 });
  assert.equal(after(8, slow, fast).deletions, MIN_STEP_DELETIONS);
  assert.equal(after(12, slow, fast).deletions, MAX);
});

test("a commit with few deletions does not enlarge the step", () => {
  const pace = { deletions: 200, baseMs: 20 };
  assert.equal(nextPace(pace, { deletions: 3, durationMs: 20 }, MAX).deletions, 200);
});
