import assert from "node:assert/strict";
import { test } from "node:test";
import { SmallEtcd } from "./testing/small-etcd.ts";

test("a custom codec may reuse its buffer", async () => {
  const { store } = new SmallEtcd().connect();
  const buffer = Buffer.alloc(1);
  const letters = store.values({ encode: (letter) => buffer.fill(letter), decode: String });
  await letters.transaction({ do: ["a", "b"].map((put) => ({ put, value: put })) });
  await Promise.all(["c", "d"].map((key) => letters.put(key, key)));
  for (const key of "abcd") assert.equal(await store.get(key), key);
});

test("an entry as a condition compares the stored bytes, however they are formatted", async () => {
  const { store } = new SmallEtcd().connect();
  await store.put("k", '{ "a": 1 }');
  const json = store.json();
  const entry = (await json.entry("k"))!;
  assert.equal((await json.transaction({ if: [entry] })).succeeded, true);
  await store.put("k", '{ "a": 2 }');
  assert.equal((await json.transaction({ if: [entry] })).succeeded, false);
});
