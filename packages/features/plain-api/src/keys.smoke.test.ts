import assert from "node:assert/strict";
import { test } from "node:test";
import { startWithApi } from "@kvorum/testkit/features";

test("a key is created, read, updated and deleted", async (t) => {
  const { api, etcd } = await startWithApi(t);
  const created = await api.send("PUT /keys/app/a", { body: "one" });
  assert.deepEqual(
    [created.status, created.json, created.headers.etag],
    [201, { revision: 2, lease: null }, '"2"'],
  );
  assert.equal(await etcd.get("app/a"), "one");
  const updated = await api.send("PUT /keys/app/a?previous=true", { body: "two" });
  assert.deepEqual([updated.status, updated.json.previous.value], [200, "one"]);
  const { headers, text } = await api.send("GET /keys/app/a");
  assert.deepEqual(
    [
      text,
      headers.etag,
      headers["kvorum-create-revision"],
      headers["kvorum-version"],
      headers["kvorum-revision"],
    ],
    ["two", '"3"', "2", "2", "3"],
  );
  const head = await api.send("HEAD /keys/app/a");
  assert.deepEqual([head.text, head.headers["content-length"]], ["", "3"]);
  assert.equal((await api.send("GET /keys/app/a?revision=2")).text, "one");
  assert.deepEqual((await api.send("DELETE /keys/app/a")).json, { revision: 4, deleted: 1 });
  assert.deepEqual((await api.send("DELETE /keys/app/a")).json, { revision: 4, deleted: 0 });
  assert.equal((await api.send("PUT /keys/app/a", { body: "" })).status, 201);
});

test("keys are percent-decoded once and never normalized", async (t) => {
  const { api, etcd } = await startWithApi(t);
  const cases = {
    "/a//b": "/a//b",
    "%2Fc": "/c",
    "a/../b": "a/../b",
    "%2541+": "%41+",
    "%C3%A4%0A": "ä\n",
  };
  for (const [path, key] of Object.entries(cases)) {
    await api.put(path, path);
    assert.equal(await etcd.get(key), path);
    assert.equal((await api.send(`GET /keys?key=${encodeURIComponent(key)}`)).text, path);
  }
  assert.match((await api.send("GET /keys/c")).json.detail, /"c" does not exist, but "\/c" does/);
  assert.match((await api.send("GET /keys?key=100%")).json.detail, /%25/);
});

test("binary keys and values use base64 in JSON, and a value is never served as markup", async (t) => {
  const { api } = await startWithApi(t);
  await api.put("%FF", Uint8Array.of(0xfe, 0));
  const { json } = await api.send("GET /keys/%FF?format=json");
  assert.deepEqual(json, {
    keyBase64: "/w==",
    valueBase64: "/gA=",
    revision: 2,
    createRevision: 2,
    version: 1,
    lease: null,
  });
  assert.equal(
    (await api.send("GET /keys/%FF")).headers["content-type"],
    "application/octet-stream",
  );
  await api.put("page", "\uFEFF<script>alert(1)</script>");
  const { headers } = await api.send("GET /keys/page");
  assert.equal(headers["content-type"], "text/plain; charset=utf-8");
  assert.equal(headers["x-content-type-options"], "nosniff");
  assert.equal(headers["content-security-policy"], "default-src 'none'; sandbox");
  assert.match((await api.send("GET /keys/page?format=json")).json.value, /^\uFEFF/);
});

test("conditional requests compare and write in one transaction", async (t) => {
  const { api, etcd } = await startWithApi(t);
  const statusOf = async (method: string, headers: Record<string, string>) =>
    (await api.send(`${method} /keys/a`, { headers, ...(method === "PUT" ? { body: "x" } : {}) }))
      .status;
  assert.equal(await statusOf("PUT", { "if-match": "*" }), 412);
  assert.equal(await statusOf("PUT", { "if-match": '"0"' }), 412);
  assert.equal(await statusOf("PUT", { "if-none-match": "*" }), 201);
  assert.equal(await statusOf("PUT", { "if-none-match": "*" }), 412);
  assert.equal(await statusOf("PUT", { "if-match": 'W/"2"' }), 412);
  assert.equal(await statusOf("PUT", { "if-match": "2" }), 400);
  assert.equal(await statusOf("PUT", { "if-match": "" }), 400);
  assert.equal(await statusOf("PUT", { "if-match": '"9", "2", "8"' }), 200);
  assert.equal(await statusOf("GET", { "if-none-match": 'W/"3"' }), 304);
  assert.equal(await statusOf("GET", { "if-none-match": '"2"' }), 200);
  const stale = await api.send("DELETE /keys/a", { headers: { "if-match": '"2"' } });
  assert.deepEqual(
    [stale.status, stale.headers.etag, stale.json.outcome],
    [412, '"3"', "did not happen"],
  );
  assert.equal(await statusOf("DELETE", { "if-match": '"3"' }), 200);
  assert.equal(await etcd.get("a"), null);
});

