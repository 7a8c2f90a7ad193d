import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom, utf8ToBytes } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { CACHED_RESPONSE_MS, MAX_CACHED_RANGES } from "../limits.ts";
import { intervalOf, type KeyRange, overlap } from "./key-range.ts";
import { RangeCache, type Read } from "./range-cache.ts";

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

for (const seed of testSeeds("1-3")) {
  test(`the cache matches a model that scans all reads for each write (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    const { cache, time } = cacheWith();
    const word = () => random.pick(["\0", "a", "a\0", "ab", "b", "ba", "c", "d", "\xff"]);
    // Ranges may be empty or reversed. The last one is what a compaction invalidates.
    const anyRange = () => random.pick([range(word()), range(word(), word()), range("\0", "\0")]);
    const requests = Array.from({ length: 40 }, anyRange);
    const cached = new Map<string, { range: KeyRange; bytes: Uint8Array; untilMs: number }>();
    const inFlight: { read: Read; range: KeyRange; isOutdated: boolean }[] = [];
    for (let step = 0; step < 5000; step++, time.nowMs += CACHED_RESPONSE_MS / 200) {
      const request = random.below(requests.length);
      // The first part of an ID is the caller's token.
      const id = `${random.below(2)} ${request}`;
      const action = random.below(100);
      if (action < 40) {
        const range = requests[request]!;
        inFlight.push({ read: cache.begin(id, range), range, isOutdated: false });
      } else if (action < 90 && inFlight.length > 0) {
        const { read, range, isOutdated } = inFlight.splice(random.below(inFlight.length), 1)[0]!;
        const bytes = random.chance(1, 10) ? null : new Uint8Array(1);
        cache.finish(read, bytes);
        const untilMs = time.nowMs + CACHED_RESPONSE_MS;
        if (bytes !== null && !isOutdated) cached.set(read.id, { range, bytes, untilMs });
      } else if (action >= 90) {
        const written = action === 99 ? null : anyRange();
        if (written === null) cache.clear();
        else cache.invalidate(written);
        const isHit = ({ range }: { range: KeyRange }) =>
          written === null || overlap(intervalOf(range), intervalOf(written));
        for (const [id, response] of cached) if (isHit(response)) cached.delete(id);
        for (const read of inFlight) read.isOutdated ||= isHit(read);
      }
      const expected = cached.get(id);
      assert.equal(
        cache.get(id),
        expected && expected.untilMs > time.nowMs ? expected.bytes : null,
      );
    }
    assert.ok(cache.hitsCount > 100);
  });
}
