/** Writes that are in flight when a real leader is lost. docs/decisions/0019-bound-writes.md. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { IS_DRILL, seedSetting, testSeed } from "@kvorum/base/testing";
import type { etcdserverpb as pb } from "@kvorum/proto";
import {
  type Cluster,
  type ClusterMember,
  clusterPrograms,
  HANG_LIMIT_MS,
  kvorumServer,
  messageOf,
  pause,
  skipWithoutPrograms,
  until,
  withCluster,
} from "@kvorum/testkit";

const FAULTS = ["kill", "freeze", "transfer", "stop"] as const;
type Fault = (typeof FAULTS)[number];
const WRITERS_PER_MEMBER = 3;

async function call<Response>(
  member: ClusterMember,
  method: "Put" | "Range" | "DeleteRange",
  key: string,
) {
  const client = await member.control();
  return client.invoke<Response>(
    `KV/${method}`,
    { key: Buffer.from(key) },
    { timeoutMs: HANG_LIMIT_MS },
  );
}

/** Resolves once every member has applied a write, and so is connected and up to date. */
async function settle(cluster: Cluster): Promise<void> {
  for (const member of cluster.up) {
    await until(() => call(member, "Put", "settled").then(Boolean, () => false), {
      what: `a write on ${member.label}`,
    });
  }
}

async function inject(cluster: Cluster, fault: Fault, leader: ClusterMember, random: SeededRandom) {
  if (fault === "transfer") await cluster.moveLeader(random.pick(await cluster.followers()));
  else if (fault === "freeze") leader.pause();
  else await leader[fault]();
  await cluster.leader();
  await pause(random.below(100));
  if (fault === "freeze") leader.resume();
}

/** Increments a key's version, without retries, until `signal` is aborted or a put fails. */
async function increment(member: ClusterMember, key: string, signal: AbortSignal) {
  const counter = { member, key, count: 0, error: "" };
  try {
    for (; !signal.aborted; counter.count++) await call(member, "Put", key);
  } catch (error) {
    counter.error = messageOf(error);
  }
  return counter;
}

test("counters stay exact through lost leaders", async (t) => {
  const seed = testSeed(1);
  t.diagnostic(seedSetting(seed));
  const random = new SeededRandom(seed);
  await withCluster(
    { programs: [kvorumServer()!, kvorumServer()!, kvorumServer()!] },
    async (cluster) => {
      const counters = [];
      for (let round = 0; round < FAULTS.length * (IS_DRILL ? 34 : 1); round++) {
        const fault = FAULTS[round % FAULTS.length]!;
        await settle(cluster);
        const leader = await cluster.leader();
        const stopped = new AbortController();
        const writers = cluster.members.flatMap((member) =>
          Array.from({ length: WRITERS_PER_MEMBER }, (_, i) =>
            increment(member, `${round}/${member.name}/${i}`, stopped.signal),
          ),
        );
        await pause(20 + random.below(50));
        await inject(cluster, fault, leader, random).finally(() => stopped.abort());
        for (const counter of await Promise.all(writers)) {
          const mayFail = counter.member === leader && fault !== "transfer";
          if (!mayFail) assert.equal(counter.error, "", `${counter.key} after a ${fault}`);
          counters.push(counter);
        }
        if (!leader.isUp) leader.launch();
        await leader.serving();
      }
      await settle(cluster);
      for (const { member, key, count, error } of counters) {
        const version = (await call<pb.RangeResponse>(member, "Range", key)).kvs[0]?.version ?? 0;
        const isExact = version === count || (error !== "" && version === count + 1);
        assert.ok(isExact, `${key} has version ${version} after ${count} puts`);
      }
      t.diagnostic(`${counters.reduce((sum, { count }) => sum + count, 0)} puts`);
    },
  );
});

const MIXED = ["kvorum", "kvorum", "go"] as const;

test("alongside a Go member, a delete that a frozen leader holds does not fail early", {
  skip: skipWithoutPrograms(MIXED),
}, async () => {
  await withCluster({ programs: clusterPrograms(MIXED) }, async (cluster) => {
    const [leader, follower] = cluster.members as [ClusterMember, ClusterMember];
    await cluster.moveLeader(leader);
    await settle(cluster);
    await call(follower, "Put", "lock");
    leader.pause();
    const unlock = () => call(follower, "DeleteRange", "lock");
    const relocked = unlock()
      .catch(unlock)
      .then(() => call(follower, "Put", "lock"));
    await cluster.leader();
    await settle(cluster);
    leader.resume();
    await relocked;
    await settle(cluster);
    assert.equal((await call<pb.RangeResponse>(follower, "Range", "lock")).kvs.length, 1);
  });
});
