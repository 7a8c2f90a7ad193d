/** Tests failover with complete members in simulated time. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { LeaseDeadlines } from "../checks/lease-deadlines.ts";
import { LeaseHolder } from "../cluster/lease-holder.ts";
import { setWalDefaults } from "../environment/wal-settings.ts";
import {
  ELECTION_TIMEOUT_MS,
  PUT,
  RANGE,
  REQUIRE_LEADER,
  start,
} from "../testing/scripted-cluster.ts";

after(setWalDefaults(65_536));

for (const membersCount of [3, 5]) {
  test(`${membersCount} members serve writes and reads within 100 ms of the leader's exit`, async () => {
    const { cluster, leader, followers, run, term, call, put } = await start(membersCount);
    const termBefore = term();
    cluster.crash(leader, "exit");
    await run(10);
    const writes = followers.map(put);
    await run(60);
    const reads = followers.map((member) => call(member, "KV/Range", RANGE));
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

test("a split vote is retried without waiting for the election timeout", async () => {
  const { cluster, network, leader, followers, run, term } = await start();
  const termBefore = term();
  const [low, high] = followers.sort((a, b) => (a.id < b.id ? -1 : 1));
  // `low` yields its first pre-vote, and then counts the delayed grant toward its second one.
  network.clog(high!.name, low!.name, 40);
  network.clog(low!.name, high!.name, 45);
  cluster.crash(leader, "exit");
  await run(44);
  network.clog(high!.name, low!.name, 50);
  await run(ELECTION_TIMEOUT_MS / 2);
  assert.notEqual(cluster.leader(), null);
  assert.equal(term(), termBefore + 2, "one split vote");
});

test("a retry does not interrupt an election that waits for slow disks", async () => {
  const { cluster, leader, followers, run, term, put } = await start();
  for (const { disk } of followers) {
    disk.settings = { ...disk.settings, slowSyncEvery: 1, slowSyncMs: 150 };
  }
  // A few slow syncs move the later ones off the main thread, so that timers run during a sync.
  for (let i = 0; i < 10; i++) {
    put(leader);
    await run(500);
  }
  const termBefore = term();
  cluster.crash(leader, "exit");
  await run(ELECTION_TIMEOUT_MS / 2);
  assert.notEqual(cluster.leader(), null);
  assert.equal(term(), termBefore + 1);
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

for (const fault of ["refuses connections", "is partitioned", "wakes from a pause"] as const) {
  test(`a lease lasts its TTL from every renewal if the old leader ${fault}`, async () => {
    const { cluster, leader, followers, run, cut, reportLeaderDown } = await start();
    const deadlines = new LeaseDeadlines(cluster);
    const acknowledged = deadlines.acknowledged.bind(deadlines);
    new LeaseHolder({ cluster, random: new SeededRandom(1), ttlSeconds: 5, acknowledged }).start();
    const runChecked = (durationMs: number) =>
      cluster.scheduler.run(cluster.scheduler.nowMs + durationMs, {
        afterEach: () => assert.equal(deadlines.check(), null),
      });
    await run(1000);
    for (const follower of followers) cut(leader, follower);
    if (fault === "refuses connections") for (const one of followers) reportLeaderDown(one);
    if (fault === "wakes from a pause") cluster.pause(leader);
    await runChecked(4000);
    const countBefore = deadlines.acknowledgedCount;
    cluster.resume(leader);
    await runChecked(3000);
    assert.notEqual(cluster.leader(), leader);
    assert.ok(deadlines.acknowledgedCount > countBefore);
  });
}

test("renewals on one stream are pipelined, and their responses keep their order", async () => {
  const { cluster, leader, followers, run, call } = await start();
  const ids = Array.from({ length: 300 }, (_, i) => BigInt(i + 1));
  for (const ID of ids.filter((id) => id % 3n !== 0n)) {
    call(leader, "Lease/LeaseGrant", etcdserverpb.encodeLeaseGrantRequest({ ID, TTL: 60 }));
  }
  await run(200);
  for (const [member, limitMs] of [
    [leader, 30],
    [followers[0]!, 3000],
  ] as const) {
    const received: unknown[] = [];
    const stream = cluster.connect(member)!.stream("/etcdserverpb.Lease/LeaseKeepAlive", {
      message: (bytes) => {
        const { ID, TTL } = etcdserverpb.decodeLeaseKeepAliveResponse(bytes);
        received.push([ID, TTL]);
      },
      ended: ({ status }) => void received.push(status),
    });
    for (const ID of ids) stream.send(etcdserverpb.encodeLeaseKeepAliveRequest({ ID }));
    await run(limitMs);
    stream.halfClose();
    await run(10);
    assert.deepEqual(received, [...ids.map((id) => [id, id % 3n === 0n ? 0 : 60]), 0]);
  }
});

for (const cause of ["an exit", "a leadership transfer"] as const) {
  test(`calls that require a leader wait for the election after ${cause}`, async () => {
    const { cluster, leader, followers, run, call } = await start();
    if (cause === "an exit") cluster.crash(leader, "exit");
    else {
      const request = etcdserverpb.encodeMoveLeaderRequest({ targetID: followers[0]!.id });
      call(leader, "Maintenance/MoveLeader", request);
    }
    const calls = [];
    for (let elapsedMs = 0; elapsedMs < 100; elapsedMs++) {
      for (const member of cluster.serving()) {
        calls.push(call(member, "KV/Range", RANGE, REQUIRE_LEADER));
        calls.push(call(member, "KV/Put", PUT, REQUIRE_LEADER));
      }
      await run(1);
    }
    await run(200);
    assert.notEqual(cluster.leader(), leader);
    assert.deepEqual(
      calls.filter(({ error, elapsedMs }) => error !== "" || elapsedMs > 200),
      [],
    );
  });
}

test("without a quorum, calls that require a leader fail after two election timeouts", async () => {
  const { cluster, leader, followers, run, call } = await start();
  cluster.crash(leader, "exit");
  cluster.crash(followers[1]!, "exit");
  await run(2 * ELECTION_TIMEOUT_MS + 100);
  const read = call(followers[0]!, "KV/Range", RANGE, REQUIRE_LEADER);
  await run(10);
  assert.equal(read.error, "etcdserver: no leader");
});

test("a membership change that was forwarded to a frozen leader fails once the next leader works", async () => {
  const { cluster, leader, followers, run, call } = await start();
  cluster.pause(leader);
  const update = etcdserverpb.encodeMemberUpdateRequest({
    ID: leader.id,
    peerURLs: ["http://moved:2380"],
  });
  const change = call(followers[0]!, "Cluster/MemberUpdate", update);
  while (cluster.leader() === leader) await run(10);
  await run(100);
  assert.match(change.error, /possibly due to previous leader failure/);
});

for (const slowCount of [1, 3]) {
  const outcome = slowCount === 1 ? "moves to a healthy member" : "stays";
  test(`leadership ${outcome} if ${slowCount} of 3 disks take 2.5 s per sync, and applying waits`, async () => {
    const { cluster, leader, followers, run, term, put } = await start(3, {
      flowLimits: { earlyEntries: 0 },
    });
    const slow = [leader, ...followers].slice(0, slowCount);
    for (const slowSyncMs of [100, 2500]) {
      for (const { disk } of slow)
        disk.settings = { ...disk.settings, slowSyncEvery: 1, slowSyncMs };
      const termBefore = term();
      for (let i = 0; i < 100; i++) {
        put(followers[0]!);
        await run(slowSyncMs / 20);
      }
      const movesCount = slowSyncMs === 2500 && slowCount === 1 ? 1 : 0;
      assert.equal(term(), termBefore + movesCount);
    }
    assert.equal(cluster.leader() === leader, slowCount === 3);
  });
}
