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

test("Counter.add() stores the exact sum of integers, or fails and stores nothing", async () => {
  for (const options of [{}, { receiptPrefix: "receipts/" }]) {
    for (const [before, amount, after] of [
      ["9007199254740991", 1, "9007199254740992"],
      ["9007199254740992", 1, RangeError],
      ["9007199254740993", 1, "9007199254740994"],
      [" 1790000000000000001\n", 1, RangeError],
      [String(2n ** 60n), 2 ** 60, String(2n ** 61n)],
      [String(2n ** 60n), 24, RangeError],
      [String(2 ** 60), 2 ** 60, String(2 ** 61)],
      [String(2 ** 60), -(2 ** 60), "0"],
      ["1790000000000000000", 1e6, "1790000000001000000"],
      ["1790000000001000000", 1e9, "1790000001001000000"],
      ["1790000000001000000", 0, "1790000000001000000"],
      ["1790000000001000000", 1, RangeError],
      ["1790000000000000001", 0, RangeError],
      ["1790000000000000000", 256, "1790000000000000256"],
      ["1790000000000000000", 1001, RangeError],
      ["1790000000000000001", 999_999, "1790000000001000000"],
      ["0", 1_700_673_930_971_000_000, "1700673930971000000"],
      [String(10n ** 23n), -1e23, "0"],
      [String(7n * 10n ** 24n), -5e24, "2e+24"],
      ["1e+21", 1e21, "2e+21"],
      ["1e+21", 1, RangeError],
      ["1e3", 1, "1001"],
      ["1.50", 1, "2.5"],
      ["1.5", 1, "2.5"],
      ["1", 0.5, "1.5"],
      ["1e308", 1e308, TypeError],
    ] as const) {
      const { store } = new SmallEtcd().connect();
      await store.put("n", before);
      const added = new Counter(store, "n", options).add(amount);
      if (typeof after === "string") assert.equal(await added, Number(after));
      else await assert.rejects(added, after);
      assert.equal(await store.get("n"), typeof after === "string" ? after : before);
    }
  }
});
