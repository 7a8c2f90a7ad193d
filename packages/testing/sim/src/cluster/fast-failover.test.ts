/** Tests fast failover with complete members in simulated time. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { makeCluster } from "../testing/stage.ts";

const ELECTION_TIMEOUT_MS = 1000;

after(setWalDefaults(65_536));

async function start(membersCount = 3, changes = {}) {
  const { cluster, scheduler, network } = makeCluster(membersCount, {
    heartbeatIntervalMs: 100,
    electionTimeoutMs: ELECTION_TIMEOUT_MS,
    preVote: true,
    fastFailover: true,
    ...changes,
  });
  for (const member of cluster.members) cluster.start(member);
  await scheduler.run(10_000);
  const leader = cluster.leader()!;
  const followers = cluster.members.filter((member) => member !== leader);
  const run = (durationMs: number) => scheduler.run(scheduler.nowMs + durationMs);
  const term = () => Math.max(...cluster.members.map(({ life }) => life?.node?.term ?? 0));

  /** Starts a call. The result is filled in when it completes. */
  function call(member: typeof leader, method: string, request: Uint8Array) {
    const startMs = scheduler.nowMs;
    const result = { elapsedMs: Infinity, error: "", response: new Uint8Array() as Uint8Array };
    const end = (fields: Partial<typeof result>) =>
      void Object.assign(result, fields, { elapsedMs: scheduler.nowMs - startMs });
    cluster.connect(member)!.unary(
      `/etcdserverpb.${method}`,
      request,
      { timeoutMs: null },
      {
        responded: (response) => end({ response }),
        failed: ({ message }) => end({ error: message }),
        lost: (error) => end({ error }),
      },
    );
    return result;
  }
  const put = (member: typeof leader) =>
    call(member, "KV/Put", etcdserverpb.encodePutRequest({ key: Uint8Array.of(1) }));
  const cut = (a: typeof leader, b: typeof leader) => {
    network.cut(a.name, b.name);
    network.cut(b.name, a.name);
  };
  const reportLeaderDown = (observer: typeof leader) =>
    network.reportDown(observer.host, leader.host.station!);
  return { cluster, network, leader, followers, run, term, call, put, cut, reportLeaderDown };
}

for (const membersCount of [3, 5]) {
  test(`${membersCount} members serve writes and reads within 100 ms of the leader's exit`, async () => {
    const { cluster, leader, followers, run, term, call, put } = await start(membersCount);
    const termBefore = term();
    cluster.crash(leader, "exit");
    await run(10);
    const range = etcdserverpb.encodeRangeRequest({ key: Uint8Array.of(1) });
    const writes = followers.map(put);
    await run(60);
    const reads = followers.map((member) => call(member, "KV/Range", range));
    await run(30);
    for (const { elapsedMs, error } of [...writes, ...reads]) {
      assert.equal(error, "");
      assert.ok(elapsedMs <= 90);
    }
    assert.equal(term(), termBefore + 1, "no split vote");
  });
}

test("the follower with the longest log wins, whichever campaigns first", async () => {
  for (const laggingIndex of [0, 1]) {
    const { cluster, network, leader, followers, run, put } = await start();
    const lagging = followers[laggingIndex]!;
    network.cut(leader.name, lagging.name);
    const write = put(leader);
    await run(40);
    assert.deepEqual([write.error, write.elapsedMs <= 40], ["", true]);
    network.heal(leader.name, lagging.name);
    cluster.crash(leader, "exit");
    await run(100);
    assert.equal(cluster.leader(), followers[1 - laggingIndex]);
  }
});

test("a write that was lost with the leader fails once the next leader is established", async () => {
  const { cluster, network, leader, followers, run, put } = await start();
  network.clog(followers[0]!.name, leader.name, 5000);
  const write = put(followers[0]!);
  await run(10);
  cluster.crash(leader, "exit");
  await run(200);
  assert.match(write.error, /possibly due to previous leader failure/);
});

for (const [name, changes, kind] of [
  ["--fast-failover=false", { fastFailover: false }, "exit"],
  ["--pre-vote=false", { preVote: false }, "exit"],
  ["a host that loses power", {}, "power"],
] as const) {
  test(`with ${name}, the election waits for the election timeout`, async () => {
    const { cluster, leader, run } = await start(3, changes);
    cluster.crash(leader, kind);
    await run(0.8 * ELECTION_TIMEOUT_MS);
    assert.equal(cluster.leader(), null);
    await run(10 * ELECTION_TIMEOUT_MS);
    assert.notEqual(cluster.leader(), null);
  });
}

test("one follower that loses its link does not depose the leader", async () => {
  const { cluster, network, leader, followers, run, term, put, cut, reportLeaderDown } =
    await start();
  const termBefore = term();
  cut(leader, followers[0]!);
  reportLeaderDown(followers[0]!);
  await run(5000);
  network.healAll();
  const write = put(followers[0]!);
  await run(1000);
  assert.deepEqual([cluster.leader(), term()], [leader, termBefore]);
  assert.deepEqual([write.error, write.elapsedMs <= 1000], ["", true]);
});

test("a restart of a proxy that carries all links does not depose the leader", async () => {
  const { cluster, network, leader, followers, run, term, cut, reportLeaderDown } = await start();
  const termBefore = term();
  for (const follower of followers) cut(leader, follower);
  cut(followers[0]!, followers[1]!);
  for (const follower of followers) reportLeaderDown(follower);
  await run(100);
  // The followers reconnect to each other well before they reach the leader.
  network.heal(followers[0]!.name, followers[1]!.name);
  network.heal(followers[1]!.name, followers[0]!.name);
  await run(500);
  network.healAll();
  await run(5000);
  assert.deepEqual([cluster.leader(), term()], [leader, termBefore]);
});

test("leases are extended by the election timeout that fast failover skipped", async () => {
  const { cluster, leader, run, call } = await start();
  call(leader, "Lease/LeaseGrant", etcdserverpb.encodeLeaseGrantRequest({ ID: 1n, TTL: 5 }));
  await run(100);
  cluster.crash(leader, "exit");
  const remainingLeases = async () => {
    const list = call(cluster.leader()!, "Lease/LeaseLeases", new Uint8Array());
    await run(20);
    return etcdserverpb.decodeLeaseLeasesResponse(list.response).leases.length;
  };
  await run(5000 + 2 * ELECTION_TIMEOUT_MS - 50);
  assert.equal(await remainingLeases(), 1);
  await run(1000);
  assert.equal(await remainingLeases(), 0);
});
