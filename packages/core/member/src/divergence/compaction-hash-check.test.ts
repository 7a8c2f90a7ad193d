import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import type { PeerHash } from "@kvorum/peer";
import { RequestError } from "@kvorum/proto";
import type { StoredHash } from "@kvorum/store";
import { FakePeerRequests, recordLog } from "../testing/fakes.ts";
import { CompactionHashCheck } from "./compaction-hash-check.ts";

const OWN = 0xan;

/**
 * The local member's state in a fake cluster. `cluster()` takes the peers' responses separately, in
 * `others`, keyed by member ID.
 */
interface Cluster {
  stored: StoredHash[];
  isLeader: boolean;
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
    stored: [],
    isLeader: true,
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
    requests,
    timeoutMs: 7000,
    log,
    timers: time,
    isLeader: () => full.isLeader,
    storedHashes: () => full.stored,
    raiseAlarm: (id: bigint) => void alarms.push(id),
    failed: (error: unknown) => void failures.push(error),
  };
  const monitor = new CompactionHashCheck(ports, 60_000);
  return { ports, requests, lines, time, alarms, failures, monitor, state: full };
}

test("the check runs periodically, and only on the leader", async () => {
  for (const isLeader of [false, true]) {
    const { monitor, time, alarms } = cluster(
      { 1: () => told(2) },
      { isLeader, stored: [hashed(1)] },
    );
    monitor.start();
    await time.advanceSettled(120_000);
    assert.deepEqual(alarms, isLeader ? [0n, 0n] : []);
    monitor.stop();
    assert.equal(time.waitingCount, 0);
  }
});

test("a disabled check starts no timer", () => {
  const { ports, time } = cluster({});
  new CompactionHashCheck(ports, 0).start();
  assert.equal(time.waitingCount, 0);
});

const failWith = (code: "FutureRev" | "Compacted" | "ClusterIDMismatch") => (): PeerHash => {
  throw new RequestError(code);
};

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

test("CompactionHashCheck raises no alarm after it is stopped", async () => {
  const { monitor, alarms } = cluster({ 1: () => told(2) }, { stored: [hashed(1, 9)] });
  const checks = monitor.checkCompactHashes();
  monitor.stop();
  await checks;
  assert.deepEqual(alarms, []);
});

test("checkCompactHashes() is inconclusive in a single-member cluster", async () => {
  const { monitor, alarms, lines } = cluster({}, { stored: [hashed(1, 9), hashed(1, 8)] });
  await monitor.checkCompactHashes();
  assert.deepEqual(alarms, []);
  assert.deepEqual(lines, ["info: finished compaction hash check"]);
});
