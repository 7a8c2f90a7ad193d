import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, SeededRandom } from "@kvorum/base";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { failsWith, type RangeInit, rangeRequest, StoreHarness } from "../testing/store-harness.ts";
import { checkRangeStream } from "./range-plan.ts";
import type { RangeChunk, RangeStream } from "./range-stream.ts";

const { SortOrder, SortTarget } = etcdserverpb;

function stream(h: StoreHarness, key: string, options: RangeInit, maxRequestBytes = 4096) {
  return h.store.rangeStream(rangeRequest(key, options), { maxRequestBytes });
}

/** @param between - runs between the slices of the chunk */
function nextChunk(source: RangeStream, between: () => void = () => {}): RangeChunk | null {
  const steps = source.nextInSlices();
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    between();
  }
}

function rest(source: RangeStream, between?: () => void): RangeChunk[] {
  const result: RangeChunk[] = [];
  for (;;) {
    const chunk = nextChunk(source, between);
    if (chunk === null) break;
    result.push(chunk);
  }
  assert.equal(nextChunk(source), null, "a finished stream keeps returning null");
  return result;
}

function chunks(h: StoreHarness, key: string, options: RangeInit, max = 4096): RangeChunk[] {
  return rest(stream(h, key, options, max));
}

function filled(keysCount: number): StoreHarness {
  const h = new StoreHarness();
  for (let i = 0; i < keysCount; i++) h.put(`k${String(i).padStart(6, "0")}`, `value ${i}`);
  return h;
}

for (const keysCount of [0, 1, 9, 10, 11, 3000]) {
  test(`RangeStream chunks for ${keysCount} keys merge into the range() response`, () => {
    const h = filled(keysCount);
    for (const options of [
      { rangeEnd: "l" },
      { rangeEnd: "\0", limit: 7 },
      { rangeEnd: "\0", limit: 10 },
      { rangeEnd: "\0", limit: 100, keysOnly: true },
      { rangeEnd: "l", countOnly: true },
    ]) {
      const parts = chunks(h, "k", options);
      const merged = concatBytes(parts.map((part) => part.body));
      assert.deepEqual(merged, h.store.range(rangeRequest("k", options)).body);
      const last = parts.pop()!;
      assert.equal(last.revision, h.store.revision);
      for (const part of parts) {
        assert.equal(part.revision, 0, "only the last chunk has a header");
        const response = etcdserverpb.decodeRangeResponse(part.body);
        assert.deepEqual([response.count, response.more], [0, false]);
        assert.ok(response.kvs.length > 0);
      }
    }
  });
}

test("RangeStream starts with ten keys per chunk, then adapts the count to the encoded size", () => {
  const h = filled(0);
  const big = "x".repeat(3000);
  for (let i = 0; i < 200; i++) h.put(`k${String(i).padStart(3, "0")}`, i < 70 ? "" : big);
  const sizes = chunks(h, "k", { rangeEnd: "l" }, 2000).map(
    (chunk) => etcdserverpb.decodeRangeResponse(chunk.body).kvs.length,
  );
  // Chunks of small values stay far below half the limit. With large values, a chunk is cut off
  // once it exceeds twice the limit.
  assert.deepEqual(sizes.slice(0, 9), [10, 20, 40, 2, 2, 2, 2, 2, 2]);
  assert.deepEqual(new Set(sizes.slice(9)), new Set([1]));
});

