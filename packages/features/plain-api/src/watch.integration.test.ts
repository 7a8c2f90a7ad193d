import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { basic, enableAuth, type StreamEvent, startWithApi } from "@kvorum/testkit/features";
import { EventSource } from "eventsource";

const keysOf = (event: StreamEvent | null) =>
  event?.data.changes.map(({ key }: { key: string }) => key);

test("a stream delivers each revision as one event, even across several prefixes", async (t) => {
  const { api } = await startWithApi(t);
  const next = await api.watch(t, "prefix=a/&prefix=c/&previous=true");
  assert.deepEqual(await next(), { event: "ready", id: "1", data: { revision: 1 } });
  await api.put("b/1", "between the prefixes");
  await api.send("POST /txn", {
    body: { do: ["c/1", "b/2", "a/1"].map((put) => ({ put, value: "v" })) },
  });
  const change = await next();
  assert.deepEqual([change?.id, keysOf(change)], ["3", ["c/1", "a/1"]]);
  await api.send("DELETE /keys/a/1");
  const [deletion] = (await next())!.data.changes;
  assert.deepEqual([deletion.type, deletion.revision, deletion.previous.value], ["delete", 4, "v"]);
});

test("Last-Event-ID overrides after, and an unusable position is never skipped silently", async (t) => {
  const { api } = await startWithApi(t);
  for (const key of ["a", "b", "c"]) await api.put(key, "");
  const next = await api.watch(t, "prefix=&after=0&snapshot=true", {
    headers: { "last-event-id": "3" },
  });
  assert.equal((await next())?.id, "3");
  assert.deepEqual(keysOf(await next()), ["c"]);
  await api.send("POST /rpc/kv/compaction", { body: { revision: 4 } });
  for (const after of [2, 99]) {
    assert.equal((await api.send(`GET /watch?prefix=&after=${after}`)).status, 410);
    assert.equal((await api.send(`GET /changes?prefix=&after=${after}`)).status, 410);
    const again = await api.watch(t, `prefix=&after=${after}&snapshot=true`);
    assert.deepEqual(await again(), { event: "reset", id: "", data: { revision: 4 } });
    assert.equal((await again())?.data.entries.length, 3);
    assert.deepEqual(await again(), { event: "ready", id: "4", data: { revision: 4 } });
  }
});

test("a large revision is split, and only its last part has an ID", async (t) => {
  const { api } = await startWithApi(t);
  for (let i = 0; i < 5; i++) await api.put(`k${i}`, "x".repeat(700_000));
  const next = await api.watch(t, "prefix=k&previous=true");
  await next();
  await api.send("DELETE /range?prefix=k");
  const parts = [await next(), await next(), await next()];
  assert.deepEqual(
    parts.map((part) => [part?.id, part?.data.more, keysOf(part).length]),
    [
      [undefined, true, 2],
      [undefined, true, 2],
      ["7", undefined, 1],
    ],
  );
  assert.equal(
    (await api.send("GET /changes?prefix=k&after=6&previous=true")).json.changes.length,
    5,
  );
});

test("a stream closes with a problem document when permission is revoked or the member stops", async (t) => {
  const { api, etcd, server } = await startWithApi(t);
  await enableAuth(etcd);
  const root = { headers: basic("root", "pw") };
  const alice = { headers: basic("alice", "secret") };
  assert.equal((await api.send("GET /watch?prefix=alice/&prefix=bob/", alice)).status, 403);
  const [ofAlice, ofRoot] = [
    await api.watch(t, "prefix=alice/", alice),
    await api.watch(t, "key=z", root),
  ];
  await Promise.all([ofAlice(), ofRoot()]);
  await api.send("POST /rpc/auth/user/revoke", { ...root, body: { name: "alice", role: "alice" } });
  await api.send("PUT /keys/alice/a", root);
  assert.equal((await ofAlice())?.data.code, "PermissionDenied");
  assert.equal(await ofAlice(), null);
  await server.stop();
  assert.equal((await ofRoot())?.data.code, "Stopped");
});

test("a new password closes the streams that were opened with the old one, or with its token", async (t) => {
  const { api, etcd } = await startWithApi(t);
  await enableAuth(etcd);
  const root = { headers: basic("root", "pw") };
  const body = { name: "alice", password: "secret" };
  const { token } = await etcd.raw.auth.authenticate(body);
  const streams = [
    await api.watch(t, "prefix=alice/", { headers: basic("alice", "secret") }),
    await api.watch(t, "prefix=alice/", { headers: { authorization: `Bearer ${token}` } }),
  ];
  for (const next of streams) await next();
  await api.send("POST /rpc/auth/user/changepw", { ...root, body: { ...body, password: "new" } });
  await api.send("PUT /keys/alice/a", root);
  for (const next of streams) assert.equal((await next())?.data.code, "AuthFailed");
});

test("long polling returns at the first change, and advances the revision on a timeout", async (t) => {
  const { api } = await startWithApi(t);
  await api.put("a", "1");
  await api.put("other", "");
  for (const wait of ["", "&wait=20ms"]) {
    assert.deepEqual((await api.send(`GET /changes?key=a&after=2${wait}`)).json, {
      revision: 3,
      changes: [],
    });
  }
  const headers = { "if-none-match": '"2"' };
  assert.equal((await api.send("GET /keys/a?wait=20ms", { headers })).status, 304);
  const waiting = [
    api.send("GET /changes?key=a&after=3&wait=5m"),
    api.send("GET /keys/a?wait=5m", { headers }),
  ];
  await api.put("a", "2");
  const [changes, value] = await Promise.all(waiting);
  assert.deepEqual(
    [changes!.json.revision, changes!.json.changes[0].value, value!.text],
    [4, "2", "2"],
  );
});

test("the eventsource package reads the stream", async (t) => {
  const { api, url } = await startWithApi(t);
  const source = new EventSource(`${url}/api/v1/watch?key=a`);
  t.after(() => source.close());
  await once(source, "ready");
  const received = once(source, "change");
  await api.put("a", "line\n\nevent: forged");
  const [{ data, lastEventId }] = await received;
  assert.deepEqual(
    [lastEventId, JSON.parse(data).changes[0].value],
    ["2", "line\n\nevent: forged"],
  );
});

test("permitted=true narrows a stream to the keys that the caller may read", async (t) => {
  const { api, etcd } = await startWithApi(t);
  await enableAuth(etcd);
  const headers = basic("alice", "secret");
  const next = await api.watch(t, "prefix=&permitted=true", { headers });
  assert.equal((await next())?.event, "ready");
  const body = { do: ["bob/1", "alice/1"].map((put) => ({ put, value: "v" })) };
  await api.send("POST /txn", { body, headers: basic("root", "pw") });
  assert.deepEqual(keysOf(await next()), ["alice/1"]);
  assert.equal(
    (await api.send("GET /changes?prefix=bob/&permitted=true", { headers })).status,
    403,
  );
});
