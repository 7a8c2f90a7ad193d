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
