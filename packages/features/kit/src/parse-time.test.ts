import assert from "node:assert/strict";
import { test } from "node:test";
import { timeParameter } from "./http/time-parameter.ts";
import { parsePastTime } from "./parse-time.ts";

const NOW = Date.UTC(2027, 0, 1);
const parse = (text: string) => parsePastTime(text, NOW, (reason) => new Error(reason));

test("times are accepted in RFC 3339, also with a space or a short offset", () => {
  for (const text of [
    "2026-12-30T19:35:20Z",
    "2026-12-30 20:35:20+01",
    "2026-12-30 14:05:20.000000-05:30",
    "2026-12-30T20:35:20,000000000+01:00",
    "20261230T193520Z",
  ]) {
    assert.equal(parse(text), Date.UTC(2026, 11, 30, 19, 35, 20), text);
  }
});

test("times and ages are accepted by a Node.js without Temporal", (t) => {
  if ("Temporal" in globalThis) t.mock.property(globalThis, "Temporal", undefined);
  assert.equal(parse("2026-12-30T19:35Z"), Date.UTC(2026, 11, 30, 19, 35));
  assert.equal(parse("15m"), NOW - 900_000);
});

test("ages are accepted with spaces, words, days and weeks", () => {
  for (const [text, minutes] of Object.entries({
    "1 hour ago": 60,
    "an hour ago": 60,
    "15min": 15,
    "1h 30m": 90,
    "1 day, 2 Hours": 26 * 60,
    "1.5d": 36 * 60,
    "0.1d": 144,
    "2d12h": 60 * 60,
    "2w": 14 * 24 * 60,
    "-120 seconds": 2,
    "60000ms": 1,
  })) {
    assert.equal(parse(text), NOW - minutes * 60_000, text);
  }
});

test("ambiguous times and other formats are rejected", () => {
  for (const text of ["2026-12-30 19:35:20", "20261230T193520"])
    assert.throws(() => parse(text), /has no time zone/, text);
  for (const text of [
    ..."d 1dd 99999999999d 1M 1y".split(" "),
    "1 month ago",
    "1 30m",
    "1h 30",
    "foo 1",
    "2026-02-30T00:00:00Z",
    "2026-12-30 19:35:20 CST",
    "Wed, 30 Dec 2026 19:35:20 GMT",
    "Wed Dec 30 20:35:20 2026 +0100",
    "2026-12-30 19:35:20 PM UTC",
    "2026-12-30 07:35:20 +01 PM",
    "2026-12-30 19:35:20 GMT+1",
    "2026-12-30 25:35:20Z",
    "2026-00-30 19:35:20Z",
    "12/11/2026 19:35:20Z",
  ])
    assert.throws(() => parse(text), /is neither/, text);
});

test("a query parameter may contain the unescaped + of an offset", () => {
  for (const text of ["2026-12-30T20:35:20+01:00", "2026-12-30 20:35:20+01"])
    assert.equal(timeParameter("").parse([Buffer.from(text.replace("+", " "))]), text);
});
