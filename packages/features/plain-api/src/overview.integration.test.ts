import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { TemporaryDirectory } from "@kvorum/testkit";
import { basic, enableAuth, type PlainClient, startWithApi } from "@kvorum/testkit/features";

/** Follows the cursors of a listing, and returns the items in `field` of all pages. */
async function allPages(api: PlainClient, line: string, field: string, headers = {}) {
  const items = [];
  for (let cursor = ""; ;) {
    const { json } = await api.send(`${line}${cursor}`, { headers });
    items.push(...json[field]);
    if (json.cursor === null) return items;
    cursor = `&cursor=${json.cursor}`;
  }
}

test("the cluster report has the member's status and the alarms", async (t) => {
  const { api } = await startWithApi(t);
  const revision = await api.put("a", "x");
  const { member } = (await api.send("GET /cluster")).json;
  const memberID = BigInt(`0x${member}`).toString();
  await api.send("POST /rpc/maintenance/alarm", {
    body: { action: "ACTIVATE", alarm: "NOSPACE", memberID },
  });
  const { leader, members, alarms } = (await api.send("GET /cluster")).json;
  assert.equal(leader, member);
  assert.deepEqual(alarms, [{ member, alarm: "NOSPACE" }]);
  assert.deepEqual([members[0].status.revision, members[0].error], [revision, null]);
  assert.equal((await api.send(`POST /rpc/maintenance/status?member=${member}`)).status, 200);
  assert.equal((await api.send("POST /rpc/maintenance/status?member=1")).status, 404);
  assert.equal((await api.send("POST /rpc/auth/status?member=1")).status, 400);
});

test("the stats count reads and writes separately", async (t) => {
  const { api } = await startWithApi(t);
  const counts = async () => {
    const { reads, writes, keys } = (await api.send("GET /stats")).json;
    const total = (parts: number[]) => parts.reduce((sum, part) => sum + part);
    return [total(reads.counts), total(writes.counts), keys];
  };
  const before = await counts();
  await api.put("a", "x");
  await api.put("a", "y");
  for (let i = 0; i < 3; i++) await api.send("GET /keys/a");
  assert.deepEqual(
    (await counts()).map((count, i) => count - before[i]),
    [3, 2, 1],
  );
});

test("lease details come in pages, and omit leases with unreadable keys", async (t) => {
  const { api, etcd } = await startWithApi(t);
  const ids: string[] = [];
  for (let i = 0; i < 9; i++) ids.push((await api.send("POST /leases?ttl=600")).json.lease);
  for (let i = 0; i < 25; i++) await api.put(`alice/${i}?lease=${ids[0]}`, "");
  await api.put(`alice/shared?lease=${ids[1]}`, "");
  await api.put(`bob/shared?lease=${ids[1]}`, "");
  const line = "GET /leases?details=true&limit=2";
  const details = await allPages(api, line, "details");
  assert.deepEqual(
    details.map(({ lease }) => lease),
    ids,
  );
  const { keyCount, keys, grantedTtl, ttl } = details[0];
  assert.deepEqual([keyCount, keys.length, grantedTtl, ttl > 0], [25, 20, 600, true]);
  await enableAuth(etcd);
  const headers = basic("alice", "secret");
  assert.deepEqual(await allPages(api, line, "leases", headers), ids.toSpliced(1, 1));
  assert.equal((await api.send(line, { headers })).json.count, 8);
});

test("lock queues list holders and waiters in order, within the caller's permissions", async (t) => {
  const { api, etcd } = await startWithApi(t);
  const names = ["alice/a", "alice/a/b", "alice/b", "bob/a", "bob/b", "bob/c", "bob/d"];
  for (const name of names.toReversed()) await api.send(`POST /locks/${name}?ttl=600`);
  const leases: string[] = [];
  for (let i = 0; i < 2; i++) leases.unshift((await api.send("POST /leases?ttl=600")).json.lease);
  for (const lease of leases) {
    await api.put(`alice/b/${lease.replace(/^0+/, "")}?lease=${lease}`, "candidate");
    await api.put(`alice/not-a-lock/1?lease=${lease}`, "");
  }
  const queues = await allPages(api, "GET /lock-queues?limit=2", "queues");
  assert.deepEqual(
    queues.map(({ name }) => name),
    names,
  );
  const { holder, waiters } = (await api.send("GET /locks/alice/b")).json;
  assert.deepEqual(queues[2], { name: "alice/b", holder, waiters, waiterCount: 2 });
  await enableAuth(etcd);
  const own = await allPages(api, "GET /lock-queues?limit=2", "queues", basic("alice", "secret"));
  assert.deepEqual(own, queues.slice(0, 3));
});

test("lease details and lock queues reject a JWT that predates a password change", async (t) => {
  const directory = TemporaryDirectory.create({ name: "plain-api-jwt" });
  t.after(() => directory.remove());
  const key = join(directory.path, "key");
  writeFileSync(key, "k".repeat(32));
  const flags = [`--auth-token=jwt,sign-method=HS256,priv-key=${key}`];
  const { api, etcd } = await startWithApi(t, { flags });
  await enableAuth(etcd);
  const login = await api.send("POST /login", { body: { user: "alice", password: "secret" } });
  const headers = { authorization: `Bearer ${login.json.token}` };
  const statuses = () =>
    Promise.all(
      ["GET /lock-queues", "GET /leases?details=true"].map(
        async (line) => (await api.send(line, { headers })).status,
      ),
    );
  assert.deepEqual(await statuses(), [200, 200]);
  const change = { body: { name: "alice", password: "new" }, headers: basic("root", "pw") };
  assert.equal((await api.send("POST /rpc/auth/user/changepw", change)).status, 200);
  assert.deepEqual(await statuses(), [401, 401]);
});

test("a search and an order cover all leases and queues, within the caller's permissions", async (t) => {
  const { api, etcd } = await startWithApi(t);
  const ids: string[] = [];
  for (const ttl of [900, 300, 600])
    ids.push((await api.send(`POST /leases?ttl=${ttl}`)).json.lease);
  for (let i = 10; i < 40; i++) await api.put(`alice/${i}?lease=${ids[2]}`, "");
  await api.put(`alice/%C3%84rger?lease=${ids[2]}`, "");
  await api.put(`bob/vote/${ids[0]!.replace(/^0+/, "")}?lease=${ids[0]}`, "Host-7");
  const list = async (query: string, headers = {}) =>
    (await api.send(`GET /leases?details=true&${query}`, { headers })).json;
  assert.deepEqual((await list("sort=ttl")).leases, [ids[1], ids[2], ids[0]]);
  assert.deepEqual((await list("sort=keyCount&descending=true&offset=1&limit=1")).leases, [ids[0]]);
  const found = await list("search=%C3%A4RG");
  assert.deepEqual([found.count, found.details[0].keys[0]], [1, "alice/Ärger"]);
  assert.deepEqual((await list(`search=${ids[1]}`)).leases, [ids[1]]);
  assert.equal((await list(`sort=ttl&cursor=${ids[0]}`)).status, 400);
  const queues = async (query: string, headers = {}) =>
    (await api.send(`GET /lock-queues?${query}`, { headers })).json.queues.length;
  assert.deepEqual(
    [await queues("search=host-7"), await queues("search=host-8"), await queues("offset=1")],
    [1, 0, 0],
  );
  await enableAuth(etcd);
  const alice = basic("alice", "secret");
  assert.deepEqual(
    [(await list("search=vote", alice)).count, await queues("search=host", alice)],
    [0, 0],
  );
});
