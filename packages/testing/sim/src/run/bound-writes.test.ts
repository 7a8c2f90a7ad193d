/** Tests writes that are in flight when the leader is lost. docs/decisions/0019-bound-writes.md. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { errorTable, etcdserverpb as pb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { PUT, start } from "../testing/scripted-cluster.ts";

after(setWalDefaults(65_536));

const LOST = errorTable.TimeoutDueToLeaderFail.text;

async function setUp(settings = {}) {
  const fixture = await start(3, { quotaBackendBytes: 0, ...settings });
  const { cluster, leader, followers, run } = fixture;
  return {
    ...fixture,
    follower: followers[0]!,
    httpPut: (member: typeof leader) => fixture.call(member, "KV/Put", PUT, {}, "never"),
    revision: () => cluster.leader()!.member!.store.revision,
    /** Makes every member identify its peers as Go etcd. */
    addGo() {
      for (const { life } of cluster.members)
        life!.transport!.connectedReleaseOf = () => ({ server: "3.7.4" });
    },
    async elect() {
      while ((cluster.leader() ?? leader) === leader) await run(10);
      await run(100);
    },
  };
}

/** Returns a put's revision or error. */
function outcomeOf({ error, response }: { error: string; response: Uint8Array }) {
  return error || (pb.decodePutResponse(response).header?.revision ?? "pending");
}

for (const fault of ["exit", "power", "freeze"] as const) {
  for (const hasGo of [false, true]) {
    test(`forwarded writes after the leader's ${fault}, ${hasGo ? "with" : "without"} Go etcd`, async () => {
      const { cluster, leader, follower, addGo, elect, put, revision, run } = await setUp();
      if (hasGo) addGo();
      cluster.pause(leader);
      const writes = [put(follower), put(follower)];
      await run(10);
      if (fault !== "freeze") cluster.crash(leader, fault);
      await elect();
      assert.deepEqual(writes.map(outcomeOf), hasGo ? ["pending", "pending"] : [2, 3]);
      cluster.resume(leader);
      await run(1000);
      assert.equal(revision(), 1 + writes.filter(({ response }) => response.length > 0).length);
    });
  }
}

for (const hasGo of [false, true]) {
  test(`a deposed leader's own write fails${hasGo ? " alongside Go etcd" : ""}`, async () => {
    const { network, leader, followers, addGo, cut, elect, put, revision, run } = await setUp();
    if (hasGo) addGo();
    for (const follower of followers) cut(leader, follower);
    const write = put(leader);
    await elect();
    network.healAll();
    await run(1000);
    assert.deepEqual([outcomeOf(write), revision()], [LOST, 1]);
  });
}

for (const [fault, outcome, lastRevision] of [
  ["exit", 2, 2],
  ["power", LOST, 1],
] as const) {
  test(`a forwarded HTTP write after the leader's ${fault}`, async () => {
    const { cluster, leader, follower, elect, httpPut, revision, run } = await setUp();
    cluster.pause(leader);
    const write = httpPut(follower);
    await run(10);
    cluster.crash(leader, fault);
    await elect();
    assert.deepEqual([outcomeOf(write), revision()], [outcome, lastRevision]);
  });
}

test("a slow transfer fails no write on the leader, its successor or the third member", async () => {
  const { cluster, network, leader, follower, call, elect, httpPut, put, revision, run } =
    await setUp();
  const writeAll = () => cluster.members.flatMap((member) => [put(member), httpPut(member)]);
  network.cut(follower.name, leader.name);
  const writes = writeAll();
  await run(20);
  call(leader, "Maintenance/MoveLeader", pb.encodeMoveLeaderRequest({ targetID: follower.id }));
  await run(20);
  writes.push(...writeAll());
  await run(600);
  assert.equal(cluster.leader(), leader);
  network.healAll();
  await elect();
  assert.deepEqual(
    writes.map(outcomeOf).filter((outcome) => typeof outcome === "string"),
    [],
  );
  assert.equal(revision(), 1 + writes.length);
});

test("a bound write is not submitted again once a member may run Go etcd", async () => {
  const { cluster, leader, follower, addGo, elect, put, revision, run } = await setUp();
  cluster.pause(leader);
  const write = put(follower);
  await run(10);
  addGo();
  await elect();
  assert.deepEqual([outcomeOf(write), revision()], [LOST, 1]);
});

for (const order of ["before", "after"]) {
  test(`a write in a snapshot that arrives ${order} the next term is not submitted again`, async () => {
    const { cluster, network, leader, follower, followers, call, elect, put, revision, run } =
      await setUp({ snapshotCount: 5, snapshotCatchUpEntries: 1, catchUpLogBytes: 0 });
    const successor = followers[1]!;
    for (const { name } of [leader, successor]) network.cut(name, follower.name);
    const write = put(follower);
    const heal = async () => {
      for (let i = 0; i < 30; i++) {
        put(cluster.leader()!);
        await run(30);
      }
      network.healAll();
      await run(1000);
    };
    await run(20);
    if (order === "before") await heal();
    assert.equal(outcomeOf(write), "pending");
    call(leader, "Maintenance/MoveLeader", pb.encodeMoveLeaderRequest({ targetID: successor.id }));
    await elect();
    if (order === "after") await heal();
    assert.deepEqual([network.counts.snapshots, outcomeOf(write), revision()], [1, LOST, 32]);
  });
}

test("withdrawals, alarms and the writes of a member that is behind carry no term", async () => {
  const { network, follower, call, put, run, term } = await setUp();
  const terms: number[] = [];
  network.onSend = (message) => {
    if (message.type === MessageType.MsgProp) terms.push(message.term);
  };
  const { replica, withdrawals } = follower.member!;
  for (const step of [
    () => put(follower),
    () =>
      void withdrawals.withdraw({ success: [{ requestDeleteRange: { key: Uint8Array.of(1) } }] }),
    () => call(follower, "Maintenance/Alarm", pb.encodeAlarmRequest({ action: 2, alarm: 1 })),
    () => (replica.isolation as unknown as { markBehind(): void }).markBehind(),
    () => put(follower),
  ]) {
    step();
    await run(200);
  }
  assert.deepEqual(terms, [term(), 0, 0, 0]);
});

test("a rejection of a resubmitted write is ignored, even under the current term", async () => {
  const { cluster, leader, followers, elect, put } = await setUp();
  cluster.pause(leader);
  const writes = followers.map(put);
  await cluster.scheduler.run(cluster.scheduler.nowMs + 5000, {
    shouldStop: () => cluster.leader() !== leader,
  });
  const successor = cluster.leader()!;
  Object.defineProperty(successor.member!.replica.disk.backend, "pendingBytes", {
    value: Infinity,
  });
  await elect();
  assert.equal(outcomeOf(writes[1 - followers.indexOf(successor)]!), "pending");
});