test("time-sliced RangeStream matches range() despite changes between slices", () => {
  const seed = 11;
  const random = new SeededRandom(seed);
  const h = new StoreHarness({ readSizes: { sliceKeys: 12, chunkBytes: 100 } });
  const change = (): void => {
    const key = `k${random.below(400)}`;
    if (random.below(3) === 0) h.delete(key);
    else h.put(key, "x".repeat(random.below(60)));
  };
  for (let i = 0; i < 1500; i++) change();
  let compactedCount = 0;
  for (let i = 0; i < 200; i++) {
    const { revision: newest, compactRevision } = h.store;
    const oldest = Math.max(1, compactRevision);
    const init: RangeInit = {
      rangeEnd: random.below(2) === 0 ? "\0" : "k7",
      revision: random.below(2) === 0 ? oldest + random.below(newest - oldest + 1) : 0,
      limit: random.below(2) === 0 ? random.below(200) : 0,
      keysOnly: random.below(3) === 0,
      countOnly: random.below(5) === 0,
    };
    const what = `seed ${seed}, request ${i}: ${JSON.stringify(init)}`;
    const expected = h.store.range(rangeRequest("k", init)).body;
    const source = stream(h, "k", { ...init, revision: init.revision || newest }, 500);
    try {
      const parts = rest(source, () => {
        change();
        if (random.below(100) === 0) h.store.reload(h.backend);
        if (random.below(200) === 0) h.compact(h.store.revision - 50, { isFinished: false });
        h.store.runCompactionSlice();
      });
      assert.deepEqual(concatBytes(parts.map((part) => part.body)), expected, what);
      // The first chunk is restarted if the store is replaced.
      assert.ok(parts.at(-1)!.revision >= newest, what);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      assert.equal(error.code, "Compacted", what);
      compactedCount++;
    }
  }
  assert.ok(compactedCount > 0 && compactedCount < 100, `${compactedCount} were compacted`);
});

test("RangeStream rebuilds an abandoned chunk", () => {
  const h = new StoreHarness({ readSizes: { sliceKeys: 4 } });
  for (let i = 0; i < 30; i++) h.put(`k${10 + i}`, "value");
  const expected = h.store.range(rangeRequest("k", { rangeEnd: "l" })).body;
  const source = stream(h, "k", { rangeEnd: "l" });
  const first = nextChunk(source)!;
  const given = source.nextInSlices();
  assert.notEqual(given.next().done, true);
  given.return(null);
  h.compact(h.store.revision, { isFinished: false });
  assert.equal(h.store.runCompactionSlice(), false, "the revisions are no longer pinned");
  const bodies = [first, ...rest(source)].map((part) => part.body);
  assert.deepEqual(concatBytes(bodies), expected);
});

test("RangeStream ignores writes made after it started", () => {
  const h = filled(50);
  const revision = h.store.revision;
  const source = stream(h, "k", { rangeEnd: "l" });
  const keys: string[] = [];
  let last: RangeChunk | null = null;
  for (let chunk = nextChunk(source); chunk !== null; chunk = nextChunk(source)) {
    last = chunk;
    const response = etcdserverpb.decodeRangeResponse(chunk.body);
    for (const kv of response.kvs) keys.push(`${kv.modRevision}`);
    h.put(`k${String(keys.length).padStart(6, "0")}x`, "later");
    h.delete(`k${String(keys.length + 3).padStart(6, "0")}`);
  }
  assert.deepEqual(
    keys,
    Array.from({ length: 50 }, (_, i) => `${i + 2}`),
  );
  assert.equal(last!.revision, revision);
  assert.equal(etcdserverpb.decodeRangeResponse(last!.body).count, 50);
});

test("RangeStream fails if its revision is compacted between chunks", () => {
  const h = filled(50);
  const source = stream(h, "k", { rangeEnd: "l" });
  nextChunk(source);
  h.put("x", "1");
  h.compact(h.store.revision);
  assert.throws(() => nextChunk(source), failsWith("Compacted"));
});

test("checkRangeStream rejects explicit orders other than by key, and filters", () => {
  const check = (init: RangeInit) => () => checkRangeStream(rangeRequest("k", init));
  assert.throws(check({ sortOrder: SortOrder.DESCEND }), failsWith("RangeStreamOrder"));
  assert.throws(
    check({ sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.MOD }),
    failsWith("RangeStreamOrder"),
  );
  assert.throws(check({ minModRevision: 1 }), failsWith("RangeStreamFilter"));
  assert.doesNotThrow(check({ sortTarget: SortTarget.MOD }));
  assert.doesNotThrow(check({ sortOrder: SortOrder.ASCEND }));
  assert.equal(chunks(filled(3), "k", { rangeEnd: "l", sortOrder: SortOrder.ASCEND }).length, 1);
});

test("RangeStream rejects a future revision on the first chunk", () => {
  const h = filled(3);
  const source = stream(h, "k", { rangeEnd: "l", revision: 99 });
  assert.throws(() => nextChunk(source), failsWith("FutureRev"));
});
