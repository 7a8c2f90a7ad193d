import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { CACHED_RESPONSE_MS, MAX_CACHED_RANGES } from "../limits.ts";
import type { KeyRange } from "./key-range.ts";
import { RangeCache } from "./range-cache.ts";

const RESPONSE = Uint8Array.of(1);
const range = (key: string, rangeEnd = ""): KeyRange => ({
  key: utf8ToBytes(key),
  rangeEnd: utf8ToBytes(rangeEnd),
});

function cacheWith(...ranges: readonly (readonly [string, string?])[]): {
  cache: RangeCache;
  time: { nowMs: number };
} {
  const time = { nowMs: 0 };
  const cache = new RangeCache({ monotonicMs: () => time.nowMs, wallMs: () => 0 });
  for (const [key, end] of ranges) cache.finish(cache.begin(key, range(key, end)), RESPONSE);
  return { cache, time };
}

test("a write invalidates only the responses whose ranges it overlaps", () => {
  const { cache } = cacheWith(["a"], ["b"], ["a0", "c"], ["x", "\0"]);
  cache.invalidate(range("b"));
  assert.deepEqual(
    ["a", "b", "a0", "x"].map((id) => cache.get(id) !== null),
    [true, false, false, true],
  );
  cache.invalidate(range("m", "\0"));
  assert.equal(cache.get("x"), null);
  assert.deepEqual([cache.hitsCount, cache.missesCount], [2, 3]);
});

test("a response is not cached if its key was written during the read", () => {
  const { cache } = cacheWith();
  const [touched, other] = [cache.begin("a", range("a")), cache.begin("b", range("b"))];
  cache.invalidate(range("a"));
  cache.finish(touched, RESPONSE);
  cache.finish(other, RESPONSE);
  assert.equal(cache.get("a"), null);
  assert.equal(cache.get("b"), RESPONSE);
});

test("responses expire, and the least recently used one is evicted", () => {
  const { cache, time } = cacheWith(["old"], ["used"]);
  assert.equal(cache.get("used"), RESPONSE);
  for (let i = 0; i < MAX_CACHED_RANGES - 1; i++) {
    cache.finish(cache.begin(`k${i}`, range(`k${i}`)), RESPONSE);
  }
  assert.equal(cache.size, MAX_CACHED_RANGES);
  assert.equal(cache.get("old"), null);
  assert.equal(cache.get("used"), RESPONSE);
  time.nowMs = CACHED_RESPONSE_MS;
  assert.equal(cache.get("used"), null);
});
