import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb, type Init, type RequestError } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import type { ReadRequest } from "@kvorum/store";
import {
  ALL_KEYS,
  Call,
  fill,
  HEADER,
  onDisk,
  type ReadFixture,
  readFixture,
} from "../testing/read-fixture.ts";

function serve({ reads }: ReadFixture, request: ReadRequest, call: Call): Promise<unknown> {
  return new Promise((ended) => {
    reads.serve(request, { call, header: () => HEADER, checkAgain: () => {}, ended });
  });
}

/** Deletes all keys with `prev_kv`, and starts to send the response. */
function deleteAll(fixture: ReadFixture, call: Call): Promise<unknown> {
  const { store } = fixture;
  const deleteRange = { ...ALL_KEYS, prevKv: true };
  const data = etcdserverpb.encodeInternalRaftRequest({ header: { ID: 1n }, deleteRange });
  const entry = { index: store.appliedIndex + 1, term: 1, type: 0, data };
  return serve(fixture, store.apply(entry, { nowMs: 0 }).response!.deferred!, call);
}

function small(): ReadFixture {
  return readFixture(new MemoryBackend(), { limitBytes: 100_000, readSizes: { chunkBytes: 100 } });
}

test("a large delete returns its previous values, although a compaction follows it", async (t) => {
  const fixture = onDisk(t);
  await fill(fixture, 12_000, 500);
  await fixture.startThread();
  const { kvs } = etcdserverpb.decodeRangeResponse(fixture.expected());
  const call = new Call();
  const ended = deleteAll(fixture, call);
  fixture.put("k1", "later");
  fixture.compact(fixture.store.revision);
  assert.equal(await ended, null);
  const body = etcdserverpb.encodeDeleteRangeResponse({ deleted: kvs.length, prevKvs: kvs });
  assert.ok(Buffer.concat(call.received).equals(Buffer.concat([HEADER, body])));
  assert.equal(fixture.store.isCompactionHeld, false);
});

test("a write's response that has not started releases its revision when it is canceled", async () => {
  const fixture = small();
  await fill(fixture, 100, 100);
  const other = fixture.budget.enter({}, 100_000, () => {})!;
  const call = new Call();
  void deleteAll(fixture, call);
  fixture.compact(fixture.store.revision);
  assert.equal(fixture.store.isCompactionHeld, true);
  call.cancel();
  assert.equal(fixture.store.isCompactionHeld, false);
  other.leave();
});

test("a write's response fails with an unknown outcome if the store is replaced before it starts", async () => {
  const fixture = small();
  await fill(fixture, 100, 100);
  const ended = deleteAll(fixture, new Call());
  fixture.reads.replacingStore();
  assert.equal(((await ended) as RequestError).code, "Timeout");
});

test("a read-only transaction is rejected if its overlapping ranges would exhaust the memory", async () => {
  const fixture = small();
  await fill(fixture, 1000, 1);
  const read = (count: number) => {
    const success = Array<Init<etcdserverpb.RequestOp>>(count).fill({ requestRange: ALL_KEYS });
    const request = etcdserverpb.decodeTxnRequest(etcdserverpb.encodeTxnRequest({ success }));
    return serve(fixture, request, new Call());
  };
  assert.equal(await read(20), null);
  assert.equal(((await read(4000)) as RequestError).code, "TxnTooExpensive");
});
