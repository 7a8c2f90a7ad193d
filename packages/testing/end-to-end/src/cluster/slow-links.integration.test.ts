/**
 * Tests peer connections that are slow, stalled or repeatedly reset: docs/spec/reliability.md 6
 * (relays). Runs three members on loopback and needs no privileges.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  clusterPrograms,
  drillLimitMs,
  HANG_LIMIT_MS,
  kindsUnderTest,
  pause,
  skipWithoutPrograms,
  until,
  withCluster,
} from "@kvorum/testkit";
import { nextCommittedWriteMs } from "./leader-loss.ts";
import { runRecorded } from "./recorded-run.ts";

const kinds = kindsUnderTest(["kvorum", "kvorum", "kvorum"]);
const SEED = 12;
/** One-way delay. Several heartbeat round trips still fit in an election timeout. */
const DELAY = { baseMs: 20, jitterMs: 60 };
const RESETS = 15;
/** P12: ten election timeouts. */
const RECOVERY_LIMIT_MS = 10_000;

test("three members uphold all guarantees over delayed, stalled and reset connections", {
  skip: skipWithoutPrograms(kinds),
}, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const programs = clusterPrograms(kinds);
  await withCluster({ programs, relaySeed: SEED }, async (cluster) => {
    const options = { seed: SEED };
    const result = await runRecorded(cluster, options, async (load) => {
      await load.waitForResponses(100, HANG_LIMIT_MS);

      const term = (await (await cluster.leader()).status()).raftTerm;
      for (const relay of cluster.relays) relay.setDelay(DELAY);
      await load.waitForResponses(200, HANG_LIMIT_MS);
      const after = await (await cluster.leader()).status();
      assert.equal(after.raftTerm, term, "latency alone caused a leader change");
      for (const relay of cluster.relays) relay.setDelay({ baseMs: 0, jitterMs: 0 });

      // Simulate half-open connections: no data reaches the leader, but no connection closes.
      const leader = await cluster.leader();
      const relay = cluster.relays[cluster.members.indexOf(leader)]!;
      relay.stall();
      await until(
        async () => {
          const found = await cluster.findLeader();
          return found !== null && found !== leader;
        },
        {
          limitMs: drillLimitMs(RECOVERY_LIMIT_MS),
          what: "another leader than the one that hears nobody",
        },
      );
      relay.resume();
      await load.waitForResponses(100, HANG_LIMIT_MS);

      for (let i = 0; i < RESETS; i++) {
        for (const one of cluster.relays) one.reset();
        await pause(100);
      }
      const survivors = cluster.up;
      const sinceMs = performance.now();
      const recoveryMs = await nextCommittedWriteMs(load, { survivors, sinceMs });
      assert.ok(
        recoveryMs <= drillLimitMs(RECOVERY_LIMIT_MS),
        `${recoveryMs} ms to the next write`,
      );
      await load.waitForResponses(100, HANG_LIMIT_MS);
    });
    t.diagnostic(JSON.stringify(result));
  });
});
