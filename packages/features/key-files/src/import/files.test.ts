import assert from "node:assert/strict";
import { test } from "node:test";
import { mayBeInVolume } from "./files.ts";

test("a path that cannot be resolved may be in a volume, unless it does not exist", () => {
  // Unlike EACCES, ENAMETOOLONG also occurs for root.
  assert.equal(mayBeInVolume("x".repeat(5000)), true);
  assert.equal(mayBeInVolume(`${import.meta.dirname}/missing`), false);
});
