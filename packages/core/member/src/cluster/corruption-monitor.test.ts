import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import type { PeerHash } from "@kvorum/peer";
import { RequestError } from "@kvorum/proto";
import type { StoredHash } from "@kvorum/store";
import { FakePeerRequests, recordLog } from "../testing/fakes.ts";
import { CorruptionMonitor, checkBeforeServing } from "./corruption-monitor.ts";

const OWN = 0xan;

/**
 * The local member's state in a fake cluster. `cluster()` takes the peers' responses separately, in
 * `others`, keyed by member ID.
 */
interface Cluster {
  own: StoredHash[];
  stored: StoredHash[];
  isLeader: boolean;
  read: () => Promise<void>;
}

const hashed = (hash: number, hashRevision = 5, compactRevision = 2): StoredHash => ({
  hash,
  hashRevision,
  compactRevision,
});
const told = (hash: number, fields: Partial<PeerHash> = {}): PeerHash => ({
  hash,
  revision: 5,
  compactRevision: 2,
  hashRevision: 5,
  ...fields,
});

function cluster(
  others: { readonly [id: number]: (revision: number) => PeerHash | Promise<PeerHash> },
  state: Partial<Cluster> = {},
) {
  const full: Cluster = {
    own: [hashed(1)],
    stored: [],
    isLeader: true,
    read: async () => {},
    ...state,
  };
  const requests = new FakePeerRequests();
  for (const [id, hashKv] of Object.entries(others))
    requests.responses.set(`http://${id}`, { hashKv });
  const { log, lines } = recordLog();
  const time = new FakeTime();
  const alarms: bigint[] = [];
  const failures: unknown[] = [];
  const ids = [OWN, ...Object.keys(others).map(BigInt)];
  const ports = {
    ownId: OWN,
    members: () => ids.map((id) => ({ id, peerUrls: [`http://${id}`] })),
    hashNow: async () => (full.own.length > 1 ? full.own.shift()! : full.own[0]!),
    requests,
    timeoutMs: 7000,
    log,
    timers: time,
    isLeader: () => full.isLeader,
    linearizableRead: () => full.read(),
    storedHashes: () => full.stored,
    raiseAlarm: (id: bigint) => void alarms.push(id),
    failed: (error: unknown) => void failures.push(error),
  };
  const options = { periodicMs: 10_000, compactHashMs: 60_000 };
  const monitor = new CorruptionMonitor(ports, options);
  return { ports, requests, lines, time, alarms, failures, monitor, state: full };
}

const failWith = (code: "FutureRev" | "Compacted" | "ClusterIDMismatch") => (): PeerHash => {
  throw new RequestError(code);
};

test("checkBeforeServing() passes when all members agree at the local revision", async () => {
  const { ports, requests, lines } = cluster({ 1: () => told(1), 2: () => told(1) });
  assert.equal(await checkBeforeServing(ports), null);
  assert.deepEqual(requests.requested, ["hashKv(5) http://1", "hashKv(5) http://2"]);
  assert.equal(lines.at(-1), "info: initial corruption checking passed; no corruption");
});

test("checkBeforeServing() prevents startup if a peer's hash differs at the same compact revision", async () => {
  const { ports } = cluster({ 1: () => told(1), 2: () => told(9) });
  assert.equal(await checkBeforeServing(ports), "a found data inconsistency with peers");
});

test("checkBeforeServing() only logs inconclusive results", async () => {
  const { ports, lines } = cluster({
    1: () => told(9, { compactRevision: 3 }),
    2: failWith("FutureRev"),
    3: failWith("Compacted"),
    4: failWith("ClusterIDMismatch"),
  });
  ports.requests.responses.delete("http://1");
  assert.equal(await checkBeforeServing(ports), null);
  assert.deepEqual(
    lines.filter((line) => line.startsWith("warn") && !line.includes("hash kv request")),
    [
      "warn: cannot fetch hash from slow remote peer",
      "warn: cannot fetch hash from remote peer; local member is behind",
      "warn: cluster ID mismatch",
    ],
  );
  ports.requests.responses.set("http://1", { hashKv: () => told(9, { compactRevision: 3 }) });
  assert.equal(await checkBeforeServing(ports), null);
  assert.ok(lines.includes("warn: found different compact revision values from remote peer"));
});

test("checkPeriodically() accepts members that agree or are behind", async () => {
  const { monitor, alarms, lines } = cluster(
    {
      1: () => told(1),
      2: () => told(7, { compactRevision: 1, revision: 4 }),
      3: failWith("FutureRev"),
    },
    { own: [hashed(1), hashed(3, 6, 4)] },
  );
  await monitor.checkPeriodically();
  assert.deepEqual(alarms, []);
  assert.equal(lines.at(-1), "info: finished peer corruption check");
});

test("checkPeriodically() raises one alarm, for the first mismatch", async () => {
  const rows: readonly (readonly [StoredHash[], PeerHash, bigint])[] = [
    [[hashed(1), hashed(2)], told(9), OWN],
    [[hashed(1)], told(1, { revision: 6 }), 1n],
    [[hashed(1)], told(1, { compactRevision: 3 }), 1n],
    [[hashed(1)], told(2), 1n],
  ];
  for (const [own, response, accused] of rows) {
    const { monitor, alarms } = cluster({ 1: () => response, 2: () => told(8) }, { own });
    await monitor.checkPeriodically();
    assert.deepEqual(alarms, [accused]);
  }
});

