import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { StoreHarness } from "../testing/store-harness.ts";
import { LiveKeyCount } from "./live-key-count.ts";

for (const seed of testSeeds("1-2")) {
  test(`LiveKeyCount matches the key index after writes and compactions (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    const h = new StoreHarness();
    const key = () => `${random.below(900)}`.padEnd(100, "k");
    for (let step = 1; step <= 3000; step++) {
      if (random.chance(1, 300)) h.delete(key(), key());
      else if (random.chance(1, 4)) h.delete(key());
      else h.put(key(), "v");
      if (step % 1300 === 0) h.compact(h.store.revision - 10, { isFinished: step === 1300 });
      if (step % 300 !== 0) continue;
      const keys = new LiveKeyCount();
      h.backend.scan("key", { start: EMPTY_BYTES, end: null }, (key, value) => {
        keys.add(key, value);
        return true;
      });
      assert.equal(keys.count, h.store.keysCount);
    }
  });
}
