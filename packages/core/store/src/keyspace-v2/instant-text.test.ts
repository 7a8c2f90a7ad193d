import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeed } from "@kvorum/base/testing";
import { formatInstant, parseInstant } from "./instant-text.ts";

const SEED = testSeed(1);

test("formatInstant() matches Date.toISOString() and round-trips through parseInstant()", () => {
  const random = new SeededRandom(SEED);
  for (let i = 0; i < 2000; i++) {
    const ms = (random.below(2 ** 31) - 2 ** 29) * 3000 + random.below(1000);
    const nanos = BigInt(ms) * 1_000_000n;
    const expected = new Date(ms).toISOString().replace(/\.?0*Z$/, "Z");
    assert.equal(formatInstant(nanos), expected, `seed ${SEED}`);
    assert.equal(parseInstant(expected), nanos, `seed ${SEED}`);
  }
});

test("parseInstant() accepts UTC offsets and nanoseconds, and rejects malformed timestamps", () => {
  assert.equal(parseInstant("1970-01-01T01:30:00.000000001+01:30"), 1n);
  assert.equal(parseInstant("1970-01-01T00:00:00-00:01"), 60_000_000_000n);
  assert.equal(formatInstant(1n), "1970-01-01T00:00:00.000000001Z");
  for (const text of ["", "now", "1970-01-01", "1970-01-01T00:00:00"]) {
    assert.equal(parseInstant(text), null, text);
  }
});
