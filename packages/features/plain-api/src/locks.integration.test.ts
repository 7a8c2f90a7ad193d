import assert from "node:assert/strict";
import { request } from "node:http";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { Mutex } from "@kvorum/library";
import { startWithApi } from "@kvorum/testkit/features";

test("HTTP clients and the library's Mutex share one queue", async (t) => {
  const { api, etcd } = await startWithApi(t);
  const state = async () => (await api.send("GET /locks/jobs/nightly")).json;
  const { waiting } = await new Mutex(etcd, "jobs/nightly").run(async () => {
    assert.equal((await api.send("POST /locks/jobs/nightly")).status, 409);
    assert.equal((await api.send("POST /locks/jobs/nightly?wait=20ms")).json.code, "LockBusy");
    const pending = api.send("POST /locks/jobs/nightly?wait=5m&ttl=60");
    await until(async () => (await state()).waiters.length === 1);
    assert.equal((await api.send("GET /leases")).json.leases.length, 2);
    return { waiting: pending };
  });
  const { status, json } = await waiting;
  const { key, lease, token } = json;
  assert.deepEqual(
    [status, json.ttl, (await state()).holder],
    [201, 60, { key, value: "", lease, token }],
  );
  assert.equal((await api.send(`POST /locks/jobs/nightly?lease=${lease}`)).json.token, token);
  const guarded = {
    body: { if: [{ key, createRevision: token }], do: [{ put: "a", value: "1" }] },
  };
  assert.equal((await api.send("POST /txn", guarded)).status, 200);
  assert.equal((await api.send(`DELETE /locks/jobs/nightly?lease=${lease}`)).status, 200);
  assert.equal((await api.send(`DELETE /locks/jobs/nightly?lease=${lease}`)).status, 404);
  assert.equal((await api.send("POST /txn", guarded)).status, 409);
});

test("a waiter that disconnects leaves the queue, and its lease is revoked", async (t) => {
  const { api, url } = await startWithApi(t);
  const { lease } = (await api.send("POST /locks/a?ttl=5m")).json;
  const waiters = async () => (await api.send("GET /locks/a")).json.waiters.length;
  const waiter = request(`${url}/api/v1/locks/a?wait=5m&ttl=5m`, { method: "POST" })
    .on("error", () => {})
    .end();
  await until(async () => (await waiters()) === 1);
  waiter.destroy();
  await until(async () => (await api.send("GET /leases")).json.leases.length === 1);
  assert.deepEqual(
    [await waiters(), (await api.send("GET /locks/a")).json.holder.lease],
    [0, lease],
  );
});
