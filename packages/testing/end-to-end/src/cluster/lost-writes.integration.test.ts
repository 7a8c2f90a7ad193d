/**
 * Verifies that the harness detects data loss. A majority of members is silently rolled back to an
 * older copy of their data directories. This loses the writes acknowledged since the copy, which
 * the history check must report.
 */

import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  clusterPrograms,
  HANG_LIMIT_MS,
  kindsUnderTest,
  skipWithoutPrograms,
  TemporaryDirectory,
  withCluster,
} from "@kvorum/testkit";
import { runRecorded } from "./recorded-run.ts";

const kinds = kindsUnderTest(["kvorum", "kvorum", "kvorum"]);

test("the harness detects a cluster that lost acknowledged writes", {
  skip: skipWithoutPrograms(kinds),
}, async () => {
  using backup = TemporaryDirectory.create({ name: "stale" });
  const run = withCluster({ programs: clusterPrograms(kinds) }, (cluster) =>
    runRecorded(cluster, { seed: 5 }, async (load) => {
      const all = cluster.members;
      await load.waitForResponses(100, HANG_LIMIT_MS);
      await Promise.all(all.map((member) => member.kill()));
      for (const member of all) {
        cpSync(member.dataDirectory, join(backup.path, member.name), { recursive: true });
      }
      for (const member of all) member.launch();
      await cluster.allServing();
      await load.waitForResponses(100, HANG_LIMIT_MS);
      await Promise.all(all.map((member) => member.kill()));
      for (const member of all) {
        rmSync(member.dataDirectory, { recursive: true });
        cpSync(join(backup.path, member.name), member.dataDirectory, { recursive: true });
      }
      for (const member of all) member.launch();
      await cluster.allServing();
      await load.waitForResponses(200, HANG_LIMIT_MS);
    }),
  );
  await assert.rejects(run, (error: unknown) => {
    assert.match(String(error), /violations[^:]*:\n(?:.*\n)*?P[14] /);
    return true;
  });
});
