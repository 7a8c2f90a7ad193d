import assert from "node:assert/strict";
import { test } from "node:test";
import { BoundedMap } from "./bounded-map.ts";
import { SeededRandom } from "./seeded-random.ts";
import { seedSetting, testSeeds } from "./testing/index.ts";

for (const seed of testSeeds("1-3")) {
  test(`the least recently used entries are evicted (${seedSetting(seed)})`, () => {
    const random = new SeededRandom(seed);
    const evicted: [string, number][] = [];
    const map = new BoundedMap<string, number>({
      maxCount: 5,
      maxBytes: 20,
      onEvict: (value, key) => evicted.push([key, value]),
    });
    let model: { key: string; value: number; bytes: number }[] = [];
    for (let value = 0; value < 2000; value++) {
      const [key, action] = [`k${random.below(8)}`, random.below(5)];
      if (random.below(200) === 0) {
        map.clear();
        model = [];
      }
      const other = `k${random.below(8)}`;
      assert.equal(
        map.has(other),
        model.some((one) => one.key === other),
      );
      const known = model.find((one) => one.key === key);
      model = model.filter((one) => one !== known);
      if (action < 2) {
        assert.equal(map.get(key), known?.value);
        if (known !== undefined) model.push(known);
      } else if (action < 3) assert.equal(map.delete(key), known !== undefined);
      else {
        const bytes = random.pick([0, 1, 3, 9, 20, 21]);
        map.set(key, value, bytes);
        if (bytes <= 20) model.push({ key, value, bytes });
        while (model.length > 5 || model.reduce((sum, one) => sum + one.bytes, 0) > 20) {
          const oldest = model.shift()!;
          assert.deepEqual(evicted.shift(), [oldest.key, oldest.value]);
        }
      }
      assert.deepEqual(evicted, []);
      assert.equal(map.size, model.length);
      assert.deepEqual(
        map.values(),
        model.map((one) => one.value).sort((a, b) => a - b),
      );
    }
  });
}
