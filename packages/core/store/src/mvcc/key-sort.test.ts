import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { KeyArena } from "./key-arena.ts";
import { KeyIndex } from "./key-index.ts";
import { sortKeys } from "./key-sort.ts";

/** Distinct keys that share prefixes, and often differ only in their trailing zeros. */
function randomKeys(seed: number, count: number): Buffer[] {
  const random = new SeededRandom(seed);
  const keys = new Set<string>([""]);
  while (keys.size < count) {
    const prefix = ["", "2f72656769737472792f", "ff".repeat(9)][random.below(3)]!;
    const suffix = Array.from(
      { length: random.below(12) },
      () => ["00", "00", "7f", "80", "ff"][random.below(5)],
    );
    keys.add(prefix + suffix.join(""));
  }
  return [...keys].map((key) => Buffer.from(key, "hex"));
}

test("sortKeys() orders keys by their bytes, and yields within long runs", () => {
  for (const stepKeys of [1, 16, 5000]) {
    const keys = randomKeys(stepKeys, 1000);
    const addresses: number[] = [];
    const mover = { addressOf: (id: number) => addresses[id]!, moved: () => assert.fail() };
    const arena = new KeyArena(mover);
    const ids = keys.map((key, id) => addresses.push(arena.add(id, key, 0, key.length)) - 1);
    const stepsCount = [...sortKeys(ids, { arena, keys: mover }, stepKeys)].length;
    assert.deepEqual(
      ids.map((id) => keys[id]),
      keys.toSorted(Buffer.compare),
      `seed ${stepKeys}`,
    );
    assert.ok(stepsCount >= Math.floor(keys.length / stepKeys));
  }
});

test("deferring the order changes neither the order nor the counts, in an empty or a filled index", () => {
  const keys = randomKeys(7, 1500);
  const describe = (deferredFrom: number) => {
    const index = new KeyIndex(1);
    for (let i = 0; i < 2 * keys.length; i++) {
      if (i === deferredFrom) index.deferOrder();
      const key = keys[i % keys.length]!;
      const version = i > keys.length && i % 3 === 0 ? 0 : 1;
      index.set(index.findOrAdd(key, 0, key.length), i + 2, 0, 2, version, 0, 0);
    }
    if (deferredFrom >= 0) Array.from(index.finishOrder());
    const cursor = index.cursor({ start: new Uint8Array(0), end: null });
    const order: number[] = [];
    for (let id = cursor.next(); id >= 0; id = cursor.next()) order.push(id);
    const counts = keys
      .slice(0, 10)
      .flatMap((start) =>
        [100, 2000, 5000].map((revision) =>
          index.countSome({ start, end: null }, revision, Infinity),
        ),
      );
    return { order, counts, liveCount: index.liveCount };
  };
  const expected = describe(-1);
  assert.deepEqual(describe(0), expected);
  assert.deepEqual(describe(600), expected);
});
