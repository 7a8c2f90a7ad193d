/** Tests stalled disks in simulated time. docs/decisions/0015. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { errorTable, etcdserverpb as pb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { RANGE, start } from "../testing/scripted-cluster.ts";

after(setWalDefaults(65_536));

async function setUp(role: string, flowLimits = {}) {
  const fixture = await start(3, { flowLimits, strictReconfigCheck: true, quotaBackendBytes: 0 });
  const { cluster, leader, followers, network, put, run } = fixture;
  network.settings = { ...network.settings, meanDelayMs: 0.1 };
  const sick = role === "leader" ? leader : followers[0]!;
  const [healthy, other] = cluster.members.filter((member) => member !== sick);
  /** Returns the number of puts that failed, or took longer than `intervalMs`. */
  async function write(member: typeof leader, count: number, intervalMs = 20) {
    let failures = 0;
    for (let i = 0; i < count; i++) {
      const result = put(member);
      await run(intervalMs);
      if (result.error !== "" || result.elapsedMs > intervalMs) failures++;
    }
    return failures;
  }
  return {
    ...fixture,
    sick,
    healthy: healthy!,
    other: other!,
    replica: sick.member!.replica,
    write,
  };
}

for (const role of ["leader", "follower"]) {
  test(`a stalled ${role} serves more than 512 writes, and recovers them after a power loss`, async () => {
    const { cluster, sick, replica, stall, write, call, run, term } = await setUp(role);
    const before = [term(), replica.lastEntry, replica.disk.backend.durableAppliedIndex];
    sick.disk.stallsStore = false;
    stall(sick, 60_000);
    assert.equal(await write(sick, 600), 0);
    assert.deepEqual([term(), replica.lastEntry, replica.disk.backend.durableAppliedIndex], before);
    assert.deepEqual([replica.isolation.state, replica.isDiskStalled], ["connected", true]);
    assert.ok(replica.disk.log.firstIndex() <= replica.lastEntry.index + 1);
    for (const member of cluster.members) cluster.crash(member, "power");
    for (const member of cluster.members) cluster.start(member);
    await run(5000);
    const read = call(sick, "KV/Range", RANGE);
    await run(100);
    assert.equal(pb.decodeRangeResponse(read.response).header?.revision, 601);
  });

  test(`no write is acknowledged while the disks of a ${role} and a follower are stalled`, async () => {
    const { cluster, sick, followers, stall, put, run } = await setUp(role);
    for (const member of [sick, followers[1]!]) stall(member, 4000);
    const writes = cluster.members.map(put);
    await run(4500);
    for (const { error, elapsedMs } of writes)
      assert.ok(error === "" && elapsedMs >= 4000 && elapsedMs < 4500);
  });

  test(`a ${role} that can no longer apply holds its clients' writes, but not a withdrawal`, async () => {
    const { cluster, sick, healthy, replica, stall, write, put, run } = await setUp(role, {
      earlyEntries: 5,
    });
    stall(sick, 20_000);
    await write(healthy, 10);
    await run(3000);
    assert.notEqual(cluster.leader(), sick);
    assert.equal(replica.isolation.state, "behind");
    const { store } = healthy.member!;
    const held = put(sick);
    await run(100);
    void sick.member!.withdrawals.withdraw({
      success: [{ requestDeleteRange: { key: Uint8Array.of(1) } }],
    });
    await run(100);
    assert.equal(store.revision, 12);
    await run(14_000);
    assert.equal(held.error, errorTable.Timeout.text);
    const late = put(sick);
    await run(4000);
    assert.equal(pb.decodePutResponse(late.response).header?.revision, 13);
    assert.equal(replica.isolation.state, "connected");
  });

  test(`with a stalled ${role}, the strict check allows only its removal`, async () => {
    const { sick, healthy, other, stall, write, call, run } = await setUp(role);
    stall(sick, 60_000);
    await write(healthy, 1, 5100);
    for (const [{ id }, error] of [
      [other, errorTable.Unhealthy.text],
      [sick, ""],
    ] as const) {
      const removal = call(
        healthy,
        "Cluster/MemberRemove",
        pb.encodeMemberRemoveRequest({ ID: id }),
      );
      await run(3000);
      assert.deepEqual([removal.error, removal.elapsedMs < 3000], [error, true]);
    }
    assert.equal(await write(healthy, 1), 0);
  });

  test(`a ${role} that stops during a stall stores everything once its disk returns`, async () => {
    const { cluster, sick, replica, stall, write, run } = await setUp(role);
    stall(sick, 3000);
    await write(sick, 5);
    const { appliedIndex } = replica.store;
    cluster.stop(sick);
    await run(5000);
    assert.deepEqual([sick.isUp, cluster.violations], [false, []]);
    assert.ok(sick.content.backend.durableAppliedIndex >= appliedIndex);
  });
}

