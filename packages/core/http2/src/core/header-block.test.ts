import assert from "node:assert/strict";
import { test } from "node:test";
import { HeaderBlock } from "./header-block.ts";

test("HeaderBlock joins parts of any size, and never writes to a block that was taken", () => {
  const block = new HeaderBlock();
  const bytes = Uint8Array.from({ length: 5_000 }, (_, i) => i);
  block.open(1, true, 0);
  for (const [start, end] of [
    [0, 0],
    [0, 10],
    [10, 1_500],
    [1_500, 5_000],
  ] as const) {
    block.append(bytes, start, end);
  }
  const first = block.take();
  assert.equal(block.isOpen, false);
  block.open(3, false, 0);
  block.append(new Uint8Array(2_000), 0, 2_000);
  assert.equal(block.take().length, 2_000, "no bytes of the first block remain");
  assert.deepEqual(first, bytes);
});
