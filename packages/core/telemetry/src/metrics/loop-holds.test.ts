import assert from "node:assert/strict";
import { test } from "node:test";
import { Gauge, Histogram, Labelled } from "./instruments.ts";
import { LoopHolds } from "./loop-holds.ts";

test("note() records event-loop stalls of 10 ms or more by cause, and tracks the longest", () => {
  const durations = new Labelled(["cause"], () => new Histogram([0.1]));
  const longest = new Labelled(["cause"], () => new Gauge());
  const holds = new LoopHolds(durations, longest);
  for (const durationMs of [9.9, 30, 10]) holds.note("apply", durationMs);
  holds.note("range", 250);
  assert.equal(durations.child("apply").sum, 0.04);
  assert.equal(longest.child("apply").value, 0.03);
  assert.equal(longest.child("range").value, 0.25);
  assert.equal(holds.notedMs, 290);
});

test("every cause reports a longest stall of 0 before the first stall", () => {
  const longest = new Labelled(["cause"], () => new Gauge());
  new LoopHolds(new Labelled(["cause"], () => new Histogram([0.1])), longest);
  assert.equal(longest.children().length, 7);
  assert.equal(longest.child("other").value, 0);
});
