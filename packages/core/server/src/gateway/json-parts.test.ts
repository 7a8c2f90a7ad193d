import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { JsonParts, jsonChunks } from "./json-parts.ts";
import { protoToJson } from "./proto-to-json.ts";

const RangeResponse = etcdserverpb.messageTypes["RangeResponse"]!;
const LeaseTimeToLiveResponse = etcdserverpb.messageTypes["LeaseTimeToLiveResponse"]!;
const WatchResponse = etcdserverpb.messageTypes["WatchResponse"]!;
const TxnResponse = etcdserverpb.messageTypes["TxnResponse"]!;

function inParts(
  descriptor: typeof RangeResponse,
  message: Uint8Array,
  cuts: readonly number[],
): string {
  const json = new JsonParts(descriptor);
  const ends = [...cuts, message.length].sort((a, b) => a - b);
  let text = "";
  let start = 0;
  for (const end of ends) {
    // The caller may reuse a part's buffer once it has been added.
    const part = message.slice(start, end);
    text += [...json.add(part)].join("");
    part.fill(0xff);
    start = end;
  }
  return text + [...json.end()].join("");
}

test("a message split at any offsets produces the same JSON as the whole message", () => {
  const seed = 7;
  const random = new SeededRandom(seed);
  for (let round = 0; round < 200; round++) {
    const kvs = Array.from({ length: random.below(6) }, (_, i) => ({
      key: Buffer.from(`key ${i}`),
      value: Buffer.alloc(random.below(300), i),
      modRevision: random.below(1000),
    }));
    const header = random.below(2) === 0 ? { revision: 5, memberId: 2n ** 63n } : undefined;
    const message = etcdserverpb.encodeRangeResponse({
      ...(header === undefined ? {} : { header }),
      kvs,
      more: random.below(2) === 0,
      count: kvs.length,
    });
    const cuts = Array.from({ length: random.below(8) }, () => random.below(message.length + 1));
    const whole = protoToJson(RangeResponse, message);
    assert.equal(inParts(RangeResponse, message, cuts), whole, `seed ${seed}, round ${round}`);
  }
});

test("repeated bytes fields are emitted incrementally as they arrive", () => {
  const keys = ["a", "", "key"].map((key) => Buffer.from(key));
  const message = etcdserverpb.encodeLeaseTimeToLiveResponse({ ID: 7n, TTL: 5, keys });
  const whole = protoToJson(LeaseTimeToLiveResponse, message);
  for (let cut = 0; cut <= message.length; cut++) {
    assert.equal(inParts(LeaseTimeToLiveResponse, message, [cut]), whole);
  }
  const json = new JsonParts(LeaseTimeToLiveResponse);
  assert.deepEqual(
    [...json.add(message.subarray(0, -5))],
    ['{"ID":"7","TTL":"5","keys":["YQ==",""'],
  );
});

test("repeated fields of other messages can also be split into parts", () => {
  const response = { responseRange: { kvs: [{ key: Buffer.from("k") }], count: 1 } };
  const message = etcdserverpb.encodeTxnResponse({
    succeeded: true,
    responses: [response, response],
  });
  assert.equal(inParts(TxnResponse, message, [3, 9]), protoToJson(TxnResponse, message));
});

test("range responses in a transaction are emitted in chunks at any nesting depth", () => {
  const kvs = Array.from({ length: 20 }, (_, i) => ({
    key: Buffer.from(`key ${i}`),
    value: Buffer.alloc(50_000, i),
  }));
  const range = { responseRange: { header: { revision: 7 }, kvs, more: true, count: 30 } };
  const put = { responsePut: { header: { revision: 8 } } };
  const message = etcdserverpb.encodeTxnResponse({
    header: { revision: 9 },
    succeeded: true,
    responses: [put, range, { responseTxn: { succeeded: true, responses: [range, put] } }, put],
  });
  const chunks = [...jsonChunks(TxnResponse, message)];
  assert.equal(chunks.join(""), protoToJson(TxnResponse, message));
  assert.ok(Math.max(...chunks.map(({ length }) => length)) < 200_000);
});

test("a large value is emitted in chunks, wherever its message is split", () => {
  const kv = {
    key: Buffer.from("k"),
    modRevision: 3,
    value: Buffer.alloc(1_000_000, 7),
    lease: 9n,
  };
  const events = [
    { type: 0, kv, prevKv: kv },
    { type: 1, kv: { key: kv.value } },
  ];
  const message = etcdserverpb.encodeWatchResponse({ watchId: 4n, events });
  const whole = protoToJson(WatchResponse, message);
  const chunks = [...jsonChunks(WatchResponse, message)];
  assert.equal(chunks.join(""), whole);
  assert.ok(Math.max(...chunks.map(({ length }) => length)) < 70_000);
  const range = etcdserverpb.encodeRangeResponse({ kvs: [kv, kv], count: 2 });
  const cuts = [1, 300_000, 600_000, 1_000_007, 1_000_060, 1_500_000];
  assert.equal(inParts(RangeResponse, range, cuts), protoToJson(RangeResponse, range));
});

test("a large range in a transaction is converted incrementally, wherever it is split", () => {
  const seed = 11;
  const random = new SeededRandom(seed);
  const kvs = Array.from({ length: 40 }, (_, i) => ({
    key: Buffer.from(`key ${i}`),
    value: Buffer.alloc(i === 30 ? 70_000 : 2000, i),
    version: i,
    lease: 9n,
  }));
  const range = { responseRange: { header: { revision: 4 }, kvs, more: true, count: 41 } };
  const nested = { responseTxn: { header: {}, responses: [range] } };
  const responses = [range, { responseRange: {} }, nested];
  const message = etcdserverpb.encodeTxnResponse({ header: {}, succeeded: true, responses });
  const early = [...new JsonParts(TxnResponse).add(message.subarray(0, 10_000))].join("");
  assert.ok(early.length > 10_000);
  const whole = protoToJson(TxnResponse, message);
  for (let round = 0; round < 40; round++) {
    const cuts = Array.from({ length: random.below(12) }, () => random.below(message.length));
    const text = inParts(TxnResponse, message, [round, message.length - round, ...cuts]);
    assert.ok(text === whole, `seed ${seed}, round ${round}`);
  }
});