test("ttl grants a lease, keep retains it, and a failed put revokes it", async (t) => {
  const { api } = await startWithApi(t);
  const { lease, ttl } = (await api.send("PUT /keys/a?ttl=5m", { body: "1" })).json;
  assert.equal(ttl, 300);
  assert.equal((await api.send("PUT /keys/a?lease=keep", { body: "2" })).json.lease, lease);
  assert.ok((await api.send("GET /keys/a?format=json")).json.ttl > 200);
  assert.equal(
    (await api.send("PUT /keys/a?ttl=60", { headers: { "if-none-match": "*" } })).status,
    412,
  );
  assert.deepEqual((await api.send("GET /leases")).json, { leases: [lease] });
  const details = (await api.send(`GET /leases/${lease}?keys=true`)).json;
  assert.deepEqual([details.grantedTtl, details.keys], [300, ["a"]]);
  assert.deepEqual((await api.send(`POST /leases/${lease}/renew`)).json, { lease, ttl: 300 });
  assert.equal((await api.send(`DELETE /leases/${lease}`)).status, 200);
  for (const line of [
    `GET /leases/${lease}`,
    `POST /leases/${lease}/renew`,
    `DELETE /leases/${lease}`,
    `PUT /keys/b?lease=${lease}`,
  ]) {
    assert.equal((await api.send(line)).json.code, "LeaseNotFound", line);
  }
  assert.equal((await api.send("GET /keys/a")).status, 404);
});

test("invalid requests return a problem document that names the cause, and write nothing", async (t) => {
  const { api, etcd } = await startWithApi(t, { flags: ["--max-request-bytes=1000"] });
  const cases: [string, number, RegExp][] = [
    ["PUT /keys/a?tll=5", 400, /unknown parameter "tll".*ttl/],
    ["PUT /keys/a?ttl=soon", 400, /ttl must be a positive number of seconds/],
    ["PUT /keys/a?ttl=0", 400, /ttl must be/],
    ["PUT /keys/a?ttl=1&ttl=2", 400, /only once/],
    ["PUT /keys/a?ttl=1&lease=1", 400, /not both/],
    ["PUT /keys/a?__proto__=1", 400, /unknown parameter/],
    ["PUT /keys/", 400, /key is missing/],
    ["GET /keys/a?revision=99", 400, /future revision/],
    ["GET /keys/a?wait=1s", 400, /If-None-Match/],
    ["POST /keys/a", 405, /not allowed/],
    ["GET /key/a", 404, /Route not found/],
    ["GET /leases/xyz", 400, /hexadecimal/],
    ["POST /leases", 400, /ttl is required/],
  ];
  for (const [line, status, detail] of cases) {
    const { json, headers } = await api.send(line);
    assert.deepEqual(
      [json.status, headers["content-type"]],
      [status, "application/problem+json"],
      line,
    );
    assert.match(json.detail, detail);
    assert.equal((await api.send(`GET ${json.type.replace("/api/v1", "")}`)).status, 200);
  }
  assert.equal((await api.send("POST /keys/a")).headers.allow, "GET, HEAD, PUT, DELETE");
  for (const bytes of [999, 5000]) {
    assert.equal((await api.send("PUT /keys/a", { body: "x".repeat(bytes) })).status, 413);
  }
  assert.deepEqual(await etcd.getAll({ prefix: "" }), []);
});

test("history lists puts and deletions back to the compaction", async (t) => {
  const { api } = await startWithApi(t);
  await api.put("a", "1");
  await api.put("b", "other");
  await api.send("DELETE /keys/a");
  await api.put("a", "2");
  await api.put("a", "3");
  const history = async (query = "") => {
    const { changes, before, compactedAt } = (await api.send(`GET /history/a${query}`)).json;
    const texts = changes.map(
      (c: { revision: number; value?: string; type: string }) =>
        `${c.revision} ${c.value ?? c.type}`,
    );
    return [texts, before, compactedAt];
  };
  assert.deepEqual(await history(), [["6 3", "5 2", "4 delete", "2 1"], null, 0]);
  assert.deepEqual(await history("?limit=2"), [["6 3", "5 2"], 5, 0]);
  assert.deepEqual(await history("?before=5"), [["4 delete", "2 1"], null, 0]);
  await api.send("POST /rpc/kv/compaction", { body: { revision: 3 } });
  assert.deepEqual(await history(), [["6 3", "5 2", "4 delete", "2 1"], null, 3]);
  await api.send("POST /rpc/kv/compaction", { body: { revision: 5 } });
  assert.deepEqual(await history(), [["6 3", "5 2"], null, 5]);
  const { json } = await api.send("GET /keys/a?revision=2");
  assert.deepEqual([json.status, json.compactedAt], [410, 5]);
});

