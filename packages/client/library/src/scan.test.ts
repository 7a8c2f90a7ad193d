import assert from "node:assert/strict";
import { test } from "node:test";
import { rejection, SmallEtcd } from "./testing/small-etcd.ts";

test("a serializable scan continues if a member is behind the first page's revision", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  for (const key of ["a", "b", "c"]) await store.put(key, "");
  let requested = 0;
  etcd.onCall = () => {
    if (++requested === 2) throw rejection("FutureRev");
  };
  const keys: string[] = [];
  for await (const { key } of store.scan({}, { serializable: true, pageSize: 1 })) keys.push(key);
  assert.deepEqual([keys, requested], [["a", "b", "c"], 4]);
  etcd.onCall = () => {
    throw rejection("FutureRev");
  };
  await assert.rejects(store.scan({}, { revision: 99, serializable: true }).next());
});
