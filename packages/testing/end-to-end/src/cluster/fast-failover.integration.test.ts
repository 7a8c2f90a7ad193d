/**
 * Tests fast failover with real processes and sockets. Failover timing is tested in the simulator.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  clusterPrograms,
  HANG_LIMIT_MS,
  skipWithoutPrograms,
  until,
  withCluster,
} from "@kvorum/testkit";

const FAILOVER = "starting fast failover";
// The election timeout is long enough that host load alone does not trigger an election.
const flags = ["--election-timeout=2500"];

for (const leaderKind of ["kvorum", "go"] as const) {
  const kinds = [leaderKind, "kvorum", "kvorum"] as const;
  test(`followers notice that a ${leaderKind} leader was killed and elect another`, {
    skip: skipWithoutPrograms(kinds),
  }, async () => {
    await withCluster({ programs: clusterPrograms(kinds), flags }, async (cluster) => {
      const [leader, ...followers] = cluster.members;
      await cluster.moveLeader(leader!);
      await cluster.agreement();
      await leader!.kill();
      // A write fails if it is forwarded before the follower notices the leader's exit.
      await until(async () => followers.every(({ output }) => output.includes(FAILOVER)), {
        limitMs: HANG_LIMIT_MS,
        what: "both followers starting a fast failover",
      });
      for (const follower of followers) {
        const client = await follower.control();
        await client.invoke("KV/Put", { key: Buffer.from("k") }, { timeoutMs: HANG_LIMIT_MS });
      }
    });
  });
}

test("a proxy in front of the leader can exit without starting a failover", async () => {
  const programs = clusterPrograms(["kvorum", "kvorum", "kvorum"]);
  await withCluster({ programs, flags, relaySeed: 1 }, async (cluster) => {
    const leader = await cluster.leader();
    const followers = await cluster.followers();
    await cluster.agreement();
    const { raftTerm } = await leader.status(HANG_LIMIT_MS);
    await cluster.relays[cluster.members.indexOf(leader)]!.close();
    await until(
      async () => followers.every(({ output }) => output.includes("lost TCP streaming connection")),
      { limitMs: HANG_LIMIT_MS, what: "the followers losing their streams" },
    );
    const client = await leader.control();
    for (let i = 0; i < 20; i++) {
      await client.invoke("KV/Put", { key: Buffer.from("k") }, { timeoutMs: HANG_LIMIT_MS });
    }
    assert.equal((await leader.status(HANG_LIMIT_MS)).raftTerm, raftTerm);
    for (const { output } of followers) assert.ok(!output.includes(FAILOVER));
  });
});
