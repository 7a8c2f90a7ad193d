import assert from "node:assert/strict";
import { test } from "node:test";
import { FaultWorld } from "@kvorum/testkit/faults";
import { Checks } from "./testing/simulation/checks.ts";
import { ModelCluster } from "./testing/simulation/cluster.ts";
import { SETTINGS } from "./testing/simulation/scenario.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

test("in 60 days, the archive, the WALs and the time marks stop growing", async (t) => {
  const world = new FaultWorld(1);
  const cluster = new ModelCluster(world, {
    ...SETTINGS,
    segmentIntervalMs: 2 * HOUR_MS,
    fullIntervalMs: 12 * HOUR_MS,
    verifyIntervalMs: DAY_MS,
    retentionMs: 7 * DAY_MS,
    keepDaily: 10,
  });
  cluster.minPollMs = 2 * HOUR_MS;
  const { members, store } = cluster;
  const checks = new Checks(cluster);
  for (const member of members) member.start();
  const days = [];
  for (let day = 0; day < 60; day++) {
    // Every five days, the writer restarts and the cluster is idle for a day.
    const isIdle = day % 5 === 4;
    if (day % 5 === 2) {
      const writer = members.find(({ backups }) => backups!.isWriter)!;
      await world.finish(writer.stop());
      writer.start();
    }
    const stopWriting = world.every([HOUR_MS, HOUR_MS], () => isIdle || cluster.write());
    await world.run(DAY_MS);
    stopWriting();
    const count = (suffix: string) =>
      [...store.objects.keys()].filter((name) => name.endsWith(suffix)).length;
    days.push({
      objects: store.objects.size,
      snapshots: count(".json"),
      heartbeats: count(".idle"),
      walFiles: members.flatMap(({ process }) => process!.fileSystem.list("/data/wal")).length,
      marks: members.flatMap(({ backups }) => backups!.link.marks.from(0, Infinity)).length,
      timers: world.time.waitingCount,
    });
  }
  for (const name of [
    "objects",
    "snapshots",
    "heartbeats",
    "walFiles",
    "marks",
    "timers",
  ] as const) {
    const counts: number[] = days.map((day) => day[name]);
    const [earlier, later] = [Math.max(...counts.slice(20, 40)), Math.max(...counts.slice(40))];
    t.diagnostic(`${name}: at most ${earlier}, then ${later}`);
    assert.ok(earlier > 0 && later <= 1.05 * earlier + 2, `${name} by day: ${counts}`);
  }
  await checks.checkLatest("after 60 days", cluster.lastIndex, "");
});
