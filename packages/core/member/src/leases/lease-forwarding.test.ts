import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime, settled } from "@kvorum/base/testing";
import { PeerLease, PeerRequestError } from "@kvorum/peer";
import { type ErrorCode, RequestError } from "@kvorum/proto";
import type { RenewOutcome } from "@kvorum/store";
import { FakePeerRequests } from "../testing/fakes.ts";
import { LeaseForwarding } from "./lease-forwarding.ts";

const URL = "http://leader";
const ID = 7n;
const WANTED = () => true;
/** The encoded `keys` field of a LeaseTimeToLiveResponse. */
const KEYS = Uint8Array.of(0x2a, 2, 0x61, 0xff);

function member() {
  const time = new FakeTime();
  const requests = new FakePeerRequests();
  const state = {
    isLeader: false,
    leaderUrls: [URL] as readonly string[] | null,
    committed: 10,
    applied: 10,
    isPrimary: true,
    exists: true,
    outcome: 60 as RenewOutcome,
    outcomes: new Map<bigint, RenewOutcome>(),
    hasCheckpoint: false,
    revoking: new Set<bigint>(),
    settled: [] as (() => void)[],
    forgotten: [] as bigint[],
    confirm: (_waitsForApply: boolean) => Promise.resolve(true),
    listingSteps: 0,
    /** Runs between two steps of a job. */
    between: () => {},
  };
  const leases = new LeaseForwarding({
    clock: time,
    timers: time,
    requests,
    lessor: () => ({
      isPrimary: state.isPrimary,
      exists: () => state.exists,
      renew: (id) => state.outcomes.get(id) ?? state.outcome,
      timeToLive: () => (state.exists ? { remainingSeconds: 30, grantedTtlSeconds: 60 } : null),
      *packedKeysOf() {
        for (; state.listingSteps > 0; state.listingSteps--) yield;
        return state.exists ? KEYS : null;
      },
      hasCheckpoint: () => state.hasCheckpoint,
      whenSettled: (_id, callback) => void state.settled.push(callback),
    }),
    isLeader: () => state.isLeader,
    leaderUrls: () => state.leaderUrls,
    committedIndex: () => state.committed,
    appliedIndex: () => state.applied,
    isSoleLeader: () => false,
    confirmLeading: ({ waitsForApply }) => state.confirm(waitsForApply),
    clearCheckpoints: async (ids) => void state.forgotten.push(...ids),
    runSliced: async (job) => {
      for (;;) {
        const step = job.next();
        if (step.done === true) return step.value;
        state.between();
      }
    },
    stepKeys: 1,
    requestTimeoutMs: 7000,
    isRevoking: (id) => state.revoking.has(id),
  });
  return { time, requests, state, leases };
}

/** Tracks a promise's outcome: "waiting", its value, or the error code of its rejection. */
function watched<T>(promise: Promise<T>): { outcome: T | ErrorCode | "waiting" } {
  const watch: { outcome: T | ErrorCode | "waiting" } = { outcome: "waiting" };
  promise.then(
    (value) => {
      watch.outcome = value;
    },
    (error: unknown) => {
      assert.ok(error instanceof RequestError, String(error));
      watch.outcome = error.code;
    },
  );
  return watch;
}

const lease = new PeerLease({
  id: ID,
  ttl: 30,
  grantedTtl: 60,
  packedKeys: new Uint8Array(0),
});

test("renew() on a follower forwards to the leader with the full request timeout", async () => {
  const { requests, leases } = member();
  requests.responses.set(URL, { renewLease: () => 60 });
  assert.equal(await leases.renew(ID, WANTED), 60);
  assert.deepEqual(requests.requested, [`renewLease ${URL}`]);
  assert.deepEqual(requests.timeoutsMs, [7000]);
});