test("a transaction evaluates every condition and returns one result per operation", async (t) => {
  const { api } = await startWithApi(t);
  await api.put("a", "1");
  const run = (body: object | string) => api.send("POST /txn", { body });
  const { json } = await run({
    if: [
      { key: "a", revision: 2 },
      { key: "b", exists: false },
      { key: "a", version: 0, is: ">" },
    ],
    do: [
      { put: "b", valueBase64: "/w==" },
      { delete: "a" },
      { transaction: { do: [{ get: "a" }, { getAll: { prefix: "" } }] } },
    ],
  });
  const b = {
    key: "b",
    valueBase64: "/w==",
    revision: 3,
    createRevision: 3,
    version: 1,
    lease: null,
  };
  assert.deepEqual(json, {
    succeeded: true,
    revision: 3,
    results: [{}, { deleted: 1 }, { succeeded: true, results: [null, [b]] }],
  });
  const failing = {
    if: [{ key: "b", exists: true, value: "WRONG" }],
    do: [{ delete: { prefix: "b" } }],
  };
  assert.equal((await run(failing)).status, 409);
  assert.deepEqual((await run({ ...failing, else: [{ get: "b" }] })).json, {
    succeeded: false,
    revision: 3,
    results: [b],
  });
  const mistakes: [string, RegExp][] = [
    ['{"then":[]}', /unknown field "then"; expected: if, do, else/],
    ['{"if":[{"key":"a"}]}', /if\[0] needs exists/],
    ['{"if":[{"key":"a","revision":"7"}]}', /if\[0].revision must be a non-negative integer/],
    ['{"do":[{"put":"a"}]}', /do\[0] needs a value/],
    ['{"do":[{"put":"a","value":"\\ud800"}]}', /must be a string/],
    ['{"do":[{"get":"a","delete":"b"}]}', /unknown field "delete"/],
    ['{"do":[{"delete":{"prefix":""}}]}', /empty bound/],
    ['{"do":[{"delete":{"from":"a"}}]}', /missing or empty bound/],
    ['{"do":[{"delete":{"to":"z"}}]}', /missing or empty bound/],
    ["{", /not valid JSON/],
  ];
  for (const [body, detail] of mistakes) assert.match((await run(body)).json.detail, detail);
  const open = await run({ do: [{ delete: { from: "b", all: true } }] });
  assert.deepEqual(open.json.results, [{ deleted: 1 }]);
});

test("a transaction cannot make the member buffer an unbounded response", async (t) => {
  const { api } = await startWithApi(t);
  for (let i = 0; i < 17; i++) await api.put(`large/${i}`, "x".repeat(1 << 20));
  const { json } = await api.send("POST /txn", {
    body: { do: [{ getAll: { prefix: "large/" } }] },
  });
  assert.deepEqual([json.status, json.code], [413, "ResponseTooLarge"]);
  assert.match(json.detail, /in pages with GET \/api\/v1\/range/);
  const page = (await api.send("GET /range?prefix=large/")).json;
  assert.deepEqual([page.entries.length, typeof page.cursor], [4, "string"]);
  const writeAndRead = (prefix: string) =>
    api.send("POST /txn", { body: { do: [{ put: "done", value: "" }, { getAll: { prefix } }] } });
  const rejected = (await writeAndRead("large/")).json;
  assert.deepEqual([rejected.code, rejected.outcome], ["ResponseTooLarge", "did not happen"]);
  assert.equal((await api.send("GET /keys/done")).status, 404);
  assert.equal((await writeAndRead("large/1")).json.succeeded, true);
});

test("a range is not deleted if a safeguard is in the body or a header", async (t) => {
  const { api, etcd } = await startWithApi(t);
  await etcd.put("app/a", "1");
  const remove = async (options: object) =>
    (await api.send("DELETE /range?prefix=app/", options)).status;
  // Without this header, Node.js does not frame the body of a DELETE request.
  const headers = { "Transfer-Encoding": "chunked" };
  assert.equal(await remove({ body: "dryRun=true", headers }), 200);
  assert.equal(await remove({ body: '{"unchangedSince":1}', headers }), 412);
  assert.equal(await remove({ body: "dry_run=true", headers }), 400);
  assert.equal(await remove({ headers: { "If-Match": '"2"' } }), 400);
  assert.equal(await etcd.get("app/a"), "1");
  assert.equal(await remove({ body: '{"dryRun":false}', headers }), 200);
  assert.equal(await etcd.get("app/a"), null);
});
