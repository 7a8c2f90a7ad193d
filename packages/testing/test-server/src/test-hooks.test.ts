import assert from "node:assert/strict";
import * as runner from "node:test";
import { etcdForTests } from "./index.ts";

const early = etcdForTests({ before: () => {}, beforeEach: () => {}, after: () => {} });
const etcd = etcdForTests(runner);

for (const name of ["one test", "and the next"]) {
  runner.test(`${name} finds an empty server`, async () => {
    assert.equal(await etcd.client.count({}), 0);
    await etcd.client.put("k", "v");
    assert.equal(etcd.server.members.length, 1);
  });
}

runner.test("before the first test there is no server", () => {
  assert.throws(() => early.client, /until tests start/);
});

runner.test("the server keeps running while a test's timers are frozen", async (t) => {
  t.mock.timers.enable();
  t.mock.method(globalThis, "queueMicrotask", () => {});
  const { client, server } = etcd;
  const lease = await client.lease(30);
  await client.put("session", "ann", { lease });
  await server.advance(60_000);
  assert.equal(await client.get("session"), null);
  t.mock.timers.tick(60_000);
  assert.equal(lease.isAlive, true);
  await lease.release();
});
