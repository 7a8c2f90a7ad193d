import assert from "node:assert/strict";
import { test } from "node:test";
import type { OpenFile } from "../file-system.ts";
import { writeLeadingZeros } from "./zero-fill.ts";

/** Returns the offset and length of each write, followed by those of the remainder. */
function fill(start: number, end: number, writeMs: number): number[][] {
  const writes: number[][] = [];
  const write = (offset: number, _: Uint8Array, length: number) => writes.push([offset, length]);
  const nowMs = (): number => writes.length * writeMs;
  const rest = writeLeadingZeros({ write } as unknown as OpenFile, { start, end, nowMs });
  return [...writes, [rest.offset, rest.bytes.length]];
}

test("zeros are written in small aligned chunks, because each becomes one folio", () => {
  assert.deepEqual(fill(100, 10_000, 0), [
    [100, 3996],
    [4096, 4096],
    [8192, 1808],
  ]);
});

test("a slow CPU alone does not end the small writes", () => {
  assert.equal(fill(0, 1 << 20, 0.06).length, 256);
});

test("if writes wait for the disk, the remaining zeros are left to one write", () => {
  assert.deepEqual(fill(0, 1_000_000, 30), [
    [0, 4096],
    [4096, 995_904],
  ]);
});
