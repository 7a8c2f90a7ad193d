import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { SmallEtcd } from "./testing/small-etcd.ts";

test("a binary entry can be logged", async () => {
  const { store } = new SmallEtcd().connect();
  const key = Uint8Array.of(0x61, 0xff);
  await store.bytes().put(key, Uint8Array.of(0xfe));
  const entry = (await store.entry(key))!;
  const shown = { key: "0x61ff", value: "0xfe", revision: 2, createRevision: 2, version: 1 };
  assert.deepEqual(JSON.parse(JSON.stringify(entry)), shown);
  assert.match(inspect(entry), /0x61ff/);
  assert.throws(() => entry.value, { name: "ValueError" });
});
