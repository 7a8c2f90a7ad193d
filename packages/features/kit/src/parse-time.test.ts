import assert from "node:assert/strict";
import { test } from "node:test";
import { timeParameter } from "./http/time-parameter.ts";
import { canonicalTime, parsePastTime } from "./parse-time.ts";

const NOW = Date.UTC(2027, 0, 1);
const parse = (text: string) => parsePastTime(text, NOW, (reason) => new Error(reason));

test("times are accepted as common tools print them", () => {
  for (const text of [
    "2026-12-30T19:35:20Z",
    "2026-12-30 20:35:20+01",
    "2026-12-30 14:05:20.000000-05:30",
    "2026-12-30T20:35:20,000000000+01:00",
    "2026-12-30 19:35:20 +0000 UTC",
    "2026-12-30 20:35:20.000 +0100 CET m=+0.000012",
    "2026-12-30 23:35:20 +0400 +04",
    "2026/12/30 19:35:20 GMT",
    "20261230T193520Z",
    "Wed 2026-12-30 19:35:20 UTC",
    "Wed, 30 Dec 2026 19:35:20 GMT",
    "Thursday, 31 December 2026 04:35:20 +0900",
    "30/Dec/2026:19:35:20 +0000",
    "Wed Dec 30 19:35:20 UTC 2026",
    "Wed Dec 30 07:35:20 PM UTC 2026",
    "Wed Dec 30 12:35:20 PM -07 2026",
    "Wed Dec 30 20:35:20 2026 +0100",
    "Wed Dec 30 2026 20:35:20 GMT+0100 (Central European Standard Time)",
  ]) {
    assert.equal(parse(text), Date.UTC(2026, 11, 30, 19, 35, 20), text);
    assert.equal(canonicalTime(text), "2026-12-30T19:35:20.000Z", text);
  }
  assert.equal(parse("Wed Dec  2 12:00:00.25 AM UTC 2026"), Date.UTC(2026, 11, 2, 0, 0, 0, 250));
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
    assert.equal(parse(canonicalTime(text)), parse(text), text);
  }
});

test("ambiguous and contradictory times are rejected", () => {
  for (const text of [
    "2026-12-30 19:35:20",
    "20261230T193520",
    "2026-12-30 19:35:20 CST",
    "Wed Dec 30 19:35:20 2026",
    "Wed Dec 30 19:35:20 IST 2026",
  ])
    assert.throws(() => parse(text), /has no time zone/, text);
  for (const text of [
    ..."d 1dd 99999999999d 1M 1y".split(" "),
    "1 month ago",
    "1 30m",
    "1h 30",
    "Tue 2026-12-30 19:35:20 UTC",
    "30 Foo 2026 19:35:20 GMT",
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
  for (const text of [
    "2026-12-30T20:35:20+01:00",
    "2026-12-30 20:35:20+01",
    "2026-12-30 20:35:20 +0100 CET",
  ])
    assert.equal(timeParameter("").parse([Buffer.from(text.replace("+", " "))]), text);
});
