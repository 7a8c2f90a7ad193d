import assert from "node:assert/strict";
import { test } from "node:test";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { Counter } from "./counter.ts";

test("Counter.add() rejects anything but a finite number and keeps its value", async () => {
  const { store } = new SmallEtcd().connect();
  const visits = new Counter(store, "visits");
  await visits.add(5);
  for (const odd of [Number.NaN, Number.POSITIVE_INFINITY, "2" as unknown as number]) {
    await assert.rejects(visits.add(odd), TypeError);
  }
  assert.equal(await visits.value(), 5);
});

test("a number that JSON cannot represent is not stored as null", async () => {
  const { store } = new SmallEtcd().connect();
  const stock = store.json<number>();
  await stock.put("stock", 5);
  await assert.rejects(
    stock.update("stock", (now) => (now ?? 0) / 0),
    TypeError,
  );
  assert.equal(await stock.get("stock"), 5);
});
