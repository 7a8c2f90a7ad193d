import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type ClusterMember,
  kvorumServer,
  pause,
  referenceServer,
  skipWithout,
  withCluster,
} from "@kvorum/testkit";

async function put(member: ClusterMember, count: number, valueBytes: number): Promise<void> {
  const client = await member.control();
  const value = Buffer.alloc(valueBytes, "v");
  for (let first = 0; first < count; first += 50) {
    const keys = Array.from({ length: 50 }, (_, i) => Buffer.from(`${valueBytes}/${first + i}`));
    await Promise.all(keys.map((key) => client.invoke("KV/Put", { key, value })));
  }
}

for (const [name, command, skip] of [
  ["Kvorum", kvorumServer(), false],
  ["Go", referenceServer(), skipWithout("etcd")],
] as const) {
  test(`a ${name} follower that was down catches up from a restarted leader's WAL`, { skip }, () =>
    withCluster({ programs: [kvorumServer()!, kvorumServer()!, command!] }, async (cluster) => {
      const [leader, , late] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
      await cluster.moveLeader(leader);
      await put(leader, 100, 100_000);
      await cluster.agreement();
      await late.kill();
      await put(leader, 7000, 300);
      await leader.kill();
      leader.launch();
      await leader.serving();
      await cluster.moveLeader(leader);
      late.launch();
      await late.serving();
      await cluster.agreement();
      const logs = cluster.members.map(({ output }) => output).join("");
      assert.match(logs, /sending entries from the WAL/);
      assert.doesNotMatch(logs, /sending database snapshot/);
    }),
  );
}

test(
  "a Go follower gets recent entries from a new leader that no longer has them in memory",
  {
    skip: skipWithout("etcd"),
  },
  () =>
    withCluster(
      { programs: [kvorumServer()!, kvorumServer()!, referenceServer()!] },
      async (cluster) => {
        const [first, second, late] = cluster.members as [
          ClusterMember,
          ClusterMember,
          ClusterMember,
        ];
        await cluster.moveLeader(first);
        await put(first, 100, 7000);
        await cluster.agreement();
        await late.kill();
        // These entries overflow the ring buffer, and the store is small enough for a snapshot.
        await put(first, 1000, 3000);
        // A follower drops applied entries from its log after two ticks.
        await pause(2000);
        await cluster.moveLeader(second);
        late.launch();
        await late.serving();
        await cluster.agreement();
        assert.match(second.output, /sending entries from the WAL/);
        assert.doesNotMatch(first.output + second.output, /sending database snapshot/);
      },
    ),
);
