import assert from "node:assert/strict";
import { test } from "node:test";
import { RevisionRecords } from "./revision-records.ts";

test("records are found in every block, whichever buffer holds their values", () => {
  const records = new RevisionRecords();
  const shared = Uint8Array.from({ length: 300 }, (_, i) => i);
  const added = Array.from({ length: 5000 }, (_, i) => ({
    // The main revisions exceed 32 bits. The first 2000 have one record each, and later revisions
    // have a thousand records each.
    main: 2 ** 40 + (i < 2000 ? i : 2000 + Math.floor(i / 1000)),
    sub: i < 2000 ? 0 : i % 1000,
    tombstone: i % 3 === 0,
    value: i % 7 === 0 ? Uint8Array.of(i) : shared.subarray(i % 256, (i % 256) + (i % 40)),
  }));
  for (const { main, sub, tombstone, value } of added) {
    assert.ok(records.append(main, sub, tombstone, value));
  }
  assert.equal(records.count, added.length);
  assert.equal(records.longestBytes, 39);
  for (const [i, record] of added.entries()) {
    const { main, sub, tombstone, value } = record;
    const held = { main: records.main(i), sub: records.sub(i), tombstone: records.isTombstone(i) };
    assert.deepEqual({ ...held, value: records.value(i) }, record);
    assert.deepEqual(records.find(main, sub, tombstone), value);
    assert.equal(records.find(main, sub, !tombstone), undefined);
  }
  assert.equal(records.find(1, 0, false), undefined);
  assert.equal(records.find(2 ** 41, 0, false), undefined);
});

test("a record that does not sort after the last one is rejected", () => {
  const records = new RevisionRecords();
  const value = Uint8Array.of(1);
  assert.equal(records.find(5, 1, false), undefined);
  assert.ok(records.append(5, 1, false, value));
  assert.ok(!records.append(5, 1, false, value));
  assert.ok(!records.append(5, 0, true, value));
  assert.ok(!records.append(4, 9, false, value));
  assert.ok(records.append(5, 1, true, value));
  assert.equal(records.count, 2);
});
