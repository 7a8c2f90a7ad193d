/**
 * Runs Go etcd 3.4 or 3.7 and Kvorum in one cluster under load. Each member becomes the leader in turn,
 * and members join, leave, are killed and restarted, and receive snapshots from the other
 * implementation. At the end, all members must have the same hash and the history must satisfy
 * every guarantee.
 */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { etcdserverpb } from "@kvorum/proto";
import {
  type Cluster,
  type ClusterMember,
  clusterPrograms,
  HANG_LIMIT_MS,
  IS_DRILL,
  kindsUnderTest,
  type ProgramKind,
  skipWithoutPrograms,
  until,
  withCluster,
} from "@kvorum/testkit";
import { writeBulk } from "./bulk-writes.ts";
import type { ClusterLoad } from "./cluster-load.ts";
import { runRecorded } from "./recorded-run.ts";

/**
 * Number of entries that a stopped member misses. This exceeds the 5,000 log entries that Go etcd
 * and Kvorum both retain after a snapshot.
 */
const MISSED_ENTRIES = 6000;
const FLAGS: readonly string[] = ["--snapshot-count", "300"];

const mixtures: readonly { readonly wanted: readonly ProgramKind[]; joiner: ProgramKind }[] = [
  { wanted: ["go", "go", "kvorum"], joiner: "kvorum" },
  { wanted: ["kvorum", "kvorum", "go"], joiner: "go" },
  { wanted: ["go-3.7", "go-3.7", "kvorum"], joiner: "kvorum" },
  { wanted: ["kvorum", "kvorum", "go-3.7"], joiner: "go-3.7" },
];

for (const { wanted, joiner } of IS_DRILL ? mixtures : mixtures.slice(-1)) {
  const kinds = kindsUnderTest(wanted);
  const skip = skipWithoutPrograms(kinds);
  const label = wanted.join(", ");

  test(
    `a cluster of ${label} upholds all guarantees as leadership rotates`,
    {
      skip,
    },
    (t) =>
      run(t, kinds, async (cluster, load) => {
        for (const member of [...cluster.members]) {
          await cluster.moveLeader(member);
          await load.waitForResponses(150, HANG_LIMIT_MS);
          const [follower] = (await cluster.followers()).slice(-1);
          await follower!.kill();
          await load.waitForResponses(40, HANG_LIMIT_MS);
          follower!.launch();
          await follower!.serving();
          await load.waitForResponses(40, HANG_LIMIT_MS);
          await member.kill();
          await cluster.leader();
          await load.waitForResponses(60, HANG_LIMIT_MS);
          member.launch();
          await member.serving();
        }
      }),
  );

  test(`a ${joiner} member joins and leaves a cluster of ${label} under load`, { skip }, (t) =>
    run(t, kinds, async (cluster, load) => {
      await load.waitForResponses(60, HANG_LIMIT_MS);
      const [program] = clusterPrograms(kindsUnderTest([joiner]));
      const joined = await cluster.addMember(program!);
      await joined.serving();
      load.addMember(joined);
      await load.waitForResponses(100, HANG_LIMIT_MS);
      await cluster.moveLeader(joined);
      await load.waitForResponses(60, HANG_LIMIT_MS);
      // Remove the leader itself. It must exit, and the other members must keep serving.
      await load.removeMember(joined);
      await cluster.removeMember(joined);
      const exit = await endOf(joined);
      assert.equal(exit.code, 0, `${joined.label}, removed, ended with ${JSON.stringify(exit)}`);
      await cluster.leader();
      await load.waitForResponses(60, HANG_LIMIT_MS);
    }),
  );

  test(
    `a lagging member of ${label} receives a snapshot from the other implementation`,
    {
      skip,
    },
    (t) =>
      run(t, kinds, async (cluster, load) => {
        for (const { sender, receiver } of directions(cluster, wanted)) {
          await load.waitForResponses(60, HANG_LIMIT_MS);
          await cluster.moveLeader(sender);
          await receiver.kill();
          await writeBulk(load, { via: sender, count: MISSED_ENTRIES });
          assert.equal(
            await cluster.findLeader(),
            sender,
            "the leader changed during the bulk writes",
          );
          receiver.launch();
          await receiver.serving();
          await load.waitForResponses(60, HANG_LIMIT_MS);
          assert.ok(
            tookSnapshot(receiver),
            `${receiver.label} got no snapshot:\n${receiver.output.slice(-2000)}`,
          );
        }
      }),
  );
}

function run(
  t: TestContext,
  kinds: readonly ProgramKind[],
  body: (cluster: Cluster, load: ClusterLoad) => Promise<void>,
): Promise<void> {
  const seed = 31;
  t.diagnostic(`seed ${seed}`);
  return withCluster({ programs: clusterPrograms(kinds), flags: FLAGS }, async (cluster) => {
    const result = await runRecorded(cluster, { seed }, (load) => body(cluster, load));
    t.diagnostic(JSON.stringify(result));
    await sameMembers(cluster);
  });
}

/** Asserts that all members report the same member list. */
async function sameMembers(cluster: Cluster): Promise<void> {
  const lists = await Promise.all(cluster.up.map((member) => cluster.memberList(member)));
  const text = (members: readonly etcdserverpb.Member[]): string =>
    members
      .map(({ ID, name, peerURLs, clientURLs }) => `${ID} ${name} ${peerURLs} ${clientURLs}`)
      .sort()
      .join("\n");
  for (const list of lists) assert.equal(text(list), text(lists[0]!));
  assert.equal(lists[0]!.length, cluster.present.length);
}

/**
 * Returns two sender/receiver pairs: Go etcd to Kvorum, and Kvorum to Go etcd. Members are
 * classified by `kinds`, even if all of them actually run Go etcd.
 */
function directions(
  cluster: Cluster,
  kinds: readonly ProgramKind[],
): { sender: ClusterMember; receiver: ClusterMember }[] {
  const go = cluster.members[kinds.findIndex((kind) => kind !== "kvorum")]!;
  const kvorum = cluster.members[kinds.indexOf("kvorum")]!;
  return [
    { sender: go, receiver: kvorum },
    { sender: kvorum, receiver: go },
  ];
}

/** Whether the member's log shows that it applied a snapshot since its last start. */
function tookSnapshot(member: ClusterMember): boolean {
  return /applied snapshot|restored snapshot/.test(member.output);
}

async function endOf(member: ClusterMember): Promise<{ code: number | null }> {
  await until(async () => member.pid === null, {
    limitMs: HANG_LIMIT_MS,
    what: `the end of ${member.label}, which was removed`,
  });
  return member.exited;
}
