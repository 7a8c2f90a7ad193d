/** Tests isolated members, and elections with slow disks, in simulated time. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { errorTable, etcdserverpb as pb, v3lockpb } from "@kvorum/proto";
import { WATCH_PATH } from "../cluster/rpc.ts";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { PUT, RANGE, REQUIRE_LEADER, start } from "../testing/scripted-cluster.ts";

const GO = { "client-api-version": "3.7", "user-agent": "grpc-go/1.70.0" };
const REDIRECTED = errorTable.Redirected.text;
const LOCK = "/v3lockpb.Lock/Lock";
const lockRequest = (lease: bigint) =>
  v3lockpb.encodeLockRequest({ name: Uint8Array.of(7), lease });

after(setWalDefaults(65_536));

async function setUp(role: "leader" | "follower" = "follower", changes = {}) {
  const fixture = await start(3, changes);
  const { cluster, network, leader, followers, cut } = fixture;
  const victim = role === "leader" ? leader : followers[0]!;
  const others = cluster.members.filter((member) => member !== victim);
  return {
    ...fixture,
    victim,
    isolate() {
      for (const other of others) cut(victim, other);
    },
    heal() {
      for (const { name } of others) {
        network.heal(victim.name, name);
        network.heal(name, victim.name);
      }
    },
    watch(metadata: Record<string, string>, progressNotify = false) {
      const result = { progress: [] as number[], isCreated: false, error: "" };
      const stream = fixture.connection(victim).stream(
        WATCH_PATH,
        {
          message(bytes) {
            const { created, header } = pb.decodeWatchResponse(bytes);
            if (created) result.isCreated = true;
            else result.progress.push(header!.revision);
          },
          ended: ({ message }) => void Object.assign(result, { error: message }),
        },
        metadata,
      );
      stream.send(
        pb.encodeWatchRequest({ createRequest: { key: Uint8Array.of(9), progressNotify } }),
      );
      return result;
    },
  };
}

for (const role of ["follower", "leader"] as const) {
  test(`an isolated ${role} redirects only requests that Raft has not seen`, async () => {
    const { victim, isolate, heal, call, run } = await setUp(role);
    isolate();
    const seen = call(victim, "KV/Put", PUT, GO);
    const pending = [call(victim, "KV/Range", RANGE, GO)];
    await run(600);
    if (role === "follower") pending.push(call(victim, "KV/Put", PUT, GO));
    await run(1900);
    for (const { error } of pending) assert.equal(error, REDIRECTED);
    const fresh = [GO, { ...GO, ...REQUIRE_LEADER }].map((metadata) =>
      call(victim, "KV/Put", PUT, metadata),
    );
    const oldClient = call(victim, "KV/Range", RANGE, { "client-api-version": "3.7" });
    await run(3000);
    for (const { error, elapsedMs } of fresh)
      assert.deepEqual([error, elapsedMs >= 100], [REDIRECTED, true]);
    const late = call(victim, "KV/Put", PUT, { ...GO, ...REQUIRE_LEADER });
    await run(10);
    assert.equal(late.error, errorTable.NoLeader.text);
    heal();
    await run(3000);
    // A deposed leader fails its write. The follower's is lost without a change of term.
    assert.match(seen.error, role === "leader" ? /previous leader failure/ : /timed out/);
    assert.ok(oldClient.response.length > 0);
    const next = call(victim, "KV/Put", PUT, GO);
    await run(100);
    assert.equal(pb.decodePutResponse(next.response).header?.revision, 2);
  });
}

test("a forwarded write times out with an error that Go's client does not retry", async () => {
  const { victim, isolate, put, run } = await setUp();
  isolate();
  const forwarded = put(victim);
  await run(1000);
  const queued = put(victim);
  await run(8000);
  assert.equal(forwarded.error, errorTable.Timeout.text);
  assert.equal(queued.error, errorTable.ContextDeadlineExceeded.text);
});

for (const fault of ["a partition", "the leader's exit"]) {
  test(`a login whose entry is lost in ${fault} is repeated or redirected`, async () => {
    const { cluster, leader, victim, isolate, call, run } = await setUp();
    const root = { name: "root", password: "secret" };
    for (const [method, request] of [
      ["UserAdd", pb.encodeAuthUserAddRequest(root)],
      ["UserGrantRole", pb.encodeAuthUserGrantRoleRequest({ user: "root", role: "root" })],
      ["AuthEnable", new Uint8Array(0)],
    ] as const) {
      call(leader, `Auth/${method}`, request);
      await run(100);
    }
    const node = victim.life!.node!;
    const { propose } = node;
    node.propose = () => {
      node.propose = propose;
      return null;
    };
    const login = call(victim, "Auth/Authenticate", pb.encodeAuthenticateRequest(root), GO);
    await run(50);
    if (fault === "a partition") isolate();
    else cluster.crash(leader, "exit");
    await run(3000);
    if (fault === "a partition") assert.equal(login.error, REDIRECTED);
    else assert.notEqual(pb.decodeAuthenticateResponse(login.response).token, "");
  });
}

test("a follower whose messages are lost redirects until they arrive again", async () => {
  const { network, leader, victim, heal, call, put, run } = await setUp();
  network.cut(victim.name, leader.name);
  put(victim);
  for (const waitMs of [2600, 20_000]) {
    await run(waitMs);
    const write = call(victim, "KV/Put", PUT, GO);
    await run(200);
    assert.equal(write.error, REDIRECTED);
  }
  heal();
  await run(1000);
  assert.equal(victim.life!.member!.replica.isolation.state, "connected");
});

test("a follower whose messages are lost holds the writes that it cannot redirect", async () => {
  const { network, leader, victim, call, run } = await setUp();
  network.cut(victim.name, leader.name);
  call(victim, "KV/Put", PUT);
  await run(3000);
  const write = call(victim, "KV/Put", PUT);
  await run(500);
  network.healAll();
  await run(1000);
  assert.ok(write.response.length > 0, write.error);
});

test("a member that receives heartbeats again holds writes until it also reaches the leader", async () => {
  const { network, leader, victim, isolate, call, run } = await setUp();
  isolate();
  await run(3000);
  network.heal(leader.name, victim.name);
  await run(300);
  const [write, waiting] = [call(victim, "KV/Put", PUT, GO), call(victim, "KV/Put", PUT)];
  await run(2200);
  assert.equal(write.error, REDIRECTED);
  network.healAll();
  await run(1000);
  assert.ok(waiting.response.length > 0, waiting.error);
});

test("a leader that was frozen and replaced does not lose the writes that it finds waiting", async () => {
  const { victim, isolate, heal, put, run } = await setUp("leader");
  isolate();
  victim.life!.process.pause();
  await run(5000);
  const write = put(victim);
  await run(1000);
  victim.life!.process.resume();
  await run(200);
  heal();
  await run(2000);
  assert.equal(pb.decodePutResponse(write.response).header?.revision, 2, write.error);
});

test("--redirect-when-isolated=false lets calls and watches wait", async () => {
  const { victim, isolate, call, watch, run } = await setUp("follower", {
    redirectWhenIsolated: false,
  });
  const stream = watch(GO);
  isolate();
  await run(3000);
  const write = call(victim, "KV/Put", PUT, GO);
  await run(3000);
  assert.deepEqual([write.elapsedMs, stream.error], [Infinity, ""]);
});

test("a client without another endpoint makes few attempts in a long outage", async () => {
  const { victim, isolate, call, watch, run } = await setUp();
  isolate();
  const reads = [call(victim, "KV/Range", RANGE, GO)];
  const streams = [watch(GO)];
  for (let elapsedMs = 0; elapsedMs < 60_000; elapsedMs += 25) {
    await run(25);
    if (reads.at(-1)!.error === REDIRECTED) reads.push(call(victim, "KV/Range", RANGE, GO));
    if (streams.at(-1)!.error === REDIRECTED) streams.push(watch(GO));
  }
  assert.ok(reads.length > 20 && reads.length < 60, `${reads.length} reads`);
  assert.ok(streams.length > 10 && streams.length < 25, `${streams.length} streams`);
  assert.ok(streams.at(-2)!.isCreated);
});

test("an idle watch on a compacted store moves with a revision at which it can resume", async () => {
  const { leader, isolate, call, put, watch, run } = await setUp();
  const [notified, plain, foreign] = [watch(GO, true), watch(GO), watch({})];
  await run(50);
  put(leader);
  await run(50);
  call(leader, "KV/Compact", pb.encodeCompactionRequest({ revision: 2 }));
  await run(200);
  const recent = watch(GO);
  isolate();
  await run(2600);
  assert.deepEqual([notified.progress, notified.error], [[2], REDIRECTED]);
  assert.deepEqual([recent.progress, recent.error], [[], REDIRECTED]);
  assert.deepEqual([plain.progress, plain.error], [[], ""]);
  await run(30_000);
  assert.deepEqual([plain.progress, plain.error], [[2], REDIRECTED]);
  assert.equal(foreign.error, "");
});

/** Lease 1 holds a lock, and lease 2 is ready to wait for it. */
async function setUpLock() {
  const fixture = await setUp();
  const { leader, call, run } = fixture;
  for (const ID of [1n, 2n])
    call(leader, "Lease/LeaseGrant", pb.encodeLeaseGrantRequest({ ID, TTL: 100 }));
  await run(100);
  call(leader, LOCK, lockRequest(1n));
  await run(100);
  return fixture;
}

