import assert from "node:assert/strict";
import { test } from "node:test";
import { basic, enableAuth, type PlainClient, startWithApi } from "@kvorum/testkit/features";

type Item = {
  key: string;
  revision: number;
  type: string;
  value: string;
  count: number;
  previous: unknown;
};

/** Follows `cursor` or `before` to the last page, and returns the items in `field`. */
async function allPages(api: PlainClient, line: string, field: string): Promise<Item[]> {
  const items: Item[] = [];
  const parameter = field === "deletions" ? "before" : "cursor";
  for (let next = ""; ;) {
    const { json, status } = await api.send(line + next);
    assert.equal(status, 200);
    items.push(...json[field]);
    if (json[parameter] === null) return items;
    next = `&${parameter}=${json[parameter]}`;
  }
}

const describeAll = (changes: readonly Item[]) =>
  changes.map(({ revision, type, key }) => `${revision} ${type} ${key}`);

async function putMany(api: PlainClient, prefix: string, count: number): Promise<void> {
  for (let first = 0; first < count; first += 100) {
    const puts = Array.from({ length: 100 }, (_, i) => `${prefix}${1000 + first + i}`);
    await api.send("POST /txn", { body: { do: puts.map((put) => ({ put, value: put })) } });
  }
}

test("the pages of a timeline are the changes of a watch in reverse, down to the compaction", async (t) => {
  const { api } = await startWithApi(t);
  await putMany(api, "a/", 600);
  for (let i = 0; i < 30; i++) {
    await api.put(i % 3 === 0 ? "other" : `a/${1000 + (i % 4)}`, `${i}`);
    if (i % 7 === 0) await api.send("DELETE /range?prefix=a/100");
  }
  await api.send("DELETE /range?prefix=a/");
  const watched: Item[] = (await api.send("GET /changes?prefix=a/&after=1")).json.changes;
  const timeline = (query: string) => allPages(api, `GET /timeline?prefix=a/&${query}`, "changes");
  for (const limit of [13, 1000])
    assert.deepEqual(describeAll(await timeline(`limit=${limit}`)), describeAll(watched).reverse());
  await api.send("POST /rpc/kv/compaction", { body: { revision: 12 } });
  const kept = watched.filter(({ revision }) => revision > 12 && revision < 30);
  assert.deepEqual(describeAll(await timeline("limit=1&before=30")), describeAll(kept).reverse());
  const replayed = (await api.send("GET /changes?prefix=a/&after=12&previous=true")).json.changes;
  const replaced = (changes: Item[]) => changes.map(({ previous }) => previous);
  assert.deepEqual(replaced(await timeline("previous=true")), replaced(replayed).reverse());
});

test("deletions list the keys that are still absent, until they are compacted", async (t) => {
  const { api } = await startWithApi(t);
  await putMany(api, "a/", 700);
  const remove = async (prefix: string): Promise<number> =>
    (await api.send(`DELETE /range?prefix=${prefix}`)).json.revision;
  const [first, second, third] = [await remove("a/1699"), await remove("a/10"), await remove("a/")];
  await api.put("a/1100", "again");
  const deletions = async () =>
    (await allPages(api, "GET /deletions?limit=1", "deletions")).map((one) => [
      one.revision,
      one.count,
    ]);
  assert.deepEqual(await deletions(), [
    [third, 598],
    [second, 100],
    [first, 1],
  ]);
  const entries = await allPages(api, `GET /deleted-keys?deletedAt=${third}&limit=250`, "entries");
  assert.deepEqual(
    entries.map(({ value }) => value),
    Array.from({ length: 598 }, (_, i) => `a/${1101 + i}`),
  );
  await api.send("POST /rpc/kv/compaction", { body: { revision: second } });
  assert.deepEqual(await deletions(), [[third, 598]]);
  assert.equal((await api.send(`GET /deleted-keys?deletedAt=${third}`)).json.entries.length, 100);
  assert.equal((await api.send(`GET /deleted-keys?deletedAt=${second}`)).status, 410);
  assert.equal((await api.send("GET /deleted-keys")).status, 400);
});

test("past changes need read permission", async (t) => {
  const { api, etcd } = await startWithApi(t);
  for (const key of ["alice/a", "bob/hidden"]) await api.put(key, "x");
  const { revision } = (await api.send("DELETE /range?all=true")).json;
  await enableAuth(etcd);
  const headers = basic("alice", "secret");
  for (const path of [
    "timeline?limit=9",
    "deletions?limit=9",
    `deleted-keys?deletedAt=${revision}`,
  ]) {
    assert.equal((await api.send(`GET /${path}`, { headers })).status, 403);
    const text = JSON.stringify((await api.send(`GET /${path}&permitted=true`, { headers })).json);
    assert.match(text, /alice\/a/);
    assert.doesNotMatch(text, /hidden/);
  }
});
