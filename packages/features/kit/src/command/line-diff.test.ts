import assert from "node:assert/strict";
import { test } from "node:test";
import { diffLines } from "./line-diff.ts";

const diff = (before: string | null, after: string | null) =>
  diffLines(
    ...([before, after].map((text) =>
      text === null ? null : Buffer.from(text.replaceAll(" ", "\n")),
    ) as [Buffer, Buffer]),
  ).join("|");

test("a difference keeps two lines of context", () => {
  assert.equal(
    diff("a b c d e f g h i j", "a b c D e f g h i j k"),
    "...| b| c|-d|+D| e| f|...| i| j|+k",
  );
  assert.deepEqual([diff(null, "a"), diff("a", null), diff("a", "a ")], ["+a", "-a", " a|+"]);
  assert.equal(diff("a", "a"), "(the value is unchanged)");
  assert.deepEqual(diffLines(null, Uint8Array.of(0xff)), ["(the value is binary)"]);
});

test("values with too many differing lines are shown as replaced", () => {
  const lines = (mark: string) => Array.from({ length: 100_000 }, (_, i) => mark + i).join(" ");
  assert.equal(diff(lines("a"), lines("b")).split("|").length, 200_000);
});

test("JSON is indented first, unless that hides the difference", () => {
  const json = (before: string, after: string) =>
    diffLines(Buffer.from(before), Buffer.from(after)).join("|");
  assert.equal(
    json('{"a":"x, {y}","n":9007199254740992}', '{"a":"x, {y}","n":9007199254740993}'),
    ' {|   "a": "x, {y}",|-  "n": 9007199254740992|+  "n": 9007199254740993| }',
  );
  assert.equal(json('{"a":1}', '{"a": 1}'), '-{"a":1}|+{"a": 1}');
  assert.equal(json('{"a":1}', '{"a":1'), '-{"a":1}|+{"a":1');
  const long = JSON.stringify({ text: "\n".repeat(700_000) });
  assert.equal(diffLines(null, Buffer.from(long)).length, 3);
});
