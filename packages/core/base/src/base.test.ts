import assert from "node:assert/strict";
import { test } from "node:test";
import {
  bytesToLatin1,
  carryCrc32c,
  compareBytes,
  concatBytes,
  crc32c,
  crc32cRange,
  latin1ToBytes,
  SeededRandom,
  utf8ToBytes,
} from "./index.ts";

test("crc32c() returns the RFC 3720 check value for the digits 1 to 9", () => {
  assert.equal(crc32c(utf8ToBytes("123456789")), 0xe3069283);
});

test("crc32c() computed incrementally equals a single pass, at every split point", () => {
  const bytes = new SeededRandom(1).bytes(61);
  const whole = crc32c(bytes);
  for (let i = 0; i <= bytes.length; i++) {
    assert.equal(crc32c(bytes.subarray(i), crc32c(bytes.subarray(0, i))), whole);
  }
});

test("carryCrc32c() predicts how two checksums differ after the same bytes are appended", () => {
  const random = new SeededRandom(5);
  for (const length of [0, 1, 2, 7, 64, 1000, 4095, 70_000]) {
    const bytes = random.bytes(length);
    const a = random.below(2 ** 32);
    const b = random.below(2 ** 32);
    const difference = (crc32c(bytes, a) ^ crc32c(bytes, b)) >>> 0;
    assert.equal(carryCrc32c(a ^ b, length), difference, `${length} bytes`);
  }
});

test("crc32cRange() equals crc32c() of the same slice for every start and end", () => {
  const bytes = new SeededRandom(3).bytes(40);
  for (let start = 0; start <= bytes.length; start++) {
    for (let end = start; end <= bytes.length; end++) {
      assert.equal(crc32cRange(bytes, start, end, 77), crc32c(bytes.subarray(start, end), 77));
    }
  }
});

test("latin1 strings preserve every byte and sort in byte order", () => {
  const random = new SeededRandom(2);
  for (let round = 0; round < 200; round++) {
    const a = random.bytes(random.below(6));
    const b = random.bytes(random.below(6));
    assert.deepEqual(latin1ToBytes(bytesToLatin1(a)), a);
    const x = bytesToLatin1(a);
    const y = bytesToLatin1(b);
    assert.equal(x < y ? -1 : x > y ? 1 : 0, Math.sign(compareBytes(a, b)));
  }
});

test("concatBytes() copies its inputs, so later writes to them do not affect the result", () => {
  const part = new Uint8Array([1, 2]);
  const joined = concatBytes([part, part]);
  part[0] = 9;
  assert.deepEqual([...joined], [1, 2, 1, 2]);
});

test("SeededRandom yields the same sequence for the same seed and differs across seeds", () => {
  const draw = (seed: number): number[] => {
    const random = new SeededRandom(seed);
    return Array.from({ length: 8 }, () => random.below(1000));
  };
  assert.deepEqual(draw(7), draw(7));
  assert.notDeepEqual(draw(7), draw(8));
});
