/**
 * Tests that a large read returns what `Store.range` returned when the read started, regardless of
 * changes between its slices. `Store.range` itself is compared with a model of etcd's rules.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, finishSteps, SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import type { RecordCopies } from "../backend-port.ts";
import { pinnedBody } from "../testing/pinned-body.ts";
import { failsWith, type RangeInit, rangeRequest, StoreHarness } from "../testing/store-harness.ts";
import { copyRecords, measureRecords } from "./record-batch.ts";

const { SortOrder, SortTarget } = etcdserverpb;

/** A store with a history of updates, deletions, leases and transactions. */
function storeWithPast(random: SeededRandom, keysCount: number): StoreHarness {
  const harness = new StoreHarness();
  harness.grant(7n);
  for (let i = 0; i < keysCount * 2; i++) {
    const key = `k${random.below(keysCount)}`;
    const value = `${random.below(5)}`.repeat(random.below(40));
    const kind = random.below(8);
    if (kind === 0) harness.delete(key);
    else if (kind === 1) {
      const puts = [key, `${key}x`].map((name) => ({
        key: Buffer.from(name),
        value: Buffer.from(value),
      }));
      harness.txn({ success: puts.map((requestPut) => ({ requestPut })) });
    } else harness.put(key, value, random.below(4) === 0 ? { lease: 7n } : {});
  }
  return harness;
}

function randomRequest(random: SeededRandom, revision: number): RangeInit {
  const maybe = (value: number): number => (random.below(6) === 0 ? value : 0);
  const some = (): number => 1 + random.below(revision);
  return {
    rangeEnd: random.below(2) === 0 ? "\0" : "k7",
    revision: random.below(3) === 0 ? some() : 0,
    limit: random.below(3) === 0 ? random.below(3000) : 0,
    keysOnly: random.below(3) === 0,
    countOnly: random.below(12) === 0,
    sortOrder: random.below(3) as 0 | 1 | 2,
    sortTarget: random.below(2) === 0 ? SortTarget.KEY : (random.below(5) as 0 | 1 | 2 | 3 | 4),
    minModRevision: maybe(some()),
    maxModRevision: maybe(some()),
    minCreateRevision: maybe(some()),
    maxCreateRevision: maybe(some()),
  };
}

/** Reads committed records like a reader thread. One checksum check in ten fails. */
function copiesOf(
  harness: StoreHarness,
  firstUncommitted: number,
  random: SeededRandom,
): RecordCopies {
  let found: Uint8Array = new Uint8Array(0);
  return {
    find: (main, sub) => {
      assert.ok(main < firstUncommitted, "an uncommitted record was not included in the batch");
      found = harness.backend.getRevision(main, sub)!;
      return found.length;
    },
    copyFound: (target, at) => target.set(found, at),
    areRight: () => random.below(10) !== 0,
  };
}

/**
 * Runs a read the way a member does, fetching some records in batches. Calls `between` at every
 * yield.
 */
function readInChunks(
  harness: StoreHarness,
  request: etcdserverpb.RangeRequest,
  random: SeededRandom,
  between: () => void,
): Uint8Array {
  const read = harness.store.pinRead(request);
  const firstUncommitted = harness.store.revision - random.below(1000);
  const copies = copiesOf(harness, firstUncommitted, random);
  const chunks: Uint8Array[] = [];
  let row = 0;
  const fetch = (): boolean => {
    const range = read.ranges[0]!;
    if (row >= range.finalRows) return false;
    const batch = range.canBatch ? range.batch(row, 1 + random.below(500), firstUncommitted) : null;
    const copied = batch && copyRecords(copies, batch, 0, new Uint8Array(20 + random.below(5000)));
    if (batch !== null && copied !== null) {
      const measured = measureRecords(copies, { ...batch, count: copied.rows }, Infinity);
      assert.deepEqual(measured, { length: copied.bytes.length, rows: copied.rows });
    }
    const { bytes, rows } = copied ?? range.read(row);
    chunks.push(bytes);
    row += rows;
    return true;
  };
  for (const _ of read.select()) {
    between();
    while (random.below(2) === 0 && fetch());
  }
  while (fetch()) if (random.below(8) === 0) between();
  read.release();
  return concatBytes([...chunks, read.ranges[0]!.trailer!]);
}

