import assert from "node:assert/strict";
import { test } from "node:test";
import { CorruptionError } from "@kvorum/base";
import { StoreHarness } from "../testing/store-harness.ts";
import { encodeRevisionKey } from "./revision-key.ts";

function withoutRevision(main: number): StoreHarness {
  const harness = new StoreHarness();
  for (const key of "abcabc") harness.put(key, "");
  harness.backend.delete("key", encodeRevisionKey(main, 0));
  return harness;
}

function revisions({ store }: StoreHarness): number[] {
  const found: number[] = [];
  const range = { fromRevision: 1, beforeRevision: store.revision + 1 };
  store.history.scanEvents(range, ({ revision }) => found.push(revision) > 0);
  return found;
}

test("a history scan reports a missing first, middle or last record", () => {
  for (const main of [2, 4, 7])
    assert.throws(() => revisions(withoutRevision(main)), CorruptionError);
});

test("a database that was imported with a gap can be watched, and its new revisions are checked", () => {
  const harness = withoutRevision(4);
  harness.reopen();
  assert.deepEqual(revisions(harness), [2, 3, 5, 6, 7]);
  harness.put("a", "");
  harness.backend.delete("key", encodeRevisionKey(8, 0));
  assert.throws(() => revisions(harness), /skipped revision 8/);
});