test("renew() retries every 50 ms until a new leader responds", async () => {
  const { requests, leases, state, time } = member();
  const renewed = watched(leases.renew(ID, WANTED));
  await time.advanceSettled(100);
  assert.equal(requests.requested.length, 3);
  assert.deepEqual(requests.timeoutsMs, [7000, 6950, 6900]);
  requests.responses.set(URL, {
    renewLease: () => {
      throw new RequestError("NotPrimaryLessor");
    },
  });
  await time.advanceSettled(50);
  requests.responses.set(URL, {
    renewLease: () => {
      throw new RequestError("TimeoutWaitAppliedIndex");
    },
  });
  await time.advanceSettled(50);
  assert.equal(renewed.outcome, "waiting");
  state.leaderUrls = ["http://other"];
  requests.responses.set("http://other", { renewLease: () => 60 });
  await time.advanceSettled(50);
  assert.equal(renewed.outcome, 60);
  assert.equal(time.waitingCount, 0);
});

test("renew() forwards to the new leader if the old one never responds", async () => {
  const { requests, leases, state, time } = member();
  requests.responses.set(URL, { renewLease: () => new Promise(() => {}) });
  requests.responses.set("http://other", { renewLease: () => 60 });
  const renewed = watched(leases.renew(ID, WANTED));
  await time.advanceSettled(1000);
  assert.equal(renewed.outcome, "waiting");
  state.leaderUrls = ["http://other"];
  leases.leaderChanged();
  await time.advanceSettled(50);
  assert.equal(renewed.outcome, 60);
});

test("renew() passes on the leader's LeaseNotFound", async () => {
  const { requests, leases } = member();
  requests.responses.set(URL, {
    renewLease: () => {
      throw new RequestError("LeaseNotFound");
    },
  });
  const renewed = watched(leases.renew(ID, WANTED));
  await settled();
  assert.equal(renewed.outcome, "LeaseNotFound");
});

test("a leader returns LeaseNotFound only after a quorum has confirmed its leadership", async () => {
  const { leases, state } = member();
  state.isLeader = true;
  state.outcome = "unknown";
  state.exists = false;
  state.confirm = () => Promise.resolve(false);
  const codes = async (): Promise<unknown[]> => {
    const requested = [leases.renewHere(ID), leases.timeToLiveHere({ id: ID, keys: false })];
    const results = requested.map((promise) => watched<unknown>(promise));
    await settled();
    return results.map(({ outcome }) => outcome);
  };
  assert.deepEqual(await codes(), ["NotPrimaryLessor", "NotPrimaryLessor"]);
  state.confirm = () => Promise.resolve(true);
  assert.deepEqual(await codes(), ["LeaseNotFound", "LeaseNotFound"]);
  // The entry that grants the lease is applied while leadership is being confirmed.
  state.confirm = () => {
    state.outcome = 60;
    state.exists = true;
    return Promise.resolve(true);
  };
  assert.equal(await leases.renewHere(ID), 60);
});

test("a leader acknowledges a renewal only after a quorum has confirmed its leadership", async () => {
  const { leases, state, requests, time } = member();
  state.isLeader = true;
  assert.equal(leases.renewNow(ID), null);
  const confirmations: ((isLeading: boolean) => void)[] = [];
  state.confirm = () => new Promise((resolve) => void confirmations.push(resolve));
  const [client, peer] = [watched(leases.renew(ID, WANTED)), watched(leases.renewHere(ID))];
  await settled();
  assert.deepEqual([client.outcome, peer.outcome], ["waiting", "waiting"]);
  state.isLeader = false;
  requests.responses.set(URL, { renewLease: () => 60 });
  for (const resolve of confirmations) resolve(false);
  await settled();
  await time.advanceSettled(50);
  assert.deepEqual([client.outcome, peer.outcome], [60, "NotPrimaryLessor"]);
  assert.deepEqual(requests.requested, [`renewLease ${URL}`]);
});

