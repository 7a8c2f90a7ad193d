import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb as pb } from "@kvorum/proto";
import { decodeLazyRange } from "./lazy-range.ts";

const kvs = [{ key: Uint8Array.of(1), lease: -1n }, {}, { value: new Uint8Array(300), version: 2 }];

test("decodeLazyRange() matches decodeRangeResponse(), with fields in any order", () => {
  const rest = pb.encodeRangeResponse({ header: { revision: 7 }, more: true, count: 9 });
  const pairs = pb.encodeRangeResponse({ kvs });
  const unknownField = Uint8Array.of(0x78, 1);
  for (const parts of [[], [rest], [rest, pairs], [pairs, unknownField, rest, pairs]]) {
    const bytes = Buffer.concat(parts);
    const [lazy, expected] = [decodeLazyRange(bytes), pb.decodeRangeResponse(bytes)];
    assert.deepEqual({ ...lazy, kvs: [...lazy.kvs] }, expected);
    assert.equal(lazy.kvs.length, expected.kvs.length);
  }
});

test("decodeLazyRange() rejects a truncated response before any pair is read", () => {
  const truncated = pb.encodeRangeResponse({ kvs }).subarray(0, -1);
  assert.throws(() => decodeLazyRange(truncated), /unexpected end of message/);
});