for (const [caller, metadata, error] of [
  ["Go's client", GO, ""],
  ["a caller that requires a leader", REQUIRE_LEADER, errorTable.TimeoutDueToConnectionLost.text],
  ["a caller that asks to be moved", { "kvorum-redirect": "true" }, REDIRECTED],
] as const) {
  test(`the Lock call of ${caller} ${error ? "fails in" : "outlasts"} a partition`, async () => {
    const { leader, victim, isolate, heal, call, run } = await setUpLock();
    const waiter = call(victim, LOCK, lockRequest(2n), metadata);
    await run(100);
    isolate();
    await run(20_000);
    call(leader, "Lease/LeaseRevoke", pb.encodeLeaseRevokeRequest({ ID: 1n }));
    heal();
    await run(3000);
    assert.deepEqual([waiter.error, waiter.elapsedMs < Infinity], [error, true]);
    assert.equal(leader.life!.member!.store.lessor.keysCount(2n), error ? 0 : 1);
  });
}

for (const isLate of [false, true]) {
  test(`next to Go etcd, a ${isLate ? "late" : "prompt"} withdrawal is ${isLate ? "dropped" : "applied"}`, async () => {
    const { cluster, network, leader, victim, run } = await setUpLock();
    for (const name of ["peersClaimLockKeys", "votersClaimLockKeys"])
      Object.defineProperty(victim.life!.member!.replica, name, { value: false });
    const receiver = { responded() {}, failed() {}, lost() {} };
    const cancel = cluster
      .connect(victim)!
      .unary(LOCK, lockRequest(2n), { timeoutMs: null }, receiver);
    await run(100);
    if (isLate) network.clog(victim.name, leader.name, 900);
    cancel();
    await run(10_000);
    assert.equal(leader.life!.member!.store.lessor.keysCount(2n), isLate ? 1 : 0);
  });
}

test("slow disks on all members cause no redirects", async () => {
  const { cluster, call, run } = await setUp();
  const setSyncMs = (syncMs: number) => {
    for (const [index, { disk }] of cluster.members.entries())
      disk.settings = { ...disk.settings, slowSyncEvery: 1, slowSyncMs: syncMs * (1 + index / 10) };
  };
  const results = [];
  for (let step = 0; step < 200; step++) {
    setSyncMs(step < 10 ? 100 : 2500);
    for (const member of cluster.members)
      results.push(call(member, "KV/Put", PUT, GO), call(member, "KV/Range", RANGE, GO));
    await run(200);
  }
  assert.equal(results.filter(({ error }) => error === REDIRECTED).length, 0);
});

for (const membersCount of [3, 5]) {
  test(`${membersCount} members elect a leader although every quorum includes a slow disk`, async () => {
    const { cluster, leader, followers, run } = await start(membersCount);
    for (const { disk } of followers.slice(followers.length / 2)) {
      disk.settings = { ...disk.settings, slowSyncEvery: 1, slowSyncMs: 4500 };
    }
    cluster.crash(leader, "power");
    await run(30_000);
    assert.notEqual(cluster.leader(), null);
  });
}
