/**
 * Replaces three Go etcd members with Kvorum on the same data directories, one at a time and under
 * load. No acknowledged write may be lost.
 */

import { test } from "node:test";
import {
  clusterPrograms,
  HANG_LIMIT_MS,
  kindsUnderTest,
  skipWithoutPrograms,
  withCluster,
} from "@kvorum/testkit";
import { runRecorded } from "./recorded-run.ts";

const kinds = kindsUnderTest(["kvorum"]);

for (const [label, snapshotCount] of [
  ["a log without snapshots", "100000"],
  ["snapshots of the log", "300"],
] as const) {
  test(`a Go cluster with ${label} becomes a Kvorum cluster under load`, {
    skip: skipWithoutPrograms(["go", ...kinds]),
  }, async (t) => {
    const seed = 77;
    t.diagnostic(`seed ${seed}`);
    const programs = clusterPrograms(["go", "go", "go"]);
    const [successor] = clusterPrograms(kinds);
    const flags = ["--snapshot-count", snapshotCount];
    await withCluster({ programs, flags }, async (cluster) => {
      const result = await runRecorded(cluster, { seed, leaseTtlSeconds: 5 }, async (load) => {
        await load.waitForResponses(500, HANG_LIMIT_MS);
        // Replace the leader last, so that both implementations run as follower and as leader.
        const order = [...(await cluster.followers()), await cluster.leader()];
        for (const member of order) {
          await member.stop();
          member.command = successor!;
          member.launch();
          await member.serving();
          await load.waitForResponses(200, HANG_LIMIT_MS);
        }
        await cluster.moveLeader(order[0]!);
        await load.waitForResponses(200, HANG_LIMIT_MS);
      });
      t.diagnostic(JSON.stringify(result));
    });
  });
}
