import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import type { HistoryRange } from "../interfaces.ts";
import { bytes, StoreHarness, text } from "../testing/store-harness.ts";
import { writeRevisionBump } from "./revision-bump.ts";

/** Returns the changes of `keys` that a scan visits, and the number of other changes. */
function scan(h: StoreHarness, range: HistoryRange, keys: readonly string[], limit: number) {
  const changes: string[] = [];
  let othersCount = 0;
  h.store.history.scanEvents(range, ({ key, revision, sub, isTombstone, record }) => {
    if (keys.includes(key)) changes.push(`${revision} ${sub} ${isTombstone} ${text(record)}`);
    else othersCount++;
    return changes.length < limit;
  });
  return { changes, othersCount };
}

test("a scan for a rarely changed key reads no other changes", () => {
  const h = new StoreHarness();
  for (let i = 0; i < 100; i++) h.put(i === 50 ? "rare" : "other", "v");
  const range = { fromRevision: 1, beforeRevision: h.store.revision + 1, keys: ["rare"] };
  const { changes, othersCount } = scan(h, range, range.keys, Infinity);
  assert.deepEqual([changes.length, othersCount], [1, 0]);
});

for (const seed of testSeeds("1-2")) {
  test(`a scan for keys matches a full scan across compactions, restarts and restores (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    const h = new StoreHarness();
    const names = ["hot", "a", "b", "c", "d", "e"];
    for (let step = 1; step <= 9000; step++) {
      // The changes of "hot" are dense in the middle of the history.
      const key = step > 4000 && step < 7000 && random.chance(2, 3) ? "hot" : random.pick(names);
      const put = (name: string) => ({ requestPut: { key: bytes(name), value: bytes(`${step}`) } });
      if (random.chance(1, 20)) h.delete(key, random.pick(["", "z"]));
      else if (random.chance(1, 10)) h.txn({ success: [put("x"), put(key), put("y")] });
      else h.put(key === "hot" || random.chance(1, 3) ? key : "other", `${step}`);
      if (step === 8900) {
        writeRevisionBump(h.backend, h.store.revision + 5000);
        h.backend.commit();
        h.reopen();
      }
      if (step % 1500 !== 0) continue;
      if (step < 8900 && random.chance(1, 2)) {
        h.compact(step / 5, { isFinished: random.chance(1, 2) });
      }
      if (random.chance(1, 3)) h.reopen();
      const { revision, compactRevision } = h.store.history;
      for (let i = 0; i < 8; i++) {
        const first = Math.max(1, compactRevision);
        const fromRevision = first + random.below(random.pick([2, revision - first]));
        const beforeRevision =
          revision + 1 - random.below(random.pick([1, revision - fromRevision]));
        const range = { fromRevision, fromSub: random.below(3), beforeRevision };
        const keys = [...names, "missing"].filter(() => random.chance(1, 2));
        const limit = random.pick([1, 600, Infinity]);
        assert.deepEqual(
          scan(h, { ...range, keys }, keys, limit).changes,
          scan(h, range, keys, limit).changes,
        );
      }
    }
  });
}
