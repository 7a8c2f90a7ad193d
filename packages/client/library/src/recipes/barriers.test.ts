import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { Rendezvous } from "./barriers.ts";

test("after all participants of a rendezvous have crashed, the next one waits for the others", async () => {
  const etcd = new SmallEtcd();
  const rendezvous = new Rendezvous(etcd.connect().store, "r", { count: 3 });
  await Promise.all([rendezvous.enter(), rendezvous.enter(), rendezvous.enter()]);
  // While one participant remains, a late one passes immediately.
  for (const id of [...etcd.leases.keys()].slice(1)) etcd.endLease(id);
  await rendezvous.enter();
  for (const id of etcd.leases.keys()) etcd.endLease(id);
  assert.deepEqual(etcd.keys, ["r/complete"]);
  let hasPassed = false;
  const first = rendezvous.enter().then(() => {
    hasPassed = true;
  });
  await settled();
  assert.equal(hasPassed, false);
  await Promise.all([first, rendezvous.enter(), rendezvous.enter()]);
});

test("a participant that is slow to leave does not wait for the next round", async () => {
  const etcd = new SmallEtcd();
  const join = () => new Rendezvous(etcd.connect().store, "r", { count: 2 });
  const [fast, slow] = [join(), join()];
  const [fastRound, slowRound] = await Promise.all([fast.enter(), slow.enter()]);
  let hasLeft = false;
  const left = slowRound.leave().then(() => {
    hasLeft = true;
  });
  await settled();
  assert.equal(hasLeft, false);
  const held: (() => void)[] = [];
  etcd.heldEvents = held;
  await fastRound.leave();
  const next = fast.enter();
  await settled();
  etcd.heldEvents = null;
  for (const deliver of held) deliver();
  await settled();
  assert.equal(hasLeft, true);
  await Promise.all([left, next, slow.enter()]);
});

test("a participant that is slow to leave does not reset a later round that is complete", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const round = await new Rendezvous(store, "r", { count: 1 }).enter();
  etcd.onResponse = (method) => {
    if (method !== "Range") return;
    etcd.onResponse = () => {};
    // Another participant enters right after leave() has seen that all have left.
    void store.put("r/here/other", "");
  };
  await round.leave();
  assert.deepEqual(etcd.keys.toSorted(), ["r/complete", "r/here/other"]);
});
