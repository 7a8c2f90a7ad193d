import assert from "node:assert/strict";
import { test } from "node:test";
import type { OpenFile } from "../file-system.ts";
import { writeZeros } from "./zero-fill.ts";

test("zeros are written in small aligned chunks, because each becomes one folio", () => {
  const writes: number[][] = [];
  const write = (offset: number, _: Uint8Array, length: number) => writes.push([offset, length]);
  writeZeros({ write } as unknown as OpenFile, 100, 10_000);
  assert.deepEqual(writes, [
    [100, 3996],
    [4096, 4096],
    [8192, 1808],
  ]);
});
