import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { settled } from "@kvorum/base/testing";
import { CallFailure } from "@kvorum/transport";
import { rejection, SmallEtcd } from "../testing/small-etcd.ts";
import { Election, type Leadership } from "./election.ts";
import { leadUntilDone } from "./leader-loop.ts";

const unavailable = (): never => {
  throw new CallFailure({ status: 14, message: "unavailable", isSent: true });
};

/** Starts `Election.run()`. The `n`th leadership runs `steps[n]`, and any later one returns immediately. */
function start(etcd: SmallEtcd, ...steps: ((leadership: Leadership) => unknown)[]) {
  const { store, client } = etcd.connect(null, { callTimeoutMs: 5_000 });
  const stop = new AbortController();
  const terms: Leadership[] = [];
  const done = new Election(store, "e").run(
    "me",
    (leadership) => steps[terms.push(leadership) - 1]?.(leadership),
    { signal: stop.signal, ttlSeconds: 3 },
  );
  return { store, client, stop, terms, done };
}

const untilAborted = ({ signal }: Leadership) => once(signal, "abort");
const revokeLeases = (etcd: SmallEtcd) => [...etcd.leases.keys()].map((id) => etcd.endLease(id));

test("Election.run() resigns and resolves when the work returns", async () => {
  const etcd = new SmallEtcd();
  const { terms, done, stop } = start(etcd);
  await done;
  assert.deepEqual([terms.length, etcd.keys, etcd.leases.size], [1, [], 0]);
  assert.deepEqual(getEventListeners(stop.signal, "abort"), []);
});

for (const [how, work] of Object.entries({
  returns: untilAborted,
  "throws an AbortError": ({ signal }: Leadership) => sleep(1e9, null, { signal }),
  "throws the signal's reason": (one: Leadership) =>
    untilAborted(one).then(() => one.signal.throwIfAborted()),
})) {
  test(`Election.run() campaigns again after a loss, if the work ${how}`, async () => {
    const etcd = new SmallEtcd();
    const { terms, done } = start(etcd, work);
    await settled();
    revokeLeases(etcd);
    await etcd.time.advanceSettled(5_000);
    await done;
    assert.equal(terms.length, 2);
    assert.ok(terms[1]!.token > terms[0]!.token);
  });
}

test("Election.run() campaigns again if the work returns before the loss is reported", async () => {
  const etcd = new SmallEtcd();
  const { terms, done } = start(etcd, () => revokeLeases(etcd));
  await etcd.time.advanceSettled(1_000);
  await done;
  assert.equal(terms.length, 2);
});

test("Election.run() does not start the work if the lease expired as the campaign won", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const terms: Leadership[] = [];
  const campaign = async (): Promise<Leadership> => {
    const leadership = await new Election(store, "e").campaign("me", { ttlSeconds: 3 });
    if (terms.push(leadership) > 1) return leadership;
    revokeLeases(etcd);
    await untilAborted(leadership);
    return leadership;
  };
  const wasHeld: boolean[] = [];
  const done = leadUntilDone(store, campaign, ({ isHeld }) => wasHeld.push(isHeld));
  await etcd.time.advanceSettled(5_000);
  await done;
  assert.deepEqual([terms.length, wasHeld], [2, [true]]);
});

test("Election.run() does not campaign again before the work has settled", async () => {
  const etcd = new SmallEtcd();
  const { terms, done } = start(
    etcd,
    () => new Promise((end) => etcd.time.after(60_000, () => end(0))),
  );
  await settled();
  revokeLeases(etcd);
  await etcd.time.advanceSettled(59_000);
  assert.deepEqual([terms.length, terms[0]!.isHeld, etcd.keys], [1, false, []]);
  await etcd.time.advanceSettled(2_000);
  await done;
  assert.equal(terms.length, 2);
});

test("Election.run() outlasts an outage before and during the leadership", async () => {
  const etcd = new SmallEtcd();
  etcd.onCall = unavailable;
  const { terms, done } = start(etcd, untilAborted);
  for (const termsCount of [1, 2]) {
    etcd.onCall = unavailable;
    await etcd.time.advanceSettled(30_000);
    revokeLeases(etcd);
    etcd.onCall = () => {};
    await etcd.time.advanceSettled(10_000);
    assert.equal(terms.length, termsCount);
  }
  await done;
});

test("Election.run() keeps the leadership after an abort until the work has stopped", async () => {
  const etcd = new SmallEtcd();
  const { terms, done, stop } = start(etcd, async (leadership) => {
    await untilAborted(leadership);
    await new Promise((end) => etcd.time.after(10_000, () => end(0)));
  });
  await settled();
  stop.abort();
  await etcd.time.advanceSettled(9_000);
  assert.deepEqual([terms[0]!.signal.aborted, etcd.keys.length], [true, 1]);
  await etcd.time.advanceSettled(2_000);
  await done;
  assert.deepEqual([terms.length, etcd.keys], [1, []]);
});

test("Election.run() resolves if it is aborted while it waits, or if the work resigns", async () => {
  const etcd = new SmallEtcd();
  const leader = start(etcd, untilAborted);
  await settled();
  const follower = start(etcd);
  await settled();
  follower.stop.abort();
  await follower.done;
  await leader.terms[0]!.release();
  await leader.done;
  assert.deepEqual([leader.terms.length, follower.terms.length, etcd.keys], [1, 0, []]);
});

test("Election.run() rejects with other errors, even after a loss", async () => {
  const etcd = new SmallEtcd();
  const fail = () => Promise.reject(new Error("a bug"));
  await assert.rejects(start(etcd, fail).done, /a bug/);
  assert.deepEqual(etcd.keys, []);

  const late = assert.rejects(start(etcd, (one) => untilAborted(one).then(fail)).done, /a bug/);
  await settled();
  revokeLeases(etcd);
  await etcd.time.advanceSettled(5_000);
  await late;

  const { client, done } = start(etcd, untilAborted);
  const closed = assert.rejects(done, { code: "ClientClosed" });
  await settled();
  client.close();
  await etcd.time.advanceSettled(1_000);
  await closed;

  etcd.onCall = () => {
    throw rejection("PermissionDenied");
  };
  await assert.rejects(start(etcd).done, { code: "PermissionDenied" });
});
