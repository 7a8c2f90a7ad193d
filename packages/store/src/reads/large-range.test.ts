/**
 * A large range, walked in slices and read in pieces while the store goes on, is the range that
 * `Store.range` gives in one go: for random requests, on random histories.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { failsWith, type RangeInit, rangeRequest, StoreHarness } from "../testing/store-harness.ts";
import { LargeRange } from "./large-range.ts";
import type { RecordCopies, RecordList, RecordSource } from "./record-list.ts";
import { RecordPieces } from "./record-pieces.ts";

const { SortOrder, SortTarget } = etcdserverpb;

/** A store of some thousand keys with a past: updates, deletions, leases, transactions. */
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

/** Copies of what `source` has; now and then a check fails, and the records are read one by one. */
function copiesOf(source: RecordSource, random: SeededRandom): RecordCopies {
  let found: Uint8Array = new Uint8Array(0);
  return {
    find: (main, sub) => {
      found = source.getRevision(main, sub)!;
      return found.length;
    },
    copyFound: (target, at) => target.set(found, at),
    areRight: () => random.below(10) !== 0,
  };
}

/** Reads as a member does, with `between` called at every yield. */
function readInPieces(
  harness: StoreHarness,
  request: etcdserverpb.RangeRequest,
  random: SeededRandom,
  between: () => void,
): Uint8Array {
  const { store } = harness;
  const release = store.holdRevisions();
  const range = store.largeRange(request);
  // Records from a random revision on are invisible to the reader, as if they were not committed.
  const firstUnseen = store.revision - random.below(1000);
  const source = {
    getRevision: (main: number, sub: number) => {
      assert.ok(main < firstUnseen, "a record that the reader cannot see was not handed over");
      return harness.backend.getRevision(main, sub);
    },
  };
  const copies = random.below(2) === 0 ? {} : { copies: copiesOf(source, random) };
  const reader =
    range.form === null ? null : new RecordPieces({ ...source, ...copies }, range.form);
  const pieces: Uint8Array[] = [];
  const memory = (): Uint8Array => new Uint8Array(50 + random.below(5000));
  const walk = range.walk(
    {
      bytes: (piece) => pieces.push(piece),
      list: (list: RecordList) => reader!.add(structuredClone(list)),
    },
    firstUnseen,
  );
  let tail = new Uint8Array(0);
  for (;;) {
    const step = walk.next();
    if (step.done === true) {
      tail = new Uint8Array(step.value!);
      break;
    }
    between();
    while (reader?.canWrite && random.below(2) === 0) pieces.push(reader.write(memory()).slice());
  }
  if (reader !== null) {
    reader.complete();
    while (reader.sortSlice()) between();
    while (reader.canMeasure) {
      if (random.below(3) > 0) reader.measure();
      else if (reader.canWrite) pieces.push(reader.write(memory()).slice());
    }
    const total = reader.totalBytes;
    while (!reader.isAtEnd) pieces.push(reader.write(memory()).slice());
    assert.equal(total, concatBytes(pieces).length, "the length was announced as it is");
  }
  release();
  return concatBytes([...pieces, tail]);
}

test("a large range in pieces is the same answer as in one go, whatever happens meanwhile", () => {
  const seed = 20_260_718;
  const random = new SeededRandom(seed);
  const harness = storeWithPast(random, 2500);
  for (let i = 0; i < 150; i++) {
    const init = randomRequest(random, harness.store.revision);
    const request = rangeRequest("k", init);
    const expected = harness.store.range(request).body;
    const actual = readInPieces(harness, request, random, () => {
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

test("a compaction waits with its deletions until the revisions are released", () => {
  const random = new SeededRandom(5);
  const harness = storeWithPast(random, 1500);
  const { store } = harness;
  const request = rangeRequest("k", { rangeEnd: "\0", revision: store.revision - 900 });
  const expected = store.range(request).body;
  let isCompacted = false;
  const actual = readInPieces(harness, request, random, () => {
    if (!isCompacted) harness.compact(store.revision, { isFinished: false });
    isCompacted = true;
    assert.equal(store.runCompactionSlice(), true, "it stays due");
  });
  assert.deepEqual(actual, new Uint8Array(expected));
  while (store.runCompactionSlice());
  assert.equal(store.isCompactionDue, false);
  assert.throws(() => store.largeRange(request), failsWith("Compacted"));
});

test("a compaction goes on beside reads that began after it", () => {
  const random = new SeededRandom(6);
  const harness = storeWithPast(random, 1500);
  const { store } = harness;
  for (let round = 0; round < 5; round++) {
    harness.compact(store.revision - 900, { isFinished: false });
    const release = store.holdRevisions();
    const revision = store.revision - random.below(900);
    const request = rangeRequest("k", { rangeEnd: "\0", revision });
    const expected = store.range(request).body;
    const actual = readInPieces(harness, request, random, () => store.runCompactionSlice(500));
    assert.deepEqual(actual, new Uint8Array(expected));
    for (let i = 0; i < 100; i++) store.runCompactionSlice();
    assert.equal(store.isCompactionDue, false);
    release();
    for (let i = 0; i < 500; i++) harness.put(`k${random.below(1500)}`, "new");
  }
});

test("Store.smallRange gives small answers, and null for what takes long", () => {
  const harness = new StoreHarness();
  for (let i = 0; i < 1100; i++) harness.put(`k${1000 + i}`, "value");
  const small = (init: RangeInit) => harness.store.smallRange(rangeRequest("k", init));
  for (const init of [
    { rangeEnd: "l", limit: 500 },
    { rangeEnd: "l", limit: 500, sortOrder: SortOrder.NONE, sortTarget: SortTarget.MOD },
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
  assert.equal(kvs.length, 2, "nothing is left behind of an answer that was given up");
});

test("Store.smallRange judges a page by its first records, and is right behind a short beginning", () => {
  const harness = new StoreHarness();
  for (let i = 100; i < 400; i++) harness.put(`k${i}`, "x".repeat(i >= 200 && i < 240 ? 5000 : 1));
  assert.equal(harness.store.smallRange(rangeRequest("k200", { rangeEnd: "l" })), null);
  const whole = rangeRequest("k", { rangeEnd: "l" });
  assert.deepEqual(harness.store.smallRange(whole), harness.store.range(whole));
});

test("a range whose first keys are all deleted takes long, and is found in slices", () => {
  const harness = new StoreHarness({ readSizes: { smallCountKeys: 20, sliceKeys: 8 } });
  for (let i = 10; i < 60; i++) harness.put(`k${i}`, "v");
  const request = rangeRequest("k", { rangeEnd: "l", limit: 1 });
  assert.notEqual(harness.store.smallRange(request), null);
  for (let i = 10; i < 55; i++) harness.delete(`k${i}`);
  assert.equal(harness.store.smallRange(request), null);
  const expected = harness.store.range(request).body;
  assert.deepEqual(
    readInPieces(harness, request, new SeededRandom(1), () => {}),
    expected,
  );
});

test("LargeRange refuses revisions that are compacted or to come", () => {
  const harness = new StoreHarness();
  for (let i = 0; i < 10; i++) harness.put("k", "v");
  harness.compact(5);
  const { store } = harness;
  const parts = (revision: number) => rangeRequest("k", { rangeEnd: "l", revision });
  assert.throws(() => store.largeRange(parts(4)), failsWith("Compacted"));
  assert.throws(() => store.largeRange(parts(99)), failsWith("FutureRev"));
  assert.ok(store.largeRange(parts(5)) instanceof LargeRange);
});
