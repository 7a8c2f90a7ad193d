import assert from "node:assert/strict";
import { test } from "node:test";
import { KeySpace } from "./keys.ts";
import { SmallEtcd } from "./testing/small-etcd.ts";

async function filled(): Promise<ReturnType<SmallEtcd["connect"]> & { etcd: SmallEtcd }> {
  const etcd = new SmallEtcd();
  const connection = etcd.connect();
  for (const key of ["a", "b", "c"]) await connection.store.put(key, key);
  return { ...connection, etcd };
}

test("a range is empty if no key can precede its end", async () => {
  const { store, etcd } = await filled();
  for (const range of [
    { to: "" },
    { to: "\0" },
    { to: Uint8Array.of(0) },

    { from: "b", to: "" },
    { from: "b", to: "a" },
  ]) {
    assert.equal(await store.deleteAll(range), 0, JSON.stringify(range));
  }
  assert.deepEqual(etcd.keys, ["a", "b", "c"]);
  assert.equal(await store.namespace("b").count({ to: "" }), 0);
  assert.deepEqual(new KeySpace(Uint8Array.of(0)).range({ to: "" }).key.length, 2);
  assert.equal(await store.deleteAll({ from: "", to: "b" }), 1);
  assert.equal(await store.deleteAll({}), 2);
});

test("with a start key, an end of one zero byte means unbounded, as in etcd's requests", async () => {
  const { store, etcd } = await filled();
  const all = await store.getAll({ from: "b", to: "\0" });
  assert.deepEqual(
    all.map(({ key }) => key),
    ["b", "c"],
  );
  const watch = store.watch({ from: "b", to: "\0" }, { from: 2 })[Symbol.asyncIterator]();
  assert.equal((await watch.next()).value?.key, "b");
  await watch.return?.();
  assert.equal(await store.namespace("b").deleteAll({ from: "a", to: "\0" }), 0);
  const zero = new KeySpace(Uint8Array.of(0)).range({ from: "a", to: "" });
  assert.deepEqual(zero.rangeEnd, zero.key);
  assert.equal(await store.deleteAll({ from: "b", to: Uint8Array.of(0) }), 2);
  assert.deepEqual(etcd.keys, ["a"]);
});

test("an invalid range is rejected instead of selecting every key", async () => {
  const { store, etcd } = await filled();
  for (const [slip, message] of [
    [{ prefx: "b" }, /got one with "prefx"/],
    [{ key: "b" }, /got one with "key"/],
    [{ prefix: "b", from: "c" }, /either prefix, or from and to/],
    [["b"], /expected a range/],
    [[], /expected a range/],
    [new Map([["prefix", "b"]]), /expected a range/],
    [Promise.resolve({ prefix: "b" }), /expected a range/],
    [Buffer.from("b"), /expected a range/],
  ] as const) {
    await assert.rejects(store.deleteAll(slip as object), message);
  }
  const operation = { delete: { key: "b" } as object };
  await assert.rejects(store.transaction({ do: [operation] }), TypeError);
  assert.equal(etcd.keys.length, 3);
});

test("atomically rejects an empty key", async () => {
  const { store } = await filled();
  await assert.rejects(
    store.atomically((view) => view.get("")),
    /must not be empty/,
  );
});