test("renew() fails after the request timeout, with or without a leader", async () => {
  const silent = member();
  const first = watched(silent.leases.renew(ID, WANTED));
  await silent.time.advanceSettled(6999);
  assert.equal(first.outcome, "waiting");
  await silent.time.advanceSettled(1);
  assert.equal(first.outcome, "Timeout");
  const leaderless = member();
  leaderless.state.leaderUrls = null;
  const second = watched(leaderless.leases.renew(ID, WANTED));
  await leaderless.time.advanceSettled(7000);
  assert.equal(second.outcome, "NoLeader");
  assert.deepEqual(leaderless.requests.requested, []);
});

test("renew() continues locally if this member becomes the leader", async () => {
  const { requests, leases, state, time } = member();
  requests.responses.set(URL, {
    renewLease: () => {
      state.isLeader = true;
      state.outcome = "not primary";
      throw new PeerRequestError("broken");
    },
  });
  const renewed = watched(leases.renew(ID, WANTED));
  await time.advanceSettled(50);
  assert.equal(renewed.outcome, "waiting");
  state.outcome = 60;
  await time.advanceSettled(50);
  assert.equal(renewed.outcome, 60);
});

test("renew() stops retrying when the caller cancels or the member stops", async () => {
  const gone = member();
  let isWanted = true;
  const first = watched(gone.leases.renew(ID, () => isWanted));
  await gone.time.advanceSettled(100);
  isWanted = false;
  await gone.time.advanceSettled(50);
  assert.equal(first.outcome, "Canceled");
  const stopping = member();
  const second = watched(stopping.leases.renew(ID, WANTED));
  await settled();
  stopping.leases.stop();
  await settled();
  assert.equal(second.outcome, "Stopped");
  assert.equal(stopping.time.waitingCount, 0);
});

test("renewHere() renews on the leader and clears the lease's checkpoint", async () => {
  const { leases, state } = member();
  state.isLeader = true;
  assert.equal(await leases.renewHere(ID), 60);
  assert.deepEqual(state.forgotten, []);
  state.hasCheckpoint = true;
  await leases.renewHere(ID);
  assert.deepEqual(state.forgotten, [ID]);
  state.outcome = "unknown";
  await assert.rejects(leases.renewHere(ID), { code: "LeaseNotFound" });
  assert.deepEqual(state.forgotten, [ID]);
  state.outcome = "not primary";
  await assert.rejects(leases.renewHere(ID), { code: "NotPrimaryLessor" });
  state.isLeader = false;
  await assert.rejects(leases.renewHere(ID), { code: "NotPrimaryLessor" });
});

test("renewHere() waits for an expired lease to be revoked", async () => {
  const { leases, state } = member();
  state.isLeader = true;
  state.outcome = "expired";
  const revoked = watched(leases.renewHere(ID));
  await settled();
  assert.equal(revoked.outcome, "waiting");
  state.outcome = "unknown";
  state.settled.pop()!();
  await settled();
  assert.equal(revoked.outcome, "LeaseNotFound");
  state.outcome = "expired";
  const demoted = watched(leases.renewHere(ID));
  await settled();
  state.isLeader = false;
  state.settled.pop()!();
  await settled();
  assert.equal(demoted.outcome, "NotPrimaryLessor");
});

test("renewHere() waits up to one second for an entry that may grant the lease", async () => {
  const { leases, state, time } = member();
  state.isLeader = true;
  state.exists = false;
  state.applied = 9;
  const renewed = watched(leases.renewHere(ID));
  await time.advanceSettled(500);
  assert.equal(renewed.outcome, "waiting");
  state.committed = 20;
  state.applied = 10;
  await time.advanceSettled(5);
  assert.equal(renewed.outcome, 60);
  const late = watched(leases.renewHere(ID));
  await time.advanceSettled(999);
  assert.equal(late.outcome, "waiting");
  await time.advanceSettled(6);
  assert.equal(late.outcome, "TimeoutWaitAppliedIndex");
  assert.equal(time.waitingCount, 0);
});

