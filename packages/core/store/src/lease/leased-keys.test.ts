import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyListing } from "./key-listing.ts";
import { LeasedKeys, SPREAD_FROM_KEYS } from "./leased-keys.ts";

function filled(count: number): { keys: LeasedKeys; names: string[] } {
  const names = Array.from({ length: count }, (_, i) => `pods/${i}`);
  const keys = new LeasedKeys();
  for (const name of names) keys.add(name);
  return { keys, names };
}

test("a large set stores each key once", () => {
  const { keys, names } = filled(3 * SPREAD_FROM_KEYS);
  for (const name of names) keys.add(name);
  const gone = names.splice(0, SPREAD_FROM_KEYS);
  for (const name of [...gone, ...gone]) keys.delete(name);
  assert.equal(keys.size, names.length);
  assert.deepEqual([...keys].sort(), names.sort());
  assert.ok(names.every((name) => keys.has(name)) && !gone.some((name) => keys.has(name)));
});

for (const count of [SPREAD_FROM_KEYS - 10, 2 * SPREAD_FROM_KEYS]) {
  test(`a listing of ${count} keys is a snapshot, even if keys are added faster than they are listed`, () => {
    const { keys, names } = filled(count);
    const listing = new KeyListing(keys);
    const steps = listing.list(100);
    const change = (key: string, action: "add" | "delete"): void => {
      listing.changing(key);
      keys[action](key);
    };
    let step = steps.next();
    for (let i = 0; step.done !== true; i++, step = steps.next()) {
      for (let n = 0; n < 120; n++) change(`later/${i}/${n}`, "add");
      change(names[(i * 37) % count]!, "delete");
      if (i % 2 === 0) change(names[(i * 37) % count]!, "add");
    }
    assert.deepEqual([...step.value].sort(), names.sort());
  });
}
