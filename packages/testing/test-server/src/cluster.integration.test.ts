/** Tests test-server clusters with partitions, pauses and repeated starts and stops. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd, Mutex } from "@kvorum/library";
import { startEtcd } from "./index.ts";

test("the majority keeps working during a partition, and the isolated member catches up", async () => {
  await using server = await startEtcd({ members: 3 });
  const etcd = server.client();
  await etcd.put("k", "1");
  server.partition(["m1"], ["m2", "m3"]);
  await server.advance(5_000);
  const majority = server.members.slice(1).map(({ url }) => url);
  using others = new Etcd(majority);
  await others.put("k", "2");
  server.heal();
  await server.advance(5_000);
  using cutOff = new Etcd(server.members[0]!.url);
  assert.equal(await cutOff.get("k"), "2");
});

test("a paused lock holder loses its lock, and its fenced write is rejected", async () => {
  await using server = await startEtcd({ members: 3 });
  using paused = new Etcd(server.members[0]!.url);
  using others = new Etcd(server.members.slice(1).map(({ url }) => url));
  const first = await new Mutex(paused, "m").acquire({ ttlSeconds: 5 });
  server.members[0]!.pause();
  await server.advance(30_000);
  const second = await new Mutex(others, "m").acquire();
  server.members[0]!.resume();
  const fenced = await paused.transaction({
    if: [first.condition],
    do: [{ put: "x", value: "stale" }],
  });
  assert.equal(fenced.succeeded, false);
  assert.ok(second.isHeld);
});

test("repeatedly starting and stopping servers leaks no handles", async () => {
  const before = process.getActiveResourcesInfo().length;
  for (let i = 0; i < 100; i++) {
    const server = await startEtcd();
    await server.client().put("k", "v");
    await server.stop();
  }
  const left = process.getActiveResourcesInfo().length - before;
  assert.ok(left <= 2, `${left} handles are left: ${process.getActiveResourcesInfo().join(", ")}`);
});

test("startEtcd() reports why it cannot start", async () => {
  await assert.rejects(startEtcd({ members: 0 }), /1 to 7 members/);
  await assert.rejects(startEtcd({ flags: { "no-such-flag": 1 } }), /no-such-flag/);
});
