import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { FakeHeap, type HttpResult, MemoryServer } from "../testing/memory-server.ts";

const key = btoa("k");

/** Starts a server that has lease 1, with the fraction `share` of its heap in use. */
async function filledTo(t: TestContext, share: number): Promise<MemoryServer> {
  const server = await new MemoryServer(t).start();
  await server.v3("lease/grant", { ID: 1, TTL: 600 });
  const heap = new FakeHeap();
  heap.live = share;
  return server.start({ heap });
}

function assertExhausted({ status, text }: HttpResult): void {
  assert.equal(status, 429, text);
  assert.match(text, /etcdserver: memory limit exceeded/);
}

test("near the heap limit new watchers are canceled and writes continue", async (t) => {
  const server = await filledTo(t, 0.65);
  const body = JSON.stringify({ create_request: { key } });
  const reader = (
    await fetch(`${server.url}/v3/watch`, { method: "POST", body })
  ).body!.getReader();
  const first = Buffer.from((await reader.read()).value as Uint8Array).toString();
  await reader.cancel();
  assert.match(first, /"canceled":true.*code = ResourceExhausted desc = etcdserver: memory limit/);
  assert.equal((await server.send("GET", "/v2/keys/k?wait=true")).status, 503);
  assert.equal((await server.v3("kv/put", { key, lease: 1 })).status, 200);

  await server.v3("lease/grant", { ID: 2, TTL: 600 });
  assert.equal((await server.v3("lock/lock", { name: key, lease: 1 })).status, 200);
  const waiter = await server.v3("lock/lock", { name: key, lease: 2 });
  assert.match(waiter.text, /memory limit exceeded/);

  const metrics = (await server.send("GET", "/metrics")).text;
  assert.match(metrics, /^kvorum_heap_rejections_total\{kind="watcher"\} 3$/m);
  assert.equal(Number(/^kvorum_heap_limit_bytes (.*)$/m.exec(metrics)?.[1]), 2 ** 30);
  assert.equal(server.warnings.filter((line) => line.includes("near its limit")).length, 1);
});

test("closer to the limit heap-backed writes fail, and other requests succeed", async (t) => {
  const server = await filledTo(t, 0.75);
  assertExhausted(await server.v3("lease/grant", { TTL: 600 }));
  assertExhausted(await server.v3("kv/put", { key, lease: 1 }));
  const nested = { request_txn: { failure: [{ request_put: { key, lease: 1 } }] } };
  assertExhausted(await server.v3("kv/txn", { success: [nested] }));
  assertExhausted(await server.v3("auth/role/add", { name: "r" }));
  assertExhausted(await server.v3("auth/user/add", { name: "u", password: "p" }));
  assert.equal((await server.send("PUT", "/v2/keys/k", { body: "value=v" })).status, 503);
  for (const path of ["kv/put", "kv/range", "kv/deleterange"]) {
    assert.equal((await server.v3(path, { key })).status, 200, path);
  }
  assert.match((await server.v3("lease/keepalive", { ID: 1 })).text, /"TTL":"600"/);
  assert.equal((await server.v3("lease/revoke", { ID: 1 })).status, 200);
});

test("at the limit new streams fail, but a backup is still possible", async (t) => {
  const server = await filledTo(t, 0.85);
  assert.match((await server.v3("lease/keepalive", { ID: 1 })).text, /memory limit exceeded/);
  assert.match((await server.v3("maintenance/snapshot")).text, /"blob"/);
});
