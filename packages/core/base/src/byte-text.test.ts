import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { bytesToText, byteToText, textToBytes } from "./byte-text.ts";

const seed = 20261120;

test(`bytesToText() and textToBytes() round-trip any bytes (seed ${seed})`, async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      assert.deepEqual(textToBytes(bytesToText(bytes)), new Uint8Array(bytes));
    }),
    { seed, numRuns: 2000 },
  );
});

test("bytesToText() decodes valid UTF-8 without escaping", () => {
  for (const text of ["", "foo", "键 值", "\u{1f600}", "\ufeffbom", "\ufffd", "\ud7ff\ue000"]) {
    assert.equal(bytesToText(new TextEncoder().encode(text)), text);
  }
});

test("bytesToText() escapes invalid UTF-8", () => {
  assert.equal(bytesToText(Uint8Array.of(0x61, 0xff, 0x62)), "a\udcffb");
  // An encoded surrogate, an overlong encoding, and a truncated sequence.
  assert.equal(bytesToText(Uint8Array.of(0xed, 0xa0, 0x80)), "\udced\udca0\udc80");
  assert.equal(bytesToText(Uint8Array.of(0xc0, 0x80)), "\udcc0\udc80");
  assert.equal(bytesToText(Uint8Array.of(0xe9, 0x94)), "\udce9\udc94");
});

test("byteToText() round-trips every single byte", () => {
  for (let byte = 0; byte < 256; byte++) {
    assert.deepEqual(textToBytes(byteToText(byte)), Uint8Array.of(byte));
  }
});
