import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeHeap, MemoryServer } from "../testing/memory-server.ts";

/** An 8 MiB heap, of which the v2 store may use 1 MiB. */
const smallHeap = () => new FakeHeap(8 << 20);

const put = (server: MemoryServer, key: string, sizeBytes: number) =>
  server.send("PUT", `/v2/keys/${key}`, { body: `value=${"x".repeat(sizeBytes)}` });

test("v2 writes obey --max-request-bytes", async (t) => {
  const server = await new MemoryServer(t).start({ flags: ["--max-request-bytes=1000"] });
  assert.equal((await put(server, "a", 900)).status, 201);
  const { status, text } = await put(server, "a", 1001);
  assert.equal(status, 413);
  assert.match(text, /request is too large/);
});

test("a v2 key whose parent directories would take megabytes is rejected", async (t) => {
  const server = await new MemoryServer(t).start();
  assert.equal((await put(server, `${"directory/".repeat(990)}k`, 1)).status, 201);
  assert.equal((await put(server, `${`${"d".repeat(30)}/`.repeat(990)}k`, 1)).status, 413);
});

test("v2 writes obey the quota and NOSPACE, but deletes and refreshes do not", async (t) => {
  const server = await new MemoryServer(t).start({ flags: ["--quota-backend-bytes=500000"] });
  assert.equal((await put(server, "a", 10)).status, 201);
  assert.equal((await put(server, "b", 600_000)).status, 507);
  assert.match((await server.v3("maintenance/alarm")).text, /NOSPACE/);
  for (const result of [
    await put(server, "a", 1),
    await server.send("POST", "/v2/keys/queue"),
    await server.send("GET", "/new"),
    await server.send("PUT", "/v2/auth/roles/r", { body: { role: "r" } }),
  ]) {
    assert.equal(result.status, 507);
    assert.match(result.text, /database space exceeded/);
  }
  assert.equal((await server.send("PUT", "/v2/keys/a?refresh=true&ttl=99")).status, 200);
  assert.equal((await server.send("DELETE", "/v2/keys/a")).status, 200);
});

test("concurrent v2 writes stop at the memory limit", async (t) => {
  const server = await new MemoryServer(t).start({ heap: smallHeap() });
  const results = await Promise.all(
    Array.from({ length: 40 }, (_, i) => put(server, `k${i}`, 50_000)),
  );
  const rejected = results.filter(({ status }) => status !== 201);
  assert.equal(rejected.length, 20);
  for (const { status, text } of rejected) {
    assert.equal(status, 507);
    assert.match(text, /v2 store memory limit exceeded/);
  }
  assert.equal((await server.v3("kv/put", { key: btoa("k") })).status, 200);
});

test("the directories that a v2 write would create count toward the memory limit", async (t) => {
  const server = await new MemoryServer(t).start({ heap: smallHeap() });
  assert.equal((await put(server, `${"d/".repeat(990)}k`, 1)).status, 507);
});

test("a member that starts over the memory limit warns, and recovers after deletes", async (t) => {
  const server = await new MemoryServer(t).start();
  for (let i = 0; i < 5; i++) await put(server, `old/${i}`, 1_000_000);
  await server.start({ heap: smallHeap() });
  assert.match(server.warnings.join(), /v2 store needs more than half.*max-old-space-size/);
  assert.equal((await put(server, "new", 1)).status, 507);
  assert.equal((await put(server, "old/0", 10)).status, 200);
  assert.equal((await server.send("DELETE", "/v2/keys/old?recursive=true")).status, 200);
  assert.equal((await put(server, "new", 1)).status, 201);
});

test("a long v2 listing fails when the heap is full, and a delete still succeeds", async (t) => {
  const server = await new MemoryServer(t).start();
  await put(server, "d/k", 400_000);
  const heap = new FakeHeap();
  heap.live = 0.85;
  await server.start({ heap });
  assert.equal((await server.send("GET", "/v2/keys/d")).status, 503);
  assert.equal((await server.send("DELETE", "/v2/keys/d/k")).status, 200);
});
