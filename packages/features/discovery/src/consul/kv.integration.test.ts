import assert from "node:assert/strict";
import { test } from "node:test";
import { startWithConsul } from "./testing/consul-member.ts";

test("Consul keys are etcd keys below consul/, with revisions as indexes", async (t) => {
  const { etcd, ok } = await startWithConsul(t);
  await ok("PUT kv/a%20b/%C3%A9", { body: Uint8Array.of(0, 255) });
  const entry = (await etcd.bytes().entry("consul/a b/é"))!;
  assert.deepEqual([...entry.value], [0, 255]);
  const { revision } = await etcd.put("consul/a b/é", "<script>");
  const { index, json } = await ok("GET kv/a%20b?recurse");
  assert.equal(index, revision);
  assert.deepEqual(json, [
    {
      Key: "a b/é",
      Value: btoa("<script>"),
      Flags: 0,
      LockIndex: 0,
      CreateIndex: entry.revision,
      ModifyIndex: revision,
    },
  ]);
  const { headers, text } = await ok("GET kv/a%20b/%C3%A9?raw");
  assert.deepEqual(
    [text, headers["content-type"], headers["x-content-type-options"]],
    ["<script>", "text/plain; charset=utf-8", "nosniff"],
  );
  await etcd.put("consul0", "outside");
  await ok("DELETE kv/?recurse");
  assert.deepEqual(
    (await etcd.getAll({ prefix: "consul" })).map(({ key }) => key),
    ["consul0"],
  );
});

test("cas writes only if the key has that index", async (t) => {
  const { ok } = await startWithConsul(t);
  await ok("PUT kv/a", { body: "1" });
  const { index } = await ok("GET kv/a");
  assert.equal((await ok(`PUT kv/a?cas=${index + 1}`, { body: "2" })).json, false);
  assert.equal((await ok(`PUT kv/a?cas=${index}`, { body: "3" })).json, true);
  assert.equal((await ok(`DELETE kv/a?cas=${index}`)).json, false);
  assert.equal((await ok("GET kv/a?raw")).text, "3");
  assert.equal((await ok(`DELETE kv/a?cas=${index + 1}`)).json, true);
});

test("the index is the last revision that changed the result, including deletions", async (t) => {
  const { etcd, send } = await startWithConsul(t);
  const indexOf = async (path: string) => (await send(`GET kv/${path}`)).index;
  assert.equal(await indexOf("app/?recurse"), 1);
  for (let batch = 0; batch < 6; batch++) {
    await etcd.transaction({
      do: Array.from({ length: 100 }, (_, id) => ({ put: `consul/app/${batch}${id}`, value: "" })),
    });
  }
  const { revision } = await etcd.put("consul/app/z", "1");
  await etcd.put("consul/other", "1");
  assert.equal(await indexOf("app/?recurse"), revision);
  await etcd.delete("consul/app/z");
  await etcd.put("consul/other", "2");
  for (const path of ["app/?recurse", "app/?keys", "app/z"])
    assert.equal(await indexOf(path), revision + 2, path);
});

test("a blocking query returns when its result changes, and not for other keys", async (t) => {
  const { blocked, etcd, send } = await startWithConsul(t);
  const created = send("GET kv/app/?recurse&index=1");
  await blocked(1);
  await etcd.put("consul/other", "1");
  const { revision } = await etcd.put("consul/app/a", "1");
  assert.deepEqual([(await created).status, (await created).index], [200, revision]);
  const deleted = send(`GET kv/app/a?index=${revision}`);
  await blocked(1);
  await etcd.delete("consul/app/a");
  assert.deepEqual([(await deleted).status, (await deleted).index], [404, revision + 1]);
  const timedOut = await send(`GET kv/app/a?index=${revision + 1}&wait=20ms`);
  assert.deepEqual([timedOut.status, timedOut.index], [404, revision + 1]);
  assert.deepEqual(
    [timedOut.headers["x-consul-knownleader"], timedOut.headers["x-consul-lastcontact"]],
    ["true", "0"],
  );
});

test("a blocking query is released when its client disconnects, and does not delay shutdown", async (t) => {
  const { blocked, send, server } = await startWithConsul(t);
  for (const path of ["kv/a", "health/service/web"]) {
    const abort = new AbortController();
    const abandoned = assert.rejects(send(`GET ${path}?index=99`, { signal: abort.signal }));
    await blocked(1);
    abort.abort();
    await abandoned;
    await blocked(0);
  }
  const waiting = Promise.all([send("GET kv/a?index=99"), send("GET catalog/services?index=99")]);
  await blocked(2);
  await server.stop();
  assert.deepEqual(
    (await waiting).map(({ status }) => status),
    [503, 503],
  );
});

test("a value above 16 MiB can be read and replaced if --max-request-bytes admits it", async (t) => {
  const { ok, url } = await startWithConsul(t, [`--max-request-bytes=${18 << 20}`]);
  const body = "x".repeat(17 << 20);
  await ok("PUT kv/a", { body });
  assert.equal((await ok("GET kv/a?raw")).text.length, body.length);
  assert.ok((await (await fetch(`${url}/api/v1/keys/consul/a`)).text()).length >= body.length);
  assert.equal((await ok("PUT kv/a", { body: "small" })).json, true);
});

test("a get-tree that exceeds --max-txn-ops names ?recurse", async (t) => {
  const { ok, send } = await startWithConsul(t, ["--max-txn-ops=2"]);
  for (const name of ["a", "b", "c"]) await ok(`PUT kv/${name}`);
  const body = [{ KV: { Verb: "get-tree" } }, { KV: { Verb: "delete-tree" } }];
  assert.match((await send("PUT txn", { body })).text, /too many operations.*\?recurse/);
});

test("--max-txn-ops raises the limit of a transaction", async (t) => {
  const { ok, send } = await startWithConsul(t, ["--max-txn-ops=5000"]);
  const body = (Verb: string, length: number) =>
    Array.from({ length }, (_, id) => ({ KV: { Verb, Key: `${id}` } }));
  for (const verb of ["set", "get"])
    assert.equal((await ok("PUT txn", { body: body(verb, 5000) })).json.Results.length, 5000);
  const { status, text } = await send("PUT txn", { body: body("get", 5001) });
  assert.deepEqual([status, text], [413, "Transaction contains too many operations (5001 > 5000)"]);
});

test("the queries that one write wakes share one read of their listing", async (t) => {
  const { blocked, ok, url } = await startWithConsul(t);
  const countRanges = async () => {
    const page = await (await fetch(`${url}/metrics`)).text();
    return Number(/^etcd_mvcc_range_total (\d+)$/m.exec(page)![1]);
  };
  const rangesFor = async (waiters: number) => {
    const { index } = await ok("GET kv/app/?recurse");
    const woken = Array.from({ length: waiters }, () => ok(`GET kv/app/?recurse&index=${index}`));
    await blocked(waiters);
    const before = await countRanges();
    await ok("PUT kv/app/a", { body: String(waiters) });
    for (const { json } of await Promise.all(woken))
      assert.equal(atob(json[0].Value), `${waiters}`);
    return (await countRanges()) - before;
  };
  await ok("PUT kv/app/a", { body: "0" });
  const alone = await rangesFor(1);
  // Each further query makes only the Range call that opens its view.
  assert.equal(await rangesFor(20), alone + 19);
});
