import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToLatin1, EMPTY_BYTES, latin1ToBytes } from "@kvorum/base";
import { MemoryBackend } from "../testing/memory-backend.ts";
import { HASH_SLICE_BYTES, HASH_SLICE_RECORDS } from "./limits.ts";
import { scanInSlices } from "./sliced-scan.ts";

const EVERYTHING = { start: EMPTY_BYTES, end: null };

/** Returns the number of key-value pairs that each slice visits. */
function slicesOf(pairsCount: number, valueBytes: number): number[] {
  const backend = new MemoryBackend();
  const keys = Array.from({ length: pairsCount }, (_, i) => `${1e6 + i}`);
  for (const key of keys) backend.put("lease", latin1ToBytes(key), new Uint8Array(valueBytes));
  const seen: string[] = [];
  const slices: number[] = [];
  let before = 0;
  const scan = scanInSlices(backend, "lease", EVERYTHING, (key) => seen.push(bytesToLatin1(key)));
  for (let isDone = false; !isDone; before = seen.length) {
    isDone = scan.next().done === true;
    slices.push(seen.length - before);
  }
  assert.deepEqual(seen, keys);
  return slices;
}

test("scanInSlices() limits the number of records per slice", () => {
  assert.deepEqual(slicesOf(2 * HASH_SLICE_RECORDS + 1, 1), [
    HASH_SLICE_RECORDS,
    HASH_SLICE_RECORDS,
    1,
  ]);
  assert.deepEqual(slicesOf(HASH_SLICE_RECORDS, 1), [HASH_SLICE_RECORDS]);
  assert.deepEqual(slicesOf(0, 1), [0]);
});

test("scanInSlices() exceeds the byte limit of a slice by less than one value", () => {
  assert.deepEqual(slicesOf(5, HASH_SLICE_BYTES / 2), [2, 2, 1]);
  assert.deepEqual(slicesOf(2, 3 * HASH_SLICE_BYTES), [1, 1]);
});
