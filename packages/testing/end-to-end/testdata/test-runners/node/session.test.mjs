import assert from "node:assert/strict";
import * as runner from "node:test";
import { etcdForTests } from "kvorum/testing";

const etcd = etcdForTests(runner);

runner.test("a session ends", async () => {
  const lease = await etcd.client.lease(30);
  await etcd.client.put("session", "ann", { lease });
  await etcd.server.advance(60_000);
  assert.equal(await etcd.client.get("session"), null);
});
