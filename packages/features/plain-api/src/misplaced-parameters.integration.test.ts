import assert from "node:assert/strict";
import { test } from "node:test";
import { startWithApi } from "@kvorum/testkit/features";

/** Node.js sends a DELETE's body without framing unless its length is set. */
const withBody = (body: string) => ({ body, headers: { "Content-Length": `${body.length}` } });

test("a deletion is rejected if its body has a safeguard, and accepts other bodies", async (t) => {
  const { api, etcd } = await startWithApi(t);
  const safeguards = [
    ...["dry_run=true", '{"dryrun":true}', "unchanged-since=1", "If-Match=1", "ifNoneMatch=*"],
    ...["prevValue=x", "prevIndex=1", "cas=0", "dry_run=True", "dry_run=0&prevValue=no"],
    ...["prevValue=False", '{"prev_value":"none"}'],
  ];
  const harmless = [
    ...["null", "ping", '{"note":"cas"}', '{"dry_run":false,"prefix":"app/"}'],
    ...["dry_run=False", '{"dry_run":0}', "dry-run=no", "dry_run=n", "dry_run=f"],
    ...["dry_run=None&if_match=None", "cas=False", '{"prevIndex":0}'],
  ];
  for (const target of ["/keys/app/a", "/range?prefix=app/", "/leases/ID"]) {
    const create = async (): Promise<string> => {
      const { lease } = (await api.send("POST /leases?ttl=600")).json;
      await api.put(`app/a?lease=${lease}`, "old");
      return `DELETE ${target.replace("ID", lease)}`;
    };
    const line = await create();
    for (const body of safeguards) {
      const { status } = await api.send(line, withBody(body));
      assert.deepEqual([status, await etcd.get("app/a")], [400, "old"], `${line} ${body}`);
    }
    for (const body of harmless) {
      const { status } = await api.send(await create(), withBody(body));
      assert.deepEqual([status, await etcd.get("app/a")], [200, null], `${line} ${body}`);
    }
  }
});

test("a range deletion is rejected if a bound is only in its body, unless it is a dry run", async (t) => {
  const { api, etcd } = await startWithApi(t);
  await api.put("app/a", "old");
  const status = async (query: string, body: string) =>
    (await api.send(`DELETE /range?${query}`, withBody(body))).status;
  assert.equal(await status("prefix=app/", "from=app/b"), 400);
  assert.equal(await status("prefix=app/", "to=app/a"), 400);
  assert.equal(await status("all=true", "prefix=other/"), 400);
  assert.equal(await status("prefix=app/", "{options: {dryRun: true}}"), 400);
  assert.equal(await status("prefix=app/&dryRun=true", "from=app/b"), 200);
  assert.equal(await etcd.get("app/a"), "old");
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

test("a lock takes its lease, or a longer TTL, from the body if the URL has neither", async (t) => {
  const { api } = await startWithApi(t);
  const { lease } = (await api.send("POST /leases?ttl=600")).json;
  let count = 0;
  const lock = async (query: string, body: string | object) =>
    (await api.send(`POST /locks/job-${count++}?${query}`, { body })).json;
  for (const body of [`lease=${lease}`, { lease, ttl: 60 }])
    assert.equal((await lock("wait=1s", body)).lease, lease);
  const cases = [
    ["", "ttl=5m", 300],
    ["", { lease: 0, ttl: 300 }, 300],
    ["", "ttl=5", 30],
    ["", "ttl=never&lease=none", 30],
    ["", { lease, ttl: 600, token: 7 }, 30],
    ["ttl=60", { lease }, 60],
    [`lease=${lease}`, "ttl=5m", 600],
  ] as const;
  for (const [query, body, ttl] of cases)
    assert.equal((await lock(query, body)).ttl, ttl, `${query} ${JSON.stringify(body)}`);
});
