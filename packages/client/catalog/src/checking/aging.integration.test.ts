import assert from "node:assert/strict";
import { test } from "node:test";
import { CheckerCluster } from "../testing/checker-cluster.ts";

const HOUR_MS = 3_600_000;

test("in 60 days of deployments and failures, the catalog's keys, tables and timers stop growing", async () => {
  const cluster = new CheckerCluster(1, 2);
  const { keys, targets, time, view } = cluster;
  const register = (id: string) =>
    cluster.register(id, { checks: [{ type: "tcp", intervalMs: 3 * HOUR_MS }] });
  for (const id of ["steady", "unstable"]) register(id);
  const days = [];
  for (let day = 0; day < 60; day++) {
    // Each day's instance replaces one that is never deregistered, and expires after three days.
    register(`i${day}`);
    targets.set(`i${day - 1}`, day % 2 === 0 ? "critical" : "hanging");
    for (const state of ["critical", "passing"] as const) {
      targets.set("unstable", state);
      await time.advanceSettled(12 * HOUR_MS);
    }
    days.push({
      keys: keys.size,
      bytes: [...keys.values()].reduce((sum, { entry }) => sum + entry!.valueBytes.length, 0),
      instances: [...view.local.all()].length,
      timers: time.waitingCount,
    });
  }
  for (const name of ["keys", "bytes", "instances", "timers"] as const) {
    const counts: number[] = days.map((day) => day[name]);
    assert.ok(
      Math.max(...counts.slice(40)) <= 1.05 * Math.max(...counts.slice(10, 30)),
      `${name} by day: ${counts}`,
    );
  }
  assert.deepEqual(
    ["steady", "unstable", "i58", "i59"].map((id) => cluster.isListed(id)),
    [true, true, false, true],
  );
});
