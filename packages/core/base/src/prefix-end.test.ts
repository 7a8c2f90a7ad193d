import assert from "node:assert/strict";
import { test } from "node:test";
import { keyAfterPrefix, prefixEnd } from "./prefix-end.ts";

test("keyAfterPrefix increments the last byte below 0xff and leaves a Buffer unchanged", () => {
  const prefix = Buffer.of(1, 2, 0xff);
  assert.deepEqual(keyAfterPrefix(prefix), Uint8Array.of(1, 3));
  assert.deepEqual(prefix, Buffer.of(1, 2, 0xff));
});

test("a prefix that is empty or all 0xff has no upper bound", () => {
  for (const prefix of [Uint8Array.of(), Uint8Array.of(0xff, 0xff)]) {
    assert.equal(keyAfterPrefix(prefix), null);
    assert.deepEqual(prefixEnd(prefix), Uint8Array.of(0));
  }
});
