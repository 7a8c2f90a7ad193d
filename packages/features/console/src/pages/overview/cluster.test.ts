import assert from "node:assert/strict";
import { test } from "node:test";
import { type Cluster, failureTolerance, healthOf } from "./cluster.ts";

test("a stalled voter is unhealthy, unlike a stalled learner or a member that reports no stalls", () => {
  for (const [stalls, title, tolerance] of [
    [[false, false, null, true], "Healthy", 1],
    [[true, false, false], "Degraded", 0],
    [[true, true, false], "No quorum", -1],
  ] as const) {
    const members = stalls.map((isDiskStalled, i) => ({
      reachable: true,
      isLearner: i > 2,
      status: { isDiskStalled },
    }));
    const cluster = { leader: "1", alarms: [], members } as unknown as Cluster;
    assert.deepEqual([healthOf(cluster)[0], failureTolerance(cluster.members)], [title, tolerance]);
  }
});