test("checkPeriodically() reads the second hash only after the linearizable read", async () => {
  const { monitor, alarms, state } = cluster({ 1: () => told(1, { revision: 8 }) });
  state.own = [hashed(1), hashed(1, 5)];
  state.read = async () => {
    state.own = [hashed(4, 9)];
  };
  await monitor.checkPeriodically();
  assert.deepEqual(alarms, []);
});

test("CorruptionMonitor checks periodically, and only on the leader", async () => {
  const { monitor, time, requests, state, lines, failures } = cluster({ 1: () => told(1) });
  monitor.start();
  state.isLeader = false;
  await time.advanceSettled(30_000);
  assert.deepEqual(requests.requested, []);
  state.isLeader = true;
  await time.advanceSettled(10_000);
  assert.equal(requests.requested.length, 1);
  state.read = () => Promise.reject(new RequestError("LeaderChanged"));
  await time.advanceSettled(10_000);
  assert.ok(lines.includes("warn: failed to check hash KV: etcdserver: leader changed"));
  state.read = () => Promise.reject(new TypeError("bug"));
  await time.advanceSettled(10_000);
  assert.equal(failures.length, 1);
  monitor.stop();
  assert.equal(time.waitingCount, 0);
});

test("CorruptionMonitor starts no timer for a disabled check", () => {
  const { ports, time } = cluster({});
  new CorruptionMonitor(ports, { periodicMs: 0, compactHashMs: 0 }).start();
  assert.equal(time.waitingCount, 0);
});

test("checkCompactHashes() stops at the newest hash on which the whole cluster agrees", async () => {
  const { monitor, requests, alarms, state, lines } = cluster(
    { 1: () => told(1), 2: () => told(1) },
    { stored: [hashed(1, 9), hashed(1, 8)] },
  );
  await monitor.checkCompactHashes();
  assert.deepEqual(requests.requested, ["hashKv(9) http://1", "hashKv(9) http://2"]);
  await monitor.checkCompactHashes();
  assert.equal(requests.requested.length, 2);
  state.stored = [hashed(1, 12), ...state.stored];
  await monitor.checkCompactHashes();
  assert.deepEqual(requests.requested.slice(2), ["hashKv(12) http://1", "hashKv(12) http://2"]);
  assert.deepEqual(alarms, []);
  assert.ok(lines.includes("info: successfully checked hash on whole cluster"));
});

test("checkCompactHashes() falls back to an older hash if some members could not be compared", async () => {
  const { monitor, requests, alarms } = cluster(
    {
      1: () => told(1),
      2: (revision) => told(1, { compactRevision: revision === 9 ? 3 : 2 }),
    },
    { stored: [hashed(1, 9), hashed(1, 8), hashed(1, 7)] },
  );
  await monitor.checkCompactHashes();
  assert.deepEqual(
    requests.requested.map((requested) => requested.slice(0, 9)),
    ["hashKv(9)", "hashKv(9)", "hashKv(8)", "hashKv(8)"],
  );
  assert.deepEqual(alarms, []);
});

test("checkCompactHashes() raises an alarm for each member that differs from the majority, even the leader", async () => {
  const follower = cluster({ 1: () => told(2), 2: () => told(1) }, { stored: [hashed(1, 9)] });
  await follower.monitor.checkCompactHashes();
  assert.deepEqual(follower.alarms, [1n]);
  const leader = cluster({ 1: () => told(2), 2: () => told(2) }, { stored: [hashed(1, 9)] });
  await leader.monitor.checkCompactHashes();
  assert.deepEqual(leader.alarms, [OWN]);
  const several = cluster(
    { 1: () => told(2), 2: () => told(1), 3: () => told(3), 4: () => told(1) },
    { stored: [hashed(1, 9), hashed(1, 8)] },
  );
  await several.monitor.checkCompactHashes();
  assert.deepEqual(several.alarms, [1n, 3n]);
});

test("checkCompactHashes() raises an alarm with member ID 0 if there is no majority", async () => {
  const pair = cluster({ 1: () => told(2) }, { stored: [hashed(1, 9)] });
  await pair.monitor.checkCompactHashes();
  assert.deepEqual(pair.alarms, [0n]);
  const silent = cluster(
    { 1: () => told(2), 2: failWith("FutureRev") },
    { stored: [hashed(1, 9)] },
  );
  await silent.monitor.checkCompactHashes();
  assert.deepEqual(silent.alarms, [0n]);
});

test("CorruptionMonitor raises no alarm after it is stopped", async () => {
  const { monitor, alarms } = cluster({ 1: () => told(2) }, { stored: [hashed(1, 9)] });
  const checks = [monitor.checkPeriodically(), monitor.checkCompactHashes()];
  monitor.stop();
  await Promise.all(checks);
  assert.deepEqual(alarms, []);
});

test("checkPeriodically() accepts a matching member at exactly the leader's revision", async () => {
  const { monitor, alarms } = cluster({ 1: () => told(1) });
  await monitor.checkPeriodically();
  assert.deepEqual(alarms, []);
});

test("checkCompactHashes() is inconclusive in a single-member cluster", async () => {
  const { monitor, alarms, lines } = cluster({}, { stored: [hashed(1, 9), hashed(1, 8)] });
  await monitor.checkCompactHashes();
  assert.deepEqual(alarms, []);
  assert.deepEqual(lines, ["info: finished compaction hash check"]);
});
