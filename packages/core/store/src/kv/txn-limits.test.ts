import assert from "node:assert/strict";
import { test } from "node:test";
import type { etcdserverpb, Init } from "@kvorum/proto";
import { bytes, decodedTxn, failsWith, finish, StoreHarness } from "../testing/store-harness.ts";

type Txn = Init<etcdserverpb.TxnRequest>;
type Operation = Init<etcdserverpb.RequestOp>;

const PREFIX = { key: bytes("k"), rangeEnd: bytes("l") };
const LIMITS = { maxTxnOps: 128, maxRequestBytes: 1000 };

const h = new StoreHarness();
for (let i = 0; i < 5000; i++) h.put(`k${i}`, "v".repeat(100));

const times = <Item>(count: number, item: Item): Item[] => Array<Item>(count).fill(item);
const nested = (txn: Txn): Txn => ({ success: times(64, { requestTxn: txn }) });
const check = (txn: Txn) => () => h.store.checkTxnWork(decodedTxn(txn), LIMITS);
const puts = (count: number, fields: object): Operation[] =>
  Array.from({ length: count }, (_, i) => ({ requestPut: { key: bytes(`k${i}`), ...fields } }));

test("checkTxnWork() rejects thousands of operations on the same large range", () => {
  const openDelete = { requestDeleteRange: { key: bytes("z"), rangeEnd: bytes("\0") } };
  for (const txn of [
    nested({ compare: times(64, PREFIX) }),
    nested({ failure: times(64, { requestDeleteRange: PREFIX }) }),
    nested({ success: times(16, { requestRange: PREFIX }) }),
    { success: [...puts(5000, {}), ...times(5000, openDelete)] },
    { success: puts(1300, { ignoreValue: true }) },
  ]) {
    assert.throws(check(txn), failsWith("TxnTooExpensive"));
  }
});

test("checkTxnWork() accepts flat transactions, small ranges, and costs in alternative branches", () => {
  const reads = times(128, { requestRange: PREFIX });
  const deletes = times(32, { requestDeleteRange: PREFIX });
  for (const txn of [
    { compare: times(128, PREFIX), success: reads, failure: reads },
    nested({ compare: times(64, { key: bytes("k10"), rangeEnd: bytes("k11") }) }),
    nested({ success: times(64, { requestRange: { ...PREFIX, limit: 10 } }) }),
    nested({ success: times(64, { requestRange: { ...PREFIX, countOnly: true } }) }),
    nested({ success: deletes, failure: deletes }),
    { success: puts(1200, { ignoreValue: true }) },
  ]) {
    assert.doesNotThrow(check(txn));
  }
});

test("rangesExceed() measures the branch that would run, after the transaction's own changes", () => {
  const exceeds = (txn: Txn) => finish(h.store.rangesExceed(decodedTxn(txn), 100_000));
  const read = { requestRange: PREFIX };
  assert.equal(exceeds({ success: [read] }), true);
  assert.equal(exceeds({ failure: [read] }), false);
  assert.equal(exceeds({ success: [{ requestRange: { ...PREFIX, limit: 500 } }] }), false);
  assert.equal(exceeds({ success: [{ requestDeleteRange: PREFIX }, read] }), false);
  assert.equal(exceeds({ success: [read, { requestDeleteRange: PREFIX }] }), true);
  const put = { requestPut: { key: bytes("a"), value: new Uint8Array(60_000) } };
  const get = { requestRange: { key: bytes("a") } };
  assert.equal(exceeds({ success: [get, put, get] }), false);
  assert.equal(exceeds({ success: [put, get, get] }), true);
});
