import assert from "node:assert/strict";
import { test } from "node:test";
import { parseTime } from "./target.ts";

const NOW = Date.UTC(2026, 4, 17, 10);

test("parseTime accepts times with a zone, and ages", () => {
  for (const text of [
    "2026-05-17T09:30:00Z",
    "2026-05-17 11:30+02:00",
    "2026-05-17T05:30:00.000-0400",
    "2026-05-17 09:30:00+00",
    "30m",
    "-30m",
    "0.5h ago",
  ]) {
    assert.equal(parseTime(text, NOW), NOW - 30 * 60_000, text);
  }
});

test("parseTime rejects what it would have to guess", () => {
  assert.throws(() => parseTime("2026-05-17 09:30:00", NOW), /has no time zone/);
  assert.throws(() => parseTime("2026-05-17T11:30:00Z", NOW), /is in the future/);
  for (const text of ["", "yesterday", "30", "2026-02-30T00:00Z", "2026-05-17", "05/17/2026"]) {
    assert.throws(() => parseTime(text, NOW), /is neither a time/, text);
  }
});