/** Reference model: applies etcd's range rules to the decoded keys of the range. */
function modelRange(all: etcdserverpb.RangeResponse["kvs"], request: etcdserverpb.RangeRequest) {
  type Kv = (typeof all)[number];
  const { limit, sortOrder, sortTarget } = request;
  if (request.countOnly) return { kvs: [], more: false, count: all.length };
  const bounds = [
    request.minModRevision,
    request.maxModRevision,
    request.minCreateRevision,
    request.maxCreateRevision,
  ];
  const within = (value: number, min: number, max: number) =>
    value >= min && (max === 0 || value <= max);
  const compare = [
    (a: Kv, b: Kv) => Buffer.compare(a.key, b.key),
    (a: Kv, b: Kv) => a.version - b.version,
    (a: Kv, b: Kv) => a.createRevision - b.createRevision,
    (a: Kv, b: Kv) => a.modRevision - b.modRevision,
    (a: Kv, b: Kv) => Buffer.compare(a.value, b.value),
  ][sortTarget]!;
  const sorted = all
    .filter(
      (kv) =>
        within(kv.modRevision, bounds[0]!, bounds[1]!) &&
        within(kv.createRevision, bounds[2]!, bounds[3]!),
    )
    .sort((a, b) => (sortOrder === SortOrder.DESCEND ? compare(b, a) : compare(a, b)));
  const strip = (kv: Kv): Kv => ({ ...kv, value: new Uint8Array(0) });
  const kvs = sorted.slice(0, limit || undefined);
  return {
    kvs: request.keysOnly ? kvs.map(strip) : kvs,
    more: kvs.length < sorted.length,
    count: all.length,
  };
}

test("a large range follows etcd's rules despite writes between its slices", () => {
  const seed = 20_260_718;
  const random = new SeededRandom(seed);
  const harness = storeWithPast(random, 2500);
  for (let i = 0; i < 150; i++) {
    const init = randomRequest(random, harness.store.revision);
    const request = rangeRequest("k", init);
    const expected = harness.store.range(request).body;
    const all = harness.range("k", { rangeEnd: init.rangeEnd!, revision: request.revision }).kvs;
    const model = etcdserverpb.encodeRangeResponse(modelRange(all, request));
    assert.ok(
      Buffer.from(model).equals(expected),
      `seed ${seed}, request ${i}: ${JSON.stringify(init)}`,
    );
    const actual = readInChunks(harness, request, random, () => {
      harness.put(`k${random.below(3000)}`, "later");
      if (random.below(4) === 0) harness.delete(`k${random.below(3000)}`);
    });
    assert.deepEqual(
      etcdserverpb.decodeRangeResponse(actual),
      etcdserverpb.decodeRangeResponse(expected),
      `seed ${seed}, request ${i}: ${JSON.stringify(init)}`,
    );
    assert.deepEqual(actual, new Uint8Array(expected));
  }
});

test("a compaction defers its deletions until the pinned revisions are released", () => {
  const random = new SeededRandom(5);
  const harness = storeWithPast(random, 1500);
  const { store } = harness;
  const request = rangeRequest("k", { rangeEnd: "\0", revision: store.revision - 900 });
  const expected = store.range(request).body;
  let isCompacted = false;
  const actual = readInChunks(harness, request, random, () => {
    if (!isCompacted) harness.compact(store.revision, { isFinished: false });
    isCompacted = true;
    assert.equal(store.runCompactionSlice(), true, "the compaction is still pending");
  });
  assert.deepEqual(actual, new Uint8Array(expected));
  while (store.runCompactionSlice());
  assert.equal(store.isCompactionDue, false);
  assert.throws(() => store.pinRead(request).select().next(), failsWith("Compacted"));
});

test("a compaction does not wait for reads that started after it", () => {
  const random = new SeededRandom(6);
  const harness = storeWithPast(random, 1500);
  const { store } = harness;
  for (let round = 0; round < 5; round++) {
    harness.compact(store.revision - 900, { isFinished: false });
    const other = store.pinRead(rangeRequest("k", {}));
    const revision = store.revision - random.below(900);
    const request = rangeRequest("k", { rangeEnd: "\0", revision });
    const expected = store.range(request).body;
    const actual = readInChunks(harness, request, random, () => store.runCompactionSlice(500));
    assert.deepEqual(actual, new Uint8Array(expected));
    for (let i = 0; i < 100; i++) store.runCompactionSlice();
    assert.equal(store.isCompactionDue, false);
    other.release();
    for (let i = 0; i < 500; i++) harness.put(`k${random.below(1500)}`, "new");
  }
});

test("Store.smallRange returns small responses, and null for large ones", () => {
  const harness = new StoreHarness();
  for (let i = 0; i < 1100; i++) harness.put(`k${1000 + i}`, "value");
  const small = (init: RangeInit) => harness.store.smallRange(rangeRequest("k", init));
  for (const init of [
    { rangeEnd: "l", limit: 500 },
    { rangeEnd: "k15", limit: 50, sortOrder: SortOrder.NONE, sortTarget: SortTarget.MOD },
    { rangeEnd: "l", countOnly: true },
    { rangeEnd: "k2", keysOnly: true },
  ]) {
    const expected = harness.store.range(rangeRequest("k", init));
    assert.deepEqual(small(init), expected, JSON.stringify(init));
  }
  assert.equal(small({ rangeEnd: "l" }), null, "too many keys");
  for (let i = 0; i < 6; i++) harness.put(`v${i}`, "x".repeat(100_000));
  assert.equal(
    harness.store.smallRange(rangeRequest("v", { rangeEnd: "w" })),
    null,
    "too many bytes",
  );
  const { kvs } = harness.range("v", { rangeEnd: "w", limit: 2 });
  assert.equal(kvs.length, 2, "an abandoned response leaves no bytes in the writer");
});

