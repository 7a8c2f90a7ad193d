import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { mergeText as merge } from "./merge-text.ts";

test("edits merge only if they do not touch", () => {
  assert.equal(merge("a\nb\nc\nd\n", "A\nb\nc\nd\n", "a\nb\nc\nD\n"), "A\nb\nc\nD\n");
  assert.equal(merge("a\nb\n", "A\nb\n", "x\nb\n"), null);
  assert.equal(merge("a\nb\n", "A\nb\n", "a\nB\n"), null);
  assert.equal(merge("a\n", "a\nb\n", "a\nc\n"), null);
});

test("an edit is not applied to another section with equal lines", () => {
  const section = (name: string, replicas: number) =>
    `${name}:\n  a: 1\n  replicas: ${replicas}\n  b: 2\n`;
  const text = (staging: number, production = 3) =>
    section("staging", staging) + section("production", production);
  assert.equal(merge(text(3), text(0), text(5)), null);
  assert.equal(merge(text(3), text(0), section("production", 3)), null);
  const added = section("dev", 3);
  assert.equal(merge(text(3), text(0), added + text(3)), added + text(0));
  assert.equal(merge(text(3), text(0), text(3, 9)), text(0, 9));
});

test("an edit is not merged if the other side has swapped two sections", () => {
  const section = (name: string, debug = "no") => `[${name}]\na=1\ndebug=${debug}\nb=2\n`;
  const [staging, production] = [section("staging"), section("production")];
  const mine = section("staging", "yes") + production;
  assert.equal(merge(staging + production, mine, production + staging), null);
});

test("a merge contains each side's edits at their own positions", async () => {
  // Few distinct lines make many positions look alike.
  const line = fc.record({
    text: fc.constantFrom("x", "y", "z"),
    side: fc.constantFrom("mine", "theirs", "", "", "", "", "", ""),
    isInsertion: fc.boolean(),
  });
  let merges = 0;
  const property = fc.property(fc.array(line, { maxLength: 14, size: "max" }), (lines) => {
    const editedBy = (...sides: string[]) =>
      lines
        .map(({ text, side, isInsertion }, i) => {
          if (!sides.includes(side)) return `${text}\n`;
          return `${side} ${i}\n${isInsertion ? `${text}\n` : ""}`;
        })
        .join("");
    const merged = merge(editedBy(), editedBy("mine"), editedBy("theirs"));
    if (merged === null) return;
    assert.equal(merged, editedBy("mine", "theirs"));
    merges++;
  });
  await fc.assert(property, { seed: 1, numRuns: 2000 });
  assert.ok(merges > 1000, `${merges} merges`);
});