test("a stalled follower without requests notices that the leader's window is full", async () => {
  const { sick, healthy, replica, stall, write, run } = await setUp("follower", {
    inflightBytes: 200,
    messageBytes: 200,
  });
  stall(sick, 60_000);
  await write(healthy, 30);
  await run(2500);
  assert.equal(replica.isolation.state, "behind");
});

test("a member that is behind holds no writes while its syncs complete", async () => {
  const { sick, leader, replica, put, run } = await setUp("follower");
  // A defragmentation does this through the full interface.
  (replica.isolation as unknown as { markBehind(): void }).markBehind();
  await run(300);
  put(sick);
  await run(100);
  assert.deepEqual([replica.isolation.state, leader.member!.store.revision], ["behind", 2]);
});

test("a follower whose messages are lost receives no more than 512 appends", async () => {
  const { network, sick, leader, replica, write } = await setUp("follower");
  network.cut(sick.name, leader.name);
  await write(leader, 600, 5);
  assert.ok(replica.store.revision <= 1 + 512);
});

test("a leader does not repeat its probe of a stalled follower", async () => {
  const { network, sick, leader, replica, stall, write, run } = await setUp("follower");
  stall(sick, 3000);
  await write(leader, 2);
  leader.life!.node!.reportUnreachable(sick.id);
  let appends = 0;
  network.onSend = ({ type, to }) => {
    if (type === MessageType.MsgApp && to === sick.id) appends++;
  };
  await write(leader, 10, 200);
  assert.equal(appends, 1);
  await run(2000);
  assert.equal(replica.store.revision, 13);
});

test("a stopping leader does not choose a stalled successor", async () => {
  const { leader, followers, stall, write } = await setUp("follower");
  const { replica } = leader.member!;
  const first = followers.find(({ id }) => id === replica.transferTarget)!;
  stall(first, 60_000);
  await write(leader, 1, 5100);
  assert.equal(replica.transferTarget, followers.find((member) => member !== first)!.id);
});

test("a leader that hides a stalled WAL keeps its leadership and fails no write", async () => {
  const { cluster, sick, stall, write } = await setUp("leader");
  stall(sick, 100_000);
  assert.equal(await write(sick, 5, 14_000), 0);
  assert.equal(cluster.leader()?.name, sick.name);
});

for (const other of ["healthy", "down", "stalled"]) {
  test(`a leader whose store commit hangs for 50 s ${other === "healthy" ? "hands over" : `stays if a follower is ${other}`}`, async () => {
    const { cluster, sick, healthy, replica, stall, write, run } = await setUp("leader");
    const { backend } = replica.disk;
    stall(sick, 100_000);
    backend.put("meta", Uint8Array.of(1), Uint8Array.of(1));
    backend.commit();
    assert.equal(await write(sick, 4, 12_000), 0);
    assert.equal(cluster.leader()?.name, sick.name);
    if (other === "down") cluster.crash(healthy, "exit");
    if (other === "stalled") {
      stall(healthy, 100_000);
      await write(sick, 1);
    }
    await run(6000);
    assert.notEqual(cluster.leader(), null);
    assert.equal(cluster.leader() === sick, other !== "healthy");
  });
}

for (const role of ["leader", "follower"]) {
  test(`after a change of leader, a stalled ${role} holds writes until its sync finishes`, async () => {
    const { leader, followers, sick, stall, write, call, put, run } = await setUp(role);
    const successor = followers[1]!;
    stall(sick, 8000);
    await write(sick, 1, 5100);
    call(leader, "Maintenance/MoveLeader", pb.encodeMoveLeaderRequest({ targetID: successor.id }));
    await run(10);
    const writes = [put(sick)];
    await run(500);
    writes.push(put(sick));
    await run(2000);
    assert.equal(successor.member!.store.revision, 2);
    await run(1000);
    assert.deepEqual(
      writes.map(({ response }) => pb.decodePutResponse(response).header?.revision),
      [3, 4],
    );
    stall(sick, 8000);
    assert.equal(await write(sick, 2, 5100), 0, "a later stall is hidden again");
  });
}
