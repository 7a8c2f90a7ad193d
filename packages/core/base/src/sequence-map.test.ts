import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom, SequenceMap } from "./index.ts";

test("SequenceMap behaves like a sorted Map under any order of insertion and deletion", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new SeededRandom(seed);
    const map = new SequenceMap<{ key: number }>();
    const model = new Map<number, { key: number }>();
    let highest = 0;
    for (let step = 0; step < 3000; step++) {
      const recent = Math.max(0, highest - random.below(10 * seed));
      const isGrowing = step % 1000 < 500;
      if (random.below(10) < (isGrowing ? 7 : 1)) {
        if (random.below(10) > 0) highest += 1 + random.below(2);
        const value = { key: random.below(10) === 0 ? recent : highest };
        map.set(value.key, value);
        model.set(value.key, value);
      } else {
        const key = random.below(2) === 0 ? recent : (map.first?.key ?? 0);
        assert.equal(map.take(key), model.get(key), `seed ${seed}`);
        model.delete(key);
      }
      assert.equal(map.get(recent), model.get(recent), `seed ${seed}`);
      assert.equal(map.size, model.size, `seed ${seed}`);
      if (step % 50 > 0) continue;
      const sorted = [...model.values()].sort((a, b) => a.key - b.key);
      assert.deepEqual(map.values(), sorted, `seed ${seed}`);
      assert.equal(map.first, sorted[0], `seed ${seed}`);
    }
  }
});

test("SequenceMap keeps its entries when it shrinks, and is usable after clear()", () => {
  const map = new SequenceMap<{ key: number }>();
  for (let key = 0; key < 10_000; key++) map.set(key, { key });
  for (let key = 1; key < 9999; key++) map.take(key);
  assert.deepEqual(map.values(), [{ key: 0 }, { key: 9999 }]);
  map.clear();
  map.set(5, { key: 5 });
  assert.deepEqual(map.values(), [{ key: 5 }]);
});