test("Store.smallRange estimates a page from its first records, and tolerates a low estimate", () => {
  const harness = new StoreHarness();
  for (let i = 100; i < 400; i++) harness.put(`k${i}`, "x".repeat(i >= 200 && i < 240 ? 5000 : 1));
  assert.equal(harness.store.smallRange(rangeRequest("k200", { rangeEnd: "l" })), null);
  const whole = rangeRequest("k", { rangeEnd: "l" });
  assert.deepEqual(harness.store.smallRange(whole), harness.store.range(whole));
});

test("a range that starts with many deleted keys is read in slices", () => {
  const harness = new StoreHarness({ readSizes: { smallCountKeys: 20, sliceKeys: 8 } });
  for (let i = 10; i < 60; i++) harness.put(`k${i}`, "v");
  const request = rangeRequest("k", { rangeEnd: "l", limit: 1 });
  assert.notEqual(harness.store.smallRange(request), null);
  for (let i = 10; i < 55; i++) harness.delete(`k${i}`);
  assert.equal(harness.store.smallRange(request), null);
  const expected = harness.store.range(request).body;
  assert.deepEqual(
    readInChunks(harness, request, new SeededRandom(1), () => {}),
    expected,
  );
});

test("a large read rejects compacted and future revisions", () => {
  const harness = new StoreHarness();
  for (let i = 0; i < 10; i++) harness.put("k", "v");
  harness.compact(5);
  const select = (revision: number) => () =>
    finishSteps(harness.store.pinRead(rangeRequest("k", { rangeEnd: "l", revision })).select());
  assert.throws(select(4), failsWith("Compacted"));
  assert.throws(select(99), failsWith("FutureRev"));
  assert.doesNotThrow(select(5));
});

test("a read that has retained its records survives any number of compactions", () => {
  const seed = 7;
  const random = new SeededRandom(seed);
  const harness = storeWithPast(random, 300);
  const { store } = harness;
  for (let i = 0; i < 40; i++) {
    const init = { ...randomRequest(random, store.revision), revision: 0 };
    const request = rangeRequest("k", init);
    const expected = store.range(request).body;
    const read = store.pinRead(request);
    finishSteps(read.select());
    for (let round = 0; round < 3; round++) {
      // Deleted keys leave the index, and new keys reuse their numbers.
      for (let n = 0; n < 60; n++) harness.delete(`k${random.below(300)}`);
      for (let n = 0; n < 60; n++) harness.put(`k${random.below(300)}`, `round ${round}`);
      harness.compact(store.revision, { isFinished: false });
      assert.equal(read.pinsStore, true);
      finishSteps(read.retain({ range: 0, row: 0 }, () => true));
      assert.equal(read.pinsStore, false);
      for (let n = 0; n < 20; n++) store.runCompactionSlice();
      assert.equal(store.isCompactionDue, false);
    }
    const what = `seed ${seed}, request ${i}: ${JSON.stringify(init)}`;
    assert.deepEqual(finishSteps(pinnedBody(read)), new Uint8Array(expected), what);
    read.release();
  }
});

test("a read retains only unsent records that the compaction deletes, if there is memory", () => {
  const harness = new StoreHarness();
  const { store } = harness;
  for (let i = 10; i < 60; i++) harness.put(`k${i}`, "old");
  const read = store.pinRead(rangeRequest("k", { rangeEnd: "l" }));
  finishSteps(read.select());
  for (const key of ["k10", "k30", "k50"]) harness.put(key, "new");
  harness.compact(store.revision, { isFinished: false });
  harness.put("k55", "after the compaction");
  const start = { range: 0, row: 5 };
  finishSteps(read.retain(start, () => false));
  assert.equal(read.pinsStore, true);
  assert.equal(store.runCompactionSlice(), true, "the compaction still waits");
  let retained = 0;
  finishSteps(read.retain(start, () => ++retained > 0));
  assert.equal(retained, 2);
  assert.equal(store.runCompactionSlice(), false);
});

test("a sort by value re-reads values that do not fit in its cache, and yields while reading", () => {
  const harness = new StoreHarness();
  const order = Array.from({ length: 40 }, (_, i) => (i * 7) % 40);
  for (const [i, rank] of order.entries()) {
    // The other values all differ from the first in the same way, so they must be compared in full.
    harness.put(`k${10 + i}`, (i === 0 ? "a" : `same prefix ${10 + rank}`).padEnd(1 << 20, "."));
  }
  const init = { rangeEnd: "l", sortTarget: SortTarget.VALUE, keysOnly: true };
  const read = harness.store.pinRead(rangeRequest("k", init));
  assert.ok([...read.select()].length > 50);
  const { kvs } = etcdserverpb.decodeRangeResponse(finishSteps(pinnedBody(read)));
  const ranks = kvs.map(({ key }) => order[Number(Buffer.from(key).toString().slice(1)) - 10]);
  assert.deepEqual(ranks, [...order.keys()]);
});
