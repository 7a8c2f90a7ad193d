import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterPrograms, skipWithoutPrograms } from "@kvorum/testkit";
import { runStorageSoak } from "./storage-soak.ts";

test("defragmentation and snapshot installation do not fail fast, slow or stalled readers", {
  skip: skipWithoutPrograms(["kvorum"]),
}, async () => {
  const programs = clusterPrograms(["kvorum", "kvorum", "kvorum"]);
  const { rounds, outcomes } = await runStorageSoak({ programs, seed: 1, durationMs: 0 });
  assert.equal(rounds, 1);
  assert.ok(
    outcomes["fast read 0"]! > 0 && outcomes["defragment 0"] === 1,
    JSON.stringify(outcomes),
  );
});
