/**
 * Upgrades three members of the last release one at a time, under load and with unchanged flags, and
 * then rolls them back. The history must satisfy every guarantee, and the hashes must agree.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { seedSetting, testSeed } from "@kvorum/base/testing";
import {
  buildRelease,
  HANG_LIMIT_MS,
  kvorumServer,
  LAST_RELEASE,
  skipWithoutRelease,
  withCluster,
} from "@kvorum/testkit";
import { writeBulk } from "./bulk-writes.ts";
import { runRecorded } from "./recorded-run.ts";

const FLAGS = ["--snapshot-count=300", "--snapshot-catchup-entries=300"];
const MISSED_ENTRIES = 1000;

test(`a rolling upgrade from ${LAST_RELEASE.version} and a rollback uphold all guarantees`, {
  skip: skipWithoutRelease(),
}, async (t) => {
  const seed = testSeed(1);
  t.diagnostic(seedSetting(seed));
  const released = (await buildRelease()).server;
  await withCluster({ programs: [released, released, released], flags: FLAGS }, async (cluster) => {
    const result = await runRecorded(cluster, { seed }, async (load) => {
      for (const command of [kvorumServer()!, released]) {
        for (const [index, member] of cluster.members.entries()) {
          // In each direction, the first member needs a snapshot from the other release, and the
          // second one opens the files that a crash has left.
          const [needsSnapshot, crashes] = [index === 0, index === 1];
          await load.waitForResponses(60, HANG_LIMIT_MS);
          await (crashes ? member.kill() : member.stop());
          const leader = await cluster.leader();
          if (needsSnapshot) await writeBulk(load, { via: leader, count: MISSED_ENTRIES });
          member.command = command;
          member.launch();
          await member.serving();
          if (needsSnapshot) assert.match(member.output, /applied snapshot/);
          await cluster.moveLeader(member);
        }
      }
      await load.waitForResponses(60, HANG_LIMIT_MS);
    });
    t.diagnostic(JSON.stringify(result));
  });
});