test("renewHere() renews a known lease without waiting for unapplied entries", async () => {
  const { leases, state, time } = member();
  state.isLeader = true;
  state.applied = 9;
  assert.equal(await leases.renewHere(ID), 60);
  state.exists = false;
  const renewed = watched(leases.renewHere(ID));
  await time.advanceSettled(10);
  assert.equal(renewed.outcome, "waiting");
  state.applied = 10;
  await time.advanceSettled(10);
  assert.equal(renewed.outcome, 60);
});

test("timeToLive() is served locally or forwarded to the leader", async () => {
  const { leases, state, requests } = member();
  requests.responses.set(URL, { timeToLive: () => lease });
  assert.equal(await leases.timeToLive({ id: ID, keys: false }, WANTED), lease);
  state.isLeader = true;
  assert.deepEqual(
    { ...(await leases.timeToLive({ id: ID, keys: true }, WANTED)) },
    {
      ...lease,
      packedKeys: KEYS,
    },
  );
  assert.deepEqual(await leases.timeToLive({ id: ID, keys: false }, WANTED), lease);
  state.exists = false;
  await assert.rejects(leases.timeToLive({ id: ID, keys: false }, WANTED), {
    code: "LeaseNotFound",
  });
});

test("timeToLive() reports a demotion during the call to both clients and peers", async () => {
  const { leases, state, time } = member();
  state.isLeader = true;
  state.applied = 9;
  const query = { id: ID, keys: false };
  const client = watched(leases.timeToLive(query, WANTED));
  const other = watched(leases.timeToLiveHere(query));
  await time.advanceSettled(5);
  state.isLeader = false;
  state.isPrimary = false;
  state.applied = 10;
  await time.advanceSettled(5);
  assert.deepEqual([client.outcome, other.outcome], ["LeaderChanged", "NotPrimaryLessor"]);
});

test("a deposed leader does not report a lease that it still has", async () => {
  const { leases, state } = member();
  state.isLeader = true;
  state.confirm = () => Promise.resolve(false);
  await assert.rejects(leases.timeToLiveHere({ id: ID, keys: false }), {
    code: "NotPrimaryLessor",
  });
});

test("requests to a new leader wait until its lessor is promoted", async () => {
  const { leases, state, time } = member();
  state.isLeader = true;
  state.isPrimary = false;
  state.outcome = "not primary";
  const found = watched(leases.timeToLive({ id: ID, keys: false }, WANTED));
  const renewed = watched(leases.renew(ID, WANTED));
  await time.advanceSettled(500);
  assert.deepEqual([found.outcome, renewed.outcome], ["waiting", "waiting"]);
  state.isPrimary = true;
  state.outcome = 60;
  await time.advanceSettled(50);
  assert.deepEqual([found.outcome, renewed.outcome], [lease, 60]);
});

test("timeToLive() stops listing keys when the caller cancels or the member loses leadership", async () => {
  const { leases, state } = member();
  state.isLeader = true;
  const query = { id: ID, keys: true };
  let isWanted = true;
  state.listingSteps = 3;
  state.between = () => {
    isWanted = false;
  };
  await assert.rejects(
    leases.timeToLive(query, () => isWanted),
    { code: "Canceled" },
  );
  assert.equal(state.listingSteps, 3, "the listing stops after one step");
  // A snapshot from another leader is about to replace the store.
  state.between = () => {
    throw new RequestError("Stopped");
  };
  await assert.rejects(leases.timeToLiveHere(query), { code: "NotPrimaryLessor" });
  await assert.rejects(leases.timeToLive(query, WANTED), { code: "LeaderChanged" });
});

test("timeToLive() retries if the keys in a peer's response cannot be decoded", async () => {
  const { leases, requests, time } = member();
  const responses = [KEYS.subarray(0, 3), KEYS];
  requests.responses.set(URL, {
    timeToLive: () => new PeerLease({ ...lease, packedKeys: responses.shift()! }),
  });
  const requested = leases.timeToLive({ id: ID, keys: true }, WANTED);
  await time.advanceSettled(50);
  assert.deepEqual((await requested).packedKeys, KEYS);
  assert.equal(requests.requested.length, 2);
});

