import assert from "node:assert/strict";
import { test } from "node:test";
import { startWithApi } from "@kvorum/testkit/features";

/** Node.js sends a DELETE's body without framing unless its length is set. */
const withBody = (body: string) => ({ body, headers: { "Content-Length": `${body.length}` } });

test("a deletion is rejected if its body has content other than its parameters", async (t) => {
  const { api, etcd } = await startWithApi(t);
  for (const target of ["/keys/app/a", "/range?prefix=app/", "/leases/ID"]) {
    const { lease } = (await api.send("POST /leases?ttl=600")).json;
    await api.put(`app/a?lease=${lease}`, "old");
    const line = `DELETE ${target.replace("ID", lease)}`;
    for (const body of ["dry_run=true", "prevValue=false", '{"note":"x"}', "{dryRun: true}"]) {
      const { status } = await api.send(line, withBody(body));
      assert.deepEqual([status, await etcd.get("app/a")], [400, "old"], `${line} ${body}`);
    }
    const { status } = await api.send(line, withBody('{"dryRun":false}'));
    assert.deepEqual([status, await etcd.get("app/a")], [200, null], line);
  }
});

test("the bounds and safeguards in the body of a range deletion take effect", async (t) => {
  const { api, etcd } = await startWithApi(t);
  for (const key of ["app/a", "app/b"]) await api.put(key, "old");
  const send = (body: string) => api.send("DELETE /range?prefix=app/", withBody(body));
  assert.equal((await send("dryRun=true")).json.deleted, 2);
  assert.equal((await send("unchangedSince=1")).status, 412);
  assert.equal((await send("prefix=app/b")).status, 400);
  assert.equal((await send("from=app/b")).json.deleted, 1);
  assert.equal(await etcd.get("app/a"), "old");
});

test("a read takes parameters from its body, and its next link includes them", async (t) => {
  const { api } = await startWithApi(t);
  for (const key of ["a/1", "a/2", "b"]) await api.put(key, "old");
  await api.put("b", "new");
  assert.equal((await api.send("GET /keys", withBody("key=b&revision=4"))).text, "old");
  const first = await api.send("GET /range?limit=1", withBody('{"prefix":"a/"}'));
  assert.match(String(first.headers["link"]), /^<range\?limit=1&prefix=a\/&cursor=/);
});

test("a transaction that writes is rejected if it has If-Match or If-None-Match", async (t) => {
  const { api, etcd } = await startWithApi(t);
  for (const headers of [{ "If-Match": '"1"' }, { "If-None-Match": "*" }]) {
    const status = async (operation: object) =>
      (await api.send("POST /txn", { headers, body: { do: [operation] } })).status;
    assert.deepEqual(
      [await status({ put: "a", value: "" }), await status({ get: "a" })],
      [400, 200],
    );
  }
  assert.equal(await etcd.get("a"), null);
});

test("a quoted star in a precondition means any revision", async (t) => {
  const { api, etcd } = await startWithApi(t);
  const put = async (header: string, body: string) =>
    (await api.send("PUT /keys/a", { headers: { [header]: '"*"' }, body })).status;
  assert.equal(await put("If-Match", "missing"), 412);
  assert.deepEqual(
    [await put("If-None-Match", "one"), await put("If-None-Match", "two")],
    [201, 412],
  );
  assert.equal(await etcd.get("a"), "one");
  assert.equal(await put("If-Match", "three"), 200);
});

test("a lock takes parameters from its body, but rejects an earlier response", async (t) => {
  const { api } = await startWithApi(t);
  const lock = (name: string, body: string | object) => api.send(`POST /locks/${name}`, { body });
  const first = (await lock("a", "ttl=5")).json;
  assert.equal(first.ttl, 5);
  assert.equal((await lock("b", { lease: first.lease })).json.lease, first.lease);
  assert.equal((await lock("a", { lease: first.lease, token: first.token })).status, 400);
  assert.equal((await lock("c", "ttl=never")).status, 400);
});
