import assert from "node:assert/strict";
import { test } from "node:test";
import { FaultWorld, runSeeds } from "@kvorum/testkit/faults";
import { simulateBackups } from "./testing/simulation/scenario.ts";

test("backups stay restorable under simulated faults", () => runSeeds(3, simulateBackups));

test("a seed of the backup simulation always produces the same trace", async () => {
  const [first, second] = [new FaultWorld(6), new FaultWorld(6)];
  await simulateBackups(first);
  await simulateBackups(second);
  assert.deepEqual(first.trace, second.trace);
});

for (const [seed, fault] of [
  [800808, "the newest chain's manifest is unreadable, and its archive clock is behind"],
  [801083, "the manifest of an earlier chain at the target revision is unreadable"],
  [801122, "an unreadable chain is named after a later time than it contains"],
  [801164, "a lost segment's replacement lacks its marks, and overlaps the next segment"],
] as const) {
  test(`a restore selects no wrong index if ${fault}`, () => simulateBackups(new FaultWorld(seed)));
}

test("retention keeps a recent chain whose last segment is corrupt", () =>
  simulateBackups(new FaultWorld(803277)));
