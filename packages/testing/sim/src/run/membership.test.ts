/** Tests crashes right after membership changes, and locks next to a stopped learner. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { etcdserverpb as pb, RequestError, v3lockpb } from "@kvorum/proto";
import type { SimulatedMember } from "../cluster/cluster.ts";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { type ScriptedCluster, start } from "../testing/scripted-cluster.ts";

const LOCK = "/v3lockpb.Lock/Lock";

after(setWalDefaults(65_536));

/** Makes a call, and returns within a millisecond of its response. */
async function must(
  { call, run }: ScriptedCluster,
  ...request: Parameters<ScriptedCluster["call"]>
) {
  const result = call(...request);
  for (let ms = 0; ms < 10_000 && result.elapsedMs === Infinity; ms++) await run(1);
  assert.deepEqual([result.error, result.elapsedMs < Infinity], ["", true]);
  return result.response;
}

async function addLearner(fixture: ScriptedCluster): Promise<SimulatedMember> {
  const { cluster, leader, run } = fixture;
  const host = cluster.addHost();
  const request = pb.encodeMemberAddRequest({ peerURLs: [host.url], isLearner: true });
  const added = pb.decodeMemberAddResponse(
    await must(fixture, leader, "Cluster/MemberAdd", request),
  );
  const learner = cluster.join(host, {
    kind: "join",
    memberId: added.member!.ID,
    clusterId: leader.member!.clusterId,
    members: added.members.map(({ ID, name, peerURLs }) => ({ id: ID, name, peerUrls: peerURLs })),
  });
  cluster.start(learner);
  await run(6000);
  return learner;
}

const changes: Record<
  string,
  (fixture: ScriptedCluster, other: SimulatedMember) => Promise<Uint8Array>
> = {
  MemberRemove: async (_, other) => pb.encodeMemberRemoveRequest({ ID: other.id }),
  MemberAdd: async () => pb.encodeMemberAddRequest({ peerURLs: ["http://new:2380"] }),
  MemberUpdate: async (_, other) =>
    pb.encodeMemberUpdateRequest({ ID: other.id, peerURLs: [other.host.url, "http://new:2380"] }),
  MemberPromote: async (fixture) =>
    pb.encodeMemberPromoteRequest({ ID: (await addLearner(fixture)).id }),
};

for (const [method, prepare] of Object.entries(changes)) {
  for (const role of ["leader", "follower"]) {
    test(`${method} survives a power loss of the ${role} that has acknowledged it`, async () => {
      const fixture = await start(2, {
        backendBatchIntervalMs: 100,
        backendBatchLimit: 10_000,
        snapshotCount: 100_000,
      });
      const { cluster, leader, followers, run } = fixture;
      const [member, other] = role === "leader" ? [leader, followers[0]!] : [followers[0]!, leader];
      const request = await prepare(fixture, other);
      const membership = () => structuredClone(member.member!.store.members.list);
      const before = membership();
      await must(fixture, member, `Cluster/${method}`, request);
      const acknowledged = membership();
      assert.notDeepEqual(acknowledged, before);
      for (const one of cluster.members) cluster.crash(one, "power");
      cluster.start(member);
      await run(5000);
      assert.deepEqual([membership(), cluster.violations], [acknowledged, []]);
      if (method === "MemberRemove") assert.equal(cluster.leader(), member);
    });
  }
}

for (const isPromoted of [false, true]) {
  const title = isPromoted
    ? "a late withdrawal is dropped if an unidentified learner was promoted while it was delayed"
    : "a late withdrawal is applied although a learner has been down since the member's startup";
  test(title, async () => {
    const fixture = await start(5);
    const { cluster, network, leader, followers, run } = fixture;
    const victim = followers[0]!;
    const learner = await addLearner(fixture);
    for (const member of [learner, victim]) cluster.crash(member, "exit");
    cluster.start(victim);
    await run(3000);
    // This also identifies the peers, because the simulated transport reports no new connections.
    const { replica } = victim.member!;
    assert.deepEqual([replica.votersClaimLockKeys, replica.peersClaimLockKeys], [true, false]);
    const lock = (lease: bigint) => v3lockpb.encodeLockRequest({ name: Uint8Array.of(7), lease });
    for (const ID of [1n, 2n])
      await must(fixture, leader, "Lease/LeaseGrant", pb.encodeLeaseGrantRequest({ ID, TTL: 600 }));
    await must(fixture, leader, LOCK, lock(1n));
    const receiver = { responded() {}, failed() {}, lost() {} };
    const cancel = cluster.connect(victim)!.unary(LOCK, lock(2n), { timeoutMs: null }, receiver);
    await run(100);
    for (const other of cluster.members)
      if (other !== victim) network.clog(victim.name, other.name, 9000);
    cancel();
    if (isPromoted) {
      cluster.start(learner);
      await run(6000);
      await must(
        fixture,
        leader,
        "Cluster/MemberPromote",
        pb.encodeMemberPromoteRequest({ ID: learner.id }),
      );
      cluster.crash(learner, "exit");
    }
    await run(30_000);
    assert.equal(leader.member!.store.lessor.keysCount(2n), isPromoted ? 1 : 0);
    assert.deepEqual(cluster.violations, []);
  });
}

test("a member that stops between two attempts of a withdrawal leaves no timer", async (t) => {
  const { cluster, leader, run } = await start();
  const { replica, withdrawals } = leader.member!;
  const { mock } = t.mock.method(replica.proposals, "propose");
  mock.mockImplementation((_field, _request, waiter) =>
    waiter.failed(new RequestError("NoLeader")),
  );
  void withdrawals.withdraw({ success: [{ requestDeleteRange: { key: Uint8Array.of(1) } }] });
  // By then, the delay between attempts is much longer than a shutdown.
  await run(700);
  assert.equal(mock.callCount(), 7);
  mock.restore();
  cluster.stop(leader);
  await run(100);
  assert.deepEqual([leader.isUp, cluster.violations], [false, []]);
});