/** A leader, and a follower that forwards batches to it. */
function pair() {
  const leader = member();
  leader.state.isLeader = true;
  const follower = member();
  follower.requests.responses.set(URL, {
    renewLeases: (batch) => leader.leases.renewBatchHere(batch),
  });
  return { leader, follower };
}

for (const role of ["leader", "follower"] as const) {
  test(`all renewals that wait on a ${role} are confirmed in one round`, async () => {
    const members = pair();
    const round: ((isLeading: boolean) => void)[] = [];
    members.leader.state.confirm = () => new Promise((resolve) => void round.push(resolve));
    const renewals = Array.from({ length: 10_000 }, (_, id) =>
      watched(members[role].leases.renew(BigInt(id), WANTED)),
    );
    await settled();
    assert.ok(renewals.every(({ outcome }) => outcome === "waiting"));
    assert.equal(round.length, 2);
    for (const resolve of round) resolve(true);
    await settled();
    assert.ok(renewals.every(({ outcome }) => outcome === 60));
  });

  test(`a renewal on a ${role} waits only for an unapplied revocation of its own lease`, async () => {
    const members = pair();
    const { state } = members.leader;
    let apply = (): void => {};
    const applied = new Promise<boolean>((resolve) => {
      apply = () => resolve(true);
    });
    state.confirm = (waitsForApply) => (waitsForApply ? applied : Promise.resolve(true));
    state.revoking = new Set([1n, 2n]);
    const renewals = [1n, 2n, 3n].map((id) => watched(members[role].leases.renew(id, WANTED)));
    const outcomes = () => renewals.map(({ outcome }) => outcome);
    await settled();
    assert.deepEqual(outcomes(), ["waiting", "waiting", 60]);
    // The second revocation is denied.
    state.outcomes.set(1n, "unknown");
    apply();
    await settled();
    assert.deepEqual(outcomes(), ["LeaseNotFound", 60, 60]);
  });

  test(`unknown and expired leases do not delay other renewals on a ${role}`, async () => {
    const members = pair();
    const { state } = members.leader;
    const applies: ((isLeading: boolean) => void)[] = [];
    state.confirm = (waitsForApply) =>
      new Promise((resolve) => (waitsForApply ? void applies.push(resolve) : resolve(true)));
    state.outcomes.set(1n, "unknown").set(2n, "expired");
    const renewals = [1n, 2n, 3n].map((id) => watched(members[role].leases.renew(id, WANTED)));
    const outcomes = async () => {
      await members[role].time.advanceSettled(100);
      return renewals.map(({ outcome }) => outcome);
    };
    assert.deepEqual(await outcomes(), ["waiting", "waiting", 60]);
    applies.pop()!(true);
    assert.deepEqual(await outcomes(), ["LeaseNotFound", "waiting", 60]);
    state.confirm = () => Promise.resolve(true);
    state.outcomes.set(2n, "unknown");
    assert.deepEqual(await outcomes(), ["LeaseNotFound", "LeaseNotFound", 60]);
  });
}

test("a batch clears the checkpoints of its leases before it is acknowledged", async () => {
  const { leader, follower } = pair();
  leader.state.hasCheckpoint = true;
  assert.deepEqual(
    await Promise.all([1n, 2n].map((id) => follower.leases.renew(id, WANTED))),
    [60, 60],
  );
  assert.deepEqual(leader.state.forgotten, [1n, 2n]);
});

test("a follower returns to batches when a leader that rejects them is replaced", async () => {
  const { leases, requests } = member();
  requests.responses.set(URL, { renewLease: () => 60 });
  assert.deepEqual([await leases.renew(ID, WANTED), leases.isBatching], [60, false]);
  requests.responses.set(URL, { renewLeases: () => [30] });
  leases.leaderChanged();
  assert.deepEqual([await leases.renew(ID, WANTED), leases.isBatching], [30, true]);
});
