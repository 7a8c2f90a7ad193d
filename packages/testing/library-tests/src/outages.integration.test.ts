/** Tests server outage scenarios that other Node.js clients handle incorrectly. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Election, Etcd, type Leadership, LeaseLostError } from "@kvorum/library";
import { startEtcd } from "@kvorum/test-server";

test("after an outage, exactly one candidate considers itself the leader", async () => {
  await using server = await startEtcd();
  const campaign = (name: string, ttlSeconds: number): Promise<Leadership> =>
    new Election(server.client(), "leader").campaign(name, { ttlSeconds });
  const first = await campaign("ann", 30);
  const second = campaign("bob", 600);
  let hasChanged = false;
  void second.then(() => {
    hasChanged = true;
  });
  await server.members[0]!.stop();
  await server.members[0]!.start();
  const etcd = server.client();
  assert.equal((await new Election(etcd, "leader").leader())?.value, "ann");
  assert.ok(first.isHeld && !hasChanged);
  // Advance the clock so that ann's lease expires but bob's does not. Ann loses the leadership and
  // must not silently reacquire it.
  await server.advance(60_000);
  const next = await second;
  await assert.rejects(first.proclaim("ann again"));
  assert.equal((await new Election(etcd, "leader").leader())?.value, "bob");
  assert.ok(next.isHeld);
});

test("a lease is reported lost in time if the server is unresponsive but the connection stays open", async () => {
  await using server = await startEtcd();
  const lease = await server.client().lease(2);
  server.members[0]!.pause();
  await once(lease.signal, "abort");
  assert.ok(lease.signal.reason instanceof LeaseLostError);
  server.members[0]!.resume();
});

test("a client re-authenticates after a server restart invalidates its token", async () => {
  await using server = await startEtcd();
  const admin = server.client();
  await admin.auth.addUser("root", "secret");
  await admin.auth.grantRole("root", "root");
  await admin.auth.enable();
  using etcd = new Etcd({ endpoints: server.endpoints, user: "root", password: "secret" });
  await etcd.put("k", "1");
  await server.members[0]!.stop();
  await server.members[0]!.start();
  await Promise.all(Array.from({ length: 10 }, (_, at) => etcd.put(`k${at}`, "2")));
  assert.equal(await etcd.count({ prefix: "k" }), 11);
});

test("with autoSyncIntervalMs, a client outlives its only configured endpoint", async () => {
  await using server = await startEtcd({ members: 3 });
  using etcd = new Etcd({
    endpoints: server.endpoints[0]!,
    autoSyncIntervalMs: 50,
    timeoutMs: 60_000,
  });
  while (etcd.client.endpoints.length < 3) await setTimeout(10);
  await etcd.put("k", "v");
  await server.members[0]!.stop();
  assert.equal(await etcd.get("k"), "v");
});
