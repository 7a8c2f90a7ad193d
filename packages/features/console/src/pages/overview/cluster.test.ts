import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Cluster,
  explainRejectedRemoval,
  failureTolerance,
  healthOf,
  type Member,
} from "./cluster.ts";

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

test("a rejected removal names the voters that the remaining quorum lacks", () => {
  const explain = (...changes: object[]) => {
    const members = changes.map((change, i) => ({
      id: `${i}`,
      name: `m${i}`,
      reachable: true,
      ...change,
    }));
    return explainRejectedRemoval(members as Member[], "0");
  };
  const down = { reachable: false };
  assert.match(explain({}, {}, down), /quorum of 2, but m2 is unreachable\./);
  assert.match(
    explain({}, { ...down, name: "" }, { status: { isDiskStalled: true } }),
    /but 1 has not started and m2 has a stalled disk\./,
  );
  assert.match(explain({}, {}, {}, { ...down, isLearner: true }), /connected for 5 seconds/);
  assert.equal(explain({}, { isLearner: true }), "It is the only voter.");
});
