import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { endInput } from "./child-input.ts";

test("endInput() tolerates a child that exits without reading", async () => {
  const child = spawn("sh", ["-c", "exit 3"]);
  endInput(child, "x".repeat(4 << 20));
  assert.deepEqual(await once(child, "close"), [3, null]);
});
