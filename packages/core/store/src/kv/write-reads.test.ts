import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { etcdserverpb, type Init } from "@kvorum/proto";
import { pinnedBody } from "../testing/pinned-body.ts";
import { bytes, finish, StoreHarness } from "../testing/store-harness.ts";

type Operation = Init<etcdserverpb.RequestOp>;

const SEED = 815;
const TINY = { smallKeys: 2, smallBytes: 20, sliceKeys: 4, smallCountKeys: 3, chunkBytes: 8 };
const PREFIX = { key: bytes("k"), rangeEnd: bytes("l") };

function filled(keysCount: number, valueBytes: number): StoreHarness {
  const h = new StoreHarness();
  for (let i = 0; i < keysCount; i++) h.put(`k${i}`, "v".repeat(valueBytes));
  return h;
}

test("applying a write reads a bounded amount, however much the write returns", (t) => {
  const reads = Array<Operation>(100).fill({ requestRange: PREFIX });
  const gets = Array<Operation>(100).fill({ requestRange: { key: bytes("k1") } });
  const puts = reads.map((_, i) => ({ requestPut: { key: bytes(`k${i}`), prevKv: true } }));
  const put = { requestPut: { key: bytes("done") } };
  for (const request of [
    { txn: { success: [put, ...reads] } },
    { txn: { success: [put, ...gets] } },
    { txn: { success: puts } },
    { deleteRange: { ...PREFIX, prevKv: true } },
  ]) {
    const h = filled(100, 200_000);
    const getRevision = t.mock.method(h.backend, "getRevision");
    const { revision, body, deferred } = h.apply(request).response!;
    assert.equal(revision, 102);
    assert.ok(getRevision.mock.callCount() < 40, `${getRevision.mock.callCount()} records`);
    assert.ok(body.length < 5 << 20);
    assert.notEqual(deferred, undefined);
  }
});

test("the body of a deferred response has the branch and the counts of deletes, but no range", () => {
  const success = [{ requestRange: PREFIX }, { requestDeleteRange: { ...PREFIX, prevKv: true } }];
  const { body } = filled(100, 200_000).apply({ txn: { success } }).response!;
  const { succeeded, responses } = etcdserverpb.decodeTxnResponse(body);
  const [range, deletion] = responses;
  assert.deepEqual(
    [succeeded, range!.responseRange, deletion!.responseDeleteRange!.deleted],
    [true, null, 100],
  );
});

test(`deferred reads return what the write saw, despite later writes and compactions (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  const [whole, tiny] = [new StoreHarness(), new StoreHarness({ readSizes: TINY })];
  const key = () => bytes(`k${random.below(8)}`);
  const value = () => bytes(`v${random.below(4)}`);
  const range = () => ({ key: key(), rangeEnd: bytes(random.pick(["", "k5", "l", "\0"])) });
  const compare = () => [{ ...range(), target: 3, result: random.below(4), value: value() }];
  const operations = (depth: number): Operation[] =>
    Array.from({ length: 8 }, () =>
      random.pick<() => Operation>([
        () => ({ requestPut: { key: key(), value: value(), prevKv: random.chance(2, 3) } }),
        () => ({ requestDeleteRange: { ...range(), prevKv: random.chance(2, 3) } }),
        () => ({ requestRange: { ...range(), countOnly: random.chance(1, 3) } }),
        () => ({ requestRange: { ...range(), limit: 2, keysOnly: random.chance(1, 2) } }),
        () => ({ requestRange: { ...range(), sortOrder: 2, sortTarget: random.below(5) } }),
        () => ({ requestRange: { ...range(), revision: whole.store.revision - 1 } }),
        () => ({ requestTxn: depth === 0 ? {} : txn(depth - 1) }),
      ])(),
    );
  const txn = (depth: number): Init<etcdserverpb.TxnRequest> => ({
    compare: compare(),
    success: operations(depth),
    failure: operations(depth),
  });
  const overwrite = (): void => {
    for (let i = 0; i < 8; i++) {
      const put = { key: bytes(`k${i}`), value: value() };
      for (const h of [whole, tiny]) h.apply({ put });
    }
  };
  let deferredCount = 0;
  for (let round = 0; round < 300; round++) {
    overwrite();
    const request = { txn: txn(2) };
    const expected = whole.apply(request).response!;
    const { revision, body, deferred } = tiny.apply(request).response!;
    assert.equal(expected.deferred, undefined);
    assert.equal(revision, expected.revision);
    if (deferred === undefined) {
      assert.deepEqual(body, expected.body);
      continue;
    }
    deferredCount++;
    const read = tiny.store.pinRead(deferred);
    overwrite();
    const compacted = random.pick([revision, tiny.store.revision]);
    for (const h of [whole, tiny]) h.compact(compacted, { isFinished: false });
    tiny.store.runCompactionSlice();
    finish(read.select());
    finish(read.retain({ range: 0, row: 0 }, () => true));
    for (const { store } of [whole, tiny]) while (store.runCompactionSlice());
    assert.deepEqual(finish(pinnedBody(read)), expected.body);
    read.release();
  }
  assert.ok(deferredCount > 200, `${deferredCount} deferred responses`);
  assert.deepEqual(tiny.hashKv(0), whole.hashKv(0));
});

test("many comparisons read a value only a few times", (t) => {
  const h = filled(10, 100_000);
  const compare = Array.from({ length: 100 }, (_, i) => ({
    ...PREFIX,
    target: etcdserverpb.CompareTarget.VALUE,
    result: etcdserverpb.CompareResult.NOT_EQUAL,
    value: bytes(`${i}`),
  }));
  const getRevision = t.mock.method(h.backend, "getRevision");
  assert.equal(h.txn({ compare, success: [{ requestPut: { key: bytes("a") } }] }).succeeded, true);
  assert.ok(getRevision.mock.callCount() < 20, `${getRevision.mock.callCount()} records`);
});
