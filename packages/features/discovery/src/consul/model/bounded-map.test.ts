import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { seedSetting, testSeeds } from "@kvorum/base/testing";
import { BoundedMap } from "./bounded-map.ts";

for (const seed of testSeeds("1-3")) {
  test(`the least recently used entries are evicted (${seedSetting(seed)})`, () => {
    const random = new SeededRandom(seed);
    const map = new BoundedMap<number>(5, 20);
    let model: { key: string; value: number; bytes: number }[] = [];
    for (let value = 0; value < 2000; value++) {
      const [key, action] = [`k${random.below(8)}`, random.below(5)];
      const known = model.find((one) => one.key === key);
      model = model.filter((one) => one !== known);
      if (action < 2) {
        assert.equal(map.get(key), known?.value);
        if (known !== undefined) model.push(known);
      } else if (action < 3) map.delete(key);
      else {
        const bytes = random.pick([0, 1, 3, 9, 20, 21]);
        map.set(key, value, bytes);
        if (bytes <= 20) model.push({ key, value, bytes });
        while (model.length > 5 || model.reduce((sum, one) => sum + one.bytes, 0) > 20)
          model.shift();
      }
    }
  });
}
