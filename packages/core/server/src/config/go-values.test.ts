import assert from "node:assert/strict";
import { test } from "node:test";
import { RangeValueError } from "@kvorum/base";
import { formatDurationMs, parseDurationMs, parseInteger, parseUnsigned } from "./go-values.ts";

test("durations keep nanoseconds as fractions of a millisecond", () => {
  const cases: readonly (readonly [string, number, string])[] = [
    ["0", 0, "0s"],
    ["1h30m", 5_400_000, "1h30m0s"],
    ["1.5s", 1500, "1.5s"],
    ["2us", 0.002, "2\u00b5s"],
    ["3ns", 0.000003, "3ns"],
    ["-1m", -60_000, "-1m0s"],
  ];
  for (const [text, ms, printed] of cases) {
    assert.equal(parseDurationMs(text), ms, text);
    assert.equal(formatDurationMs(ms), printed, text);
  }
});

test("integers accept Go's base prefixes, and out-of-range values are rejected", () => {
  assert.equal(parseInteger("-0x1F"), -31);
  assert.equal(parseInteger("1_000_000"), 1_000_000);
  assert.equal(parseInteger("-9223372036854775808"), -(2 ** 63));
  assert.equal(parseUnsigned("017"), 15);
  assert.throws(() => parseUnsigned("18446744073709551616"), RangeValueError);
  assert.throws(() => parseUnsigned("-1"), /invalid syntax$/);
});
