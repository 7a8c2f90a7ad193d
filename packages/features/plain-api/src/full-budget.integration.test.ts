import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ResponseBudget, startWithApi } from "@kvorum/testkit/features";

const MEDIUM = "x".repeat(200_000);
const READ_LARGE = { getAll: { prefix: "m" } };

/** Each of the keys `m1` and `m2` fits the reserve, but both together do not. */
async function startWithFullBudget(t: TestContext) {
  const budget = new ResponseBudget(t);
  const member = await startWithApi(t, { extensions: budget.extensions });
  for (const key of ["m1", "m2"]) await member.api.put(key, MEDIUM);
  await member.api.put("tiny", "x");
  await member.api.put("config", "x".repeat(30_000));
  const send = async (line: string, body?: object): Promise<string> => {
    const { status, text } = await member.api.send(line, body === undefined ? {} : { body });
    assert.equal(status, 200, text);
    return text;
  };
  return { ...member, budget, send, release: budget.fill("budget") };
}

test("only large responses wait for a full budget", async (t) => {
  const { api, budget, release, send, url } = await startWithFullBudget(t);
  const large = [
    send("GET /range?prefix=m"),
    send("POST /txn", { do: [READ_LARGE] }),
    send("POST /txn", { else: [{ transaction: { do: [{ get: "m1" }, { get: "m2" }] } }] }),
    send("POST /txn", { do: [{ put: "a", value: MEDIUM }, { get: "m1" }, { get: "a" }] }),
  ];
  await budget.waited(large.length);

  for (const path of ["/keys/m1", "/range?prefix=m1", "/history/m1"])
    assert.ok((await send(`GET ${path}`)).includes(MEDIUM), path);
  assert.ok((await send("POST /txn", { do: [{ get: "m1" }, { get: "tiny" }] })).includes(MEDIUM));
  const body = JSON.stringify({ key: btoa("config") });
  const gateway = await fetch(`${url}/v3/kv/range`, { method: "POST", body });
  assert.ok((await gateway.text()).length > 30_000);
  const next = await api.watch(t, "key=watched&after=1");
  await api.put("watched", MEDIUM + MEDIUM);
  while (!JSON.stringify((await next())!).includes(MEDIUM + MEDIUM));

  release();
  const [listing] = await Promise.all(large);
  assert.equal(JSON.parse(listing!).entries.length, 2);
});

test("medium responses wait for a full reserve, and start as soon as it has capacity", async (t) => {
  const { budget, send } = await startWithFullBudget(t);
  const releaseReserve = budget.fill("reserve");
  const medium = [
    send("GET /keys/m1"),
    send("GET /range?prefix=m1"),
    send("GET /history/m1"),
    send("POST /txn", { do: [{ getAll: { prefix: "m1" } }] }),
  ];
  await budget.waited(medium.length);
  await send("GET /keys/tiny");
  await send("GET /range?prefix=config");
  await send("POST /txn", { do: [{ put: "a", value: "b" }, { get: "tiny" }, { get: "absent" }] });
  releaseReserve();
  for (const text of await Promise.all(medium)) assert.ok(text.includes(MEDIUM));
});

test("after a wait, a half-closed client's transaction runs only if it does not write", async (t) => {
  const { budget, etcd, release, url } = await startWithFullBudget(t);
  const transaction = (...operations: object[]) =>
    ["POST /api/v1/txn", JSON.stringify({ do: operations })] as const;
  const write = await budget.abandon(url, [
    transaction({ put: "stale/1", value: "x" }, READ_LARGE),
    ["PUT /api/v1/keys/stale/2", "x"],
  ]);
  const read = await budget.abandon(url, [transaction(READ_LARGE)]);
  release();
  assert.match(await write.received, /^HTTP\/1\.1 429 .*\r\nConnection: close\r\n/s);
  assert.match(await read.received, /^HTTP\/1\.1 200 /);
  assert.deepEqual(await etcd.getAll({ prefix: "stale/" }), []);
});
