import assert from "node:assert/strict";
import { test } from "node:test";
import { ChunkJoiner } from "./chunk-joiner.ts";

const steps = (joiner: ChunkJoiner): string[] =>
  [...joiner.add(["ab", "ü", ""]), ...joiner.end(["ef", "g"])].map(String);
const JOINED = ["", "", "", "", "", "abüefg"];
const SPLIT = ["", "", "", "ab", "ü", "ef", "g"];

test("a joiner takes a step for each chunk, and joins them only up to its limit", () => {
  assert.deepEqual(steps(new ChunkJoiner(7)), JOINED);
  assert.deepEqual(steps(new ChunkJoiner(5)), SPLIT);
});

test("an unread message holds its share of the budget until it is released", () => {
  const budget = { freeBytes: 10 };
  const unread = new ChunkJoiner(7, budget);
  const [, chunk] = unread.end(["12345"]);
  assert.equal(String(chunk), "12345");
  assert.deepEqual(steps(new ChunkJoiner(7, budget)), SPLIT);
  unread.release();
  assert.deepEqual(steps(new ChunkJoiner(7, budget)), JOINED);
  assert.equal(budget.freeBytes, 10);
});
