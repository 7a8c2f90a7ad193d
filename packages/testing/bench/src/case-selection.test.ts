import assert from "node:assert/strict";
import { test } from "node:test";
import { selectCases } from "./case-selection.ts";

test("selectCases() prefers an exact name and rejects any pattern without a match", () => {
  assert.deepEqual([...selectCases(["range 100x10"], true)], ["range 100x10"]);
  assert.deepEqual([...selectCases(["ut 1x1"], false)], ["put 1x1"]);
  assert.deepEqual(
    [...selectCases(["cluster put 1x1"], false)],
    ["cluster put 1x1 leader", "cluster put 1x1 follower"],
  );
  assert.throws(() => selectCases(["put 1x1", "typo"], false), /no case matches "typo"/);
});
