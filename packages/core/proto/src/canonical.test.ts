import assert from "node:assert/strict";
import { test } from "node:test";
import { canonicalEncoding } from "./canonical.ts";
import * as pb from "./gen/etcdserverpb.ts";
import { DecodeError } from "./wire.ts";

const fromHex = (hex: string): Uint8Array => Buffer.from(hex.replaceAll(" ", ""), "hex");
const canonical = (type: string, bytes: Uint8Array): Uint8Array =>
  canonicalEncoding(pb.messageTypes[type]!, bytes);

test("the output of a regular encoder is passed on without a copy", () => {
  const key = Uint8Array.of(1);
  const put = { key, value: key, lease: -1n, prevKv: true };
  const txn = pb.encodeTxnRequest({
    compare: [
      { key, modRevision: 0n },
      { key, value: new Uint8Array(0), rangeEnd: key },
    ],
    success: [{ requestPut: put }, { requestTxn: {} }],
  });
  assert.equal(canonical("TxnRequest", txn), txn);
});

for (const [name, type, input, expected] of [
  ["an unknown field", "PutRequest", "0a0161 7801", "0a0161"],
  ["an unknown group", "PutRequest", "0a0161 7b 0801 7c", "0a0161"],
  ["a known field with another wire type", "PutRequest", "0a0161 1001", "0a0161"],
  ["a field that occurs twice", "PutRequest", "0a0161 0a0162", "0a0162"],
  ["an empty range end", "DeleteRangeRequest", "0a0161 1200", "0a0161"],
  ["a nested empty range end", "TxnRequest", "1207 1a05 0a0161 1200", "1205 1a03 0a0161"],
  ["a oneof message in two parts", "RequestOp", "1203 0a0161 1203 120162", "1206 0a0161 120162"],
  ["two members of a oneof", "RequestOp", "1203 0a0161 1a03 0a0162", "1a03 0a0162"],
  ["a counter above 2^53", "LeaseGrantRequest", "08ffffffffffffffff7f 7801", "08ffffffffffffff0f"],
] as const) {
  test(`a request with ${name} is re-encoded`, () => {
    assert.deepEqual([...canonical(type, fromHex(input))], [...fromHex(expected)]);
  });
}

test("a field number above 2^29 - 1 is rejected at any depth", () => {
  assert.throws(() => canonical("PutRequest", fromHex("0a0161 b88080801000")), DecodeError);
  assert.throws(() => canonical("RequestOp", fromHex("7801 1206 b88080801000")), DecodeError);
});
