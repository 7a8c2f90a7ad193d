import assert from "node:assert/strict";
import { test } from "node:test";
import { ResponseBudget } from "@kvorum/testkit/features";
import { startWithConsul } from "./testing/consul-member.ts";

const get = (Key: string) => ({ KV: { Verb: "get", Key } });
const getTree = (Key: string) => ({ KV: { Verb: "get-tree", Key } });
const set = (Key: string) => ({ KV: { Verb: "set", Key, Value: btoa("x") } });

test("only large transactions wait for a full budget, and an abandoned one does not write", async (t) => {
  const budget = new ResponseBudget(t);
  const { consulUrl, ok, send } = await startWithConsul(t, [], budget.extensions);
  for (const key of ["m1", "m2"]) await ok(`PUT kv/${key}`, { body: "x".repeat(200_000) });
  const release = budget.fill("budget");
  await ok("PUT txn", { body: [set("a"), getTree("m1"), get("a")] });

  const connected = ok("PUT txn", { body: [set("b"), getTree("m1"), get("m2")] });
  await budget.waited(1);
  const abandon = (...operations: object[]) =>
    budget.abandon(consulUrl, [["PUT /v1/txn", JSON.stringify(operations)]]);
  const write = await abandon(set("stale"), getTree("m"));
  const read = await abandon(getTree("m"));
  release();
  assert.equal((await connected).json.Results.length, 3);
  assert.match(await write.received, /^HTTP\/1\.1 429 .*\r\nConnection: close\r\n/s);
  assert.match(await read.received, /^HTTP\/1\.1 200 /);
  assert.equal((await send("GET kv/stale")).status, 404);
});
