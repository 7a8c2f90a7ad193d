import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import { type Init, etcdserverpb as pb, v3electionpb, v3lockpb } from "@kvorum/proto";
import { Namespace } from "./namespace.ts";

const key = utf8ToBytes;
const ALL = Uint8Array.of(0);
const passages = new Namespace(key("p/")).passages();

function sentRange(request: Init<pb.RangeRequest>): readonly string[] {
  const bytes = passages.get("/etcdserverpb.KV/Range")!.request(pb.encodeRangeRequest(request));
  const sent = pb.decodeRangeRequest(bytes);
  return [bytesToUtf8(sent.key), bytesToUtf8(sent.rangeEnd)];
}

test("ranges stay inside the namespace", () => {
  assert.deepEqual(sentRange({ key: key("a") }), ["p/a", ""]);
  assert.deepEqual(sentRange({ key: key("a"), rangeEnd: key("b") }), ["p/a", "p/b"]);
  assert.deepEqual(sentRange({ key: ALL, rangeEnd: ALL }), ["p/\0", "p0"]);
  assert.deepEqual(
    sentRange({ key: new Uint8Array(0) }),
    ["", ""],
    "the cluster rejects an empty key",
  );
  const last = new Namespace(Uint8Array.of(0x61, 0xff));
  assert.deepEqual([...last.addToEnd(ALL)], [0x62]);
  assert.deepEqual([...new Namespace(Uint8Array.of(0xff)).addToEnd(ALL)], [0]);
});

test("nested transactions are prefixed recursively, and the prefix is stripped from responses", () => {
  const { request, response } = passages.get("/etcdserverpb.KV/Txn")!;
  const inner = { success: [{ requestPut: { key: key("in"), value: key("1") } }] };
  const sent = pb.decodeTxnRequest(
    request(
      pb.encodeTxnRequest({
        compare: [{ key: key("c") }],
        success: [{ requestRange: { key: key("r") } }, { requestTxn: inner }],
        failure: [{ requestDeleteRange: { key: key("d"), rangeEnd: ALL } }],
      }),
    ),
  );
  assert.equal(bytesToUtf8(sent.compare[0]!.key), "p/c");
  assert.equal(bytesToUtf8(sent.success[0]!.requestRange!.key), "p/r");
  assert.equal(bytesToUtf8(sent.success[1]!.requestTxn!.success[0]!.requestPut!.key), "p/in");
  assert.equal(bytesToUtf8(sent.failure[0]!.requestDeleteRange!.rangeEnd), "p0");
  const got = pb.decodeTxnResponse(
    response(
      pb.encodeTxnResponse({
        responses: [
          { responseRange: { kvs: [{ key: key("p/r") }] } },
          { responseTxn: { responses: [{ responsePut: { prevKv: { key: key("p/in") } } }] } },
        ],
      }),
    ),
  );
  assert.equal(bytesToUtf8(got.responses[0]!.responseRange!.kvs[0]!.key), "r");
  const nested = got.responses[1]!.responseTxn!.responses[0]!;
  assert.equal(bytesToUtf8(nested.responsePut!.prevKv!.key), "in");
});

test("an empty key is not prefixed, so that the cluster rejects it", () => {
  const empty = new Uint8Array(0);
  const put = passages.get("/etcdserverpb.KV/Put")!;
  assert.deepEqual(pb.decodePutRequest(put.request(pb.encodePutRequest({}))).key, empty);
  const success = [{ requestPut: {} }, { requestTxn: { success: [{ requestPut: {} }] } }];
  const txn = passages.get("/etcdserverpb.KV/Txn")!;
  const sent = pb.decodeTxnRequest(txn.request(pb.encodeTxnRequest({ success })));
  assert.deepEqual(sent.success[0]!.requestPut!.key, empty);
  assert.deepEqual(sent.success[1]!.requestTxn!.success[0]!.requestPut!.key, empty);
  const unlock = passages.get("/v3lockpb.Lock/Unlock")!;
  const unlocked = unlock.request(v3lockpb.encodeUnlockRequest({}));
  assert.deepEqual(v3lockpb.decodeUnlockRequest(unlocked).key, empty);
});

test("a lease lists only the keys in the namespace", () => {
  const { response } = passages.get("/etcdserverpb.Lease/LeaseTimeToLive")!;
  const keys = ["p/a", "secret", "p", "p/"].map(key);
  const shown = pb.decodeLeaseTimeToLiveResponse(
    response(pb.encodeLeaseTimeToLiveResponse({ keys })),
  );
  assert.deepEqual(shown.keys.map(bytesToUtf8), ["a", ""]);
});

test("each method adds the prefix to its request and strips it from its response", () => {
  const methods = [...pb.methods, ...v3lockpb.methods, ...v3electionpb.methods];
  const messages = (text: string): Record<string, readonly [request: object, response: object]> => {
    const [kv, named] = [{ key: key(text) }, { name: key(text) }];
    const leader = { ...kv, ...named };
    return {
      Range: [kv, { kvs: [kv] }],
      RangeStream: [kv, { rangeResponse: { kvs: [kv] } }],
      Put: [kv, { prevKv: kv }],
      DeleteRange: [kv, { prevKvs: [kv] }],
      Lock: [named, kv],
      Unlock: [kv, {}],
      Campaign: [named, { leader }],
      Proclaim: [{ leader }, {}],
      Resign: [{ leader }, {}],
      Leader: [named, { kv }],
      Observe: [named, { kv }],
    };
  };
  for (const [name, plain] of Object.entries(messages("a"))) {
    const prefixed = messages("p/a")[name]!;
    const { path, request, response } = methods.find(({ method }) => method === name)!;
    const passage = passages.get(path)!;
    assert.deepEqual(passage.request(request.encode(plain[0])), request.encode(prefixed[0]), name);
    assert.deepEqual(
      passage.response(response.encode(prefixed[1])),
      response.encode(plain[1]),
      name,
    );
  }
});
