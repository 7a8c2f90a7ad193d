import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToLatin1, finishSteps as finish, SeededRandom } from "@kvorum/base";
import { etcdserverpb, type Init } from "@kvorum/proto";
import type { ApplyOutcome } from "../response.ts";
import { readPinned } from "../testing/pinned-body.ts";
import { bytes, decodedTxn, rangeRequest, StoreHarness } from "../testing/store-harness.ts";
import type { WatchBatch } from "../watch/watcher.ts";

type Request = Init<etcdserverpb.InternalRaftRequest>;

const SEED = 4711;
const TINY = { smallKeys: 2, smallBytes: 60, sliceKeys: 4, smallCountKeys: 3, chunkBytes: 60 };
const ALL = { rangeEnd: "\0" };

/**
 * Two stores: one applies large requests without yielding, and the other yields at every
 * opportunity.
 */
class Twins {
  readonly whole = new StoreHarness();
  readonly sliced = new StoreHarness({ readSizes: TINY });
  #index = 0;

  /** @param paused - called at each yield point */
  apply(request: Request, paused: () => void = () => {}): ApplyOutcome {
    const index = ++this.#index;
    const ID = BigInt(index) + 0x694d_0000_0000_0000n;
    const data = etcdserverpb.encodeInternalRaftRequest({ header: { ID }, ...request });
    const entry = { index, term: 2, type: 0, data };
    const expected = this.whole.store.apply(entry, { nowMs: 0 });
    let outcome = this.sliced.store.startApply(entry, { nowMs: 0 }, () => true);
    while (outcome === null) {
      paused();
      outcome = this.sliced.store.resumeApply(() => true);
    }
    const deferred = outcome.response?.deferred;
    const response = deferred ? finish(readPinned(this.sliced.store, deferred)) : outcome.response;
    assert.deepEqual({ ...outcome, response }, expected);
    return outcome;
  }

  put(key: string, value: string, lease = 0n): void {
    this.apply({ put: { key: bytes(key), value: bytes(value), lease } });
  }
}

/** Returns the externally visible state of a store. */
function seen({ store }: StoreHarness): unknown {
  const read = (options: Parameters<typeof rangeRequest>[1]): string =>
    bytesToLatin1(store.range(rangeRequest("\0", { ...ALL, ...options })).body);
  const { SortOrder, SortTarget } = etcdserverpb;
  const compare = [
    { key: bytes("k1"), rangeEnd: bytes("k3"), target: 1, result: 1, createRevision: 1n },
    { key: bytes("k2"), target: 3, result: 3, value: bytes("v") },
  ];
  const txn = decodedTxn({
    compare,
    success: [{ requestRange: { key: bytes("k"), rangeEnd: bytes("l"), limit: 2 } }],
    failure: [{ requestRange: { key: bytes("k2") } }],
  });
  return {
    revision: store.revision,
    all: read({}),
    count: read({ countOnly: true }),
    limited: read({ limit: 3 }),
    sorted: read({ sortOrder: SortOrder.DESCEND, sortTarget: SortTarget.MOD, keysOnly: true }),
    txn: bytesToLatin1(store.txnReadOnly(txn).body),
  };
}

test(`applying large requests incrementally yields the same result and exposes no partial state (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  const twins = new Twins();
  let pauses = 0;
  const key = (): Uint8Array => bytes(`k${random.below(10)}`);
  const operation = (): Init<etcdserverpb.RequestOp> => {
    const range = { key: key(), rangeEnd: bytes(random.pick(["k5", "l", "\0"])) };
    const limit = random.pick([0, 0, 1, 3]);
    const sort = { sortOrder: random.below(3), sortTarget: random.below(5) };
    return random.pick<() => Init<etcdserverpb.RequestOp>>([
      () => ({ requestRange: { ...range, ...sort, limit, keysOnly: random.chance(1, 3) } }),
      () => ({ requestRange: { ...range, countOnly: true } }),
      () => ({ requestRange: { ...range, minModRevision: 5 } }),
      () => ({ requestRange: { key: range.key } }),
      () => ({ requestDeleteRange: { ...range, prevKv: random.chance(1, 2) } }),
    ])();
  };
  for (let round = 0; round < 60; round++) {
    for (let i = 0; i < 12; i++) {
      twins.put(`k${random.below(10)}${random.below(3)}`, `v${random.below(50)}`);
    }
    const before = seen(twins.sliced);
    assert.deepEqual(before, seen(twins.whole));
    const target = random.below(5);
    const compared = {
      target,
      result: random.below(4),
      lease: 0n,
      version: 1n,
      createRevision: 3n,
    };
    const compare = [
      { ...compared, modRevision: 9n, value: bytes("v3"), key: key(), rangeEnd: bytes("k8") },
    ];
    const success = [operation(), operation()];
    const nested = { requestTxn: { compare, success: [operation()], failure: [operation()] } };
    twins.apply(
      random.pick<Request>([
        { deleteRange: { key: key(), rangeEnd: bytes("l"), prevKv: random.chance(1, 2) } },
        { txn: { compare, success, failure: [operation(), nested] } },
        { txn: { compare, success: [...success, nested], failure: [operation()] } },
      ]),
      () => {
        pauses++;
        assert.deepEqual(seen(twins.sliced), before);
      },
    );
  }
  assert.ok(pauses > 200, `${pauses} pauses`);
  assert.deepEqual(seen(twins.sliced), seen(twins.whole));
  assert.deepEqual(twins.sliced.hashKv(0), twins.whole.hashKv(0));
  const found = seen(twins.sliced);
  twins.sliced.reopen();
  assert.deepEqual(seen(twins.sliced), found);
});

test("a lease with many keys is revoked incrementally, deleting its keys in one revision", () => {
  const twins = new Twins();
  twins.apply({ leaseGrant: { ID: 7n, TTL: 60 } });
  for (const name of ["c", "a", "e", "b", "d", "f", "g"]) twins.put(name, name, 7n);
  twins.put("other", "x");
  const { store } = twins.sliced;
  const { revision } = store;
  let pauses = 0;
  twins.apply({ leaseRevoke: { ID: 7n } }, () => {
    pauses++;
    assert.equal(store.keysCount >= 1, true);
    assert.equal(twins.sliced.range("a", ALL).count, 8);
    assert.equal(store.lessor.exists(7n), true);
  });
  assert.ok(pauses >= 6, `${pauses} pauses`);
  assert.deepEqual(twins.sliced.list("a", ALL), [`other=x@${revision}`]);
  assert.equal(store.revision, revision + 1);
  assert.equal(store.lessor.exists(7n), false);
  assert.deepEqual(twins.sliced.hashKv(0), twins.whole.hashKv(0));
});

for (const othersCount of [0, 3, 200]) {
  test(`a lease's keys are deleted in key order from among ${othersCount} other keys`, () => {
    const twins = new Twins();
    // The IDs differ in only one half.
    const [id, ...otherIds] = [-0x7_0000_0009n, -0x7_0000_0008n, -0x6_0000_0009n];
    for (const ID of [id!, ...otherIds]) twins.apply({ leaseGrant: { ID, TTL: 60 } });
    for (const name of ["z", "a", "m\xff", "gone", "moved", "m"]) twins.put(name, name, id);
    twins.apply({ deleteRange: { key: bytes("gone") } });
    twins.put("moved", "", otherIds[0]);
    for (let i = 0; i < othersCount; i++) twins.put(`k${i}`, "", otherIds[i % 3]);
    twins.apply({ leaseRevoke: { ID: id! } });
    assert.equal(twins.sliced.range("a", ALL).count, othersCount + 1);
    assert.deepEqual(twins.sliced.hashKv(0), twins.whole.hashKv(0));
  });
}

test("revoking a lease keeps a key that names its ID without being attached", () => {
  const twins = new Twins();
  twins.apply({ leaseGrant: { ID: 7n, TTL: 60 } });
  for (const name of ["a", "b", "c", "d", "e"]) twins.put(name, name, 7n);
  // A restore leaves a key in this state if its lease is missing.
  for (const { store } of [twins.whole, twins.sliced]) store.lessor.detach(7n, "b");
  twins.apply({ leaseRevoke: { ID: 7n } });
  assert.deepEqual(twins.sliced.list("a", ALL), ["b=b@3"]);
});

test("watchers receive an incrementally written revision in full, whenever they were created", () => {
  const twins = new Twins();
  for (let i = 0; i < 9; i++) twins.put(`k${i}`, "v");
  const { store } = twins.sliced;
  const events = new Map<string, number[]>();
  const watch = (name: string, options: { key?: string; startRevision?: number } = {}) => {
    const seenBy: number[] = [];
    events.set(name, seenBy);
    return store.watchHub.watch({
      key: bytes(options.key ?? "k"),
      rangeEnd: bytes("l"),
      id: 1n,
      startRevision: options.startRevision ?? 0,
      noPut: false,
      noDelete: false,
      prevKv: true,
      sink: {
        deliver: (_watcher, batch: WatchBatch) => {
          seenBy.push(batch.revision, batch.eventsCount);
          return true;
        },
        compacted: () => assert.fail("nothing was compacted"),
      },
    });
  };
  const next = store.revision + 1;
  watch("before");
  watch("next", { startRevision: next });
  watch("elsewhere", { key: "kz" });
  const gone = watch("gone");
  let pauses = 0;
  twins.apply({ deleteRange: { key: bytes("k"), rangeEnd: bytes("l") } }, () => {
    if (pauses === 1) watch("first");
    if (pauses === 1) store.watchHub.cancel(gone);
    if (pauses === 3) watch("late");
    if (pauses === 3) watch("past", { startRevision: next - 1 });
    pauses++;
    while (store.watchHub.catchUp() === "behind");
    assert.deepEqual(events.get("before"), []);
  });
  while (store.watchHub.catchUp() === "behind");
  twins.put("k1", "again");
  const whole = [next, 9];
  const last = [next + 1, 1];
  assert.deepEqual(Object.fromEntries(events), {
    before: [...whole, ...last],
    next: [...whole, ...last],
    elsewhere: [],
    gone: [],
    first: [...whole, ...last],
    late: [...whole, ...last],
    past: [next - 1, 1, ...whole, ...last],
  });
});

test("compactions wait for an incremental request, and a reopened store replays it", () => {
  const twins = new Twins();
  for (let i = 0; i < 9; i++) twins.put(`k${i}`, "v");
  for (let i = 0; i < 9; i++) twins.put(`k${i}`, "w");
  twins.apply({ compaction: { revision: twins.sliced.store.revision } });
  const { store } = twins.sliced;
  const before = seen(twins.sliced);
  twins.apply({ deleteRange: { key: bytes("k"), rangeEnd: bytes("l") } }, () => {
    assert.equal(store.runCompactionSlice(), true);
    assert.deepEqual(seen(twins.sliced), before);
    finish(store.writeIndexCheckpoint());
  });
  while (store.runCompactionSlice());
  while (twins.whole.store.runCompactionSlice());
  assert.deepEqual(twins.sliced.hashKv(0), twins.whole.hashKv(0));
  const found = seen(twins.sliced);
  twins.sliced.reopen();
  assert.deepEqual(seen(twins.sliced), found);
});

test("a transaction that reads many keys sees one revision despite concurrent writes", () => {
  const twins = new Twins();
  for (let i = 0; i < 9; i++) twins.put(`k${i}`, `v${i}`);
  const range = { key: bytes("k"), rangeEnd: bytes("l") };
  const request = decodedTxn({
    compare: [{ ...range, target: 1, result: 1, createRevision: 0n }],
    success: [{ requestRange: range }, { requestRange: { key: bytes("k3") } }],
  });
  const { store } = twins.sliced;
  const expected = twins.whole.store.txnReadOnly(request);
  const { txnsTotal } = store.counters;
  const steps = readPinned(store, request);
  for (let i = 0; ; i++) {
    const step = steps.next();
    if (step.done === true) {
      assert.deepEqual(step.value, expected);
      assert.equal(store.counters.txnsTotal, txnsTotal + 1);
      break;
    }
    twins.put(`k${i % 9}`, "new");
    twins.put(`k${i}new`, "new");
  }
  assert.equal(store.smallTxnReadOnly(request), null);
  assert.notEqual(store.smallTxnReadOnly(decodedTxn({ success: [] })), null);
});

test("a response with a few potentially large records is built incrementally", () => {
  const { store } = new StoreHarness();
  const long = new Uint8Array(300_000);
  const range = { key: bytes("k"), rangeEnd: bytes("l") };
  let index = 0;
  const pausesOf = (request: Request): number => {
    index++;
    const ID = BigInt(index);
    const data = etcdserverpb.encodeInternalRaftRequest({ header: { ID }, ...request });
    let outcome = store.startApply({ index, term: 2, type: 0, data }, { nowMs: 0 }, () => true);
    let pauses = 0;
    for (; outcome === null; pauses++) outcome = store.resumeApply(() => true);
    assert.equal(outcome.error, null);
    return pauses;
  };
  const fill = (): void => {
    for (const key of ["k1", "k2", "k3", "k4"]) pausesOf({ put: { key: bytes(key), value: long } });
  };
  fill();
  const put = { requestPut: { key: bytes("other"), value: bytes("v") } };
  const gets = ["k1", "k2", "k3"].map((key) => ({ requestRange: { key: bytes(key) } }));
  const read = { success: [{ requestRange: range }] };
  const isLarge = (txn: Init<etcdserverpb.TxnRequest>): boolean =>
    store.smallTxnReadOnly(decodedTxn(txn)) === null;
  const neverHolds = [{ key: bytes("k1"), version: 99n }];
  assert.equal(isLarge(read), true);
  assert.equal(isLarge({ compare: neverHolds, failure: gets }), true);
  assert.equal(isLarge({ success: gets.slice(0, 1), failure: gets }), false);
  assert.equal(isLarge({ success: [{ requestRange: { ...range, limit: 1 } }] }), false);
  assert.equal(isLarge({ success: [{ requestRange: { ...range, keysOnly: true } }] }), false);
  assert.ok(pausesOf({ txn: { success: [put, { requestRange: range }] } }) >= 4);
  assert.ok(pausesOf({ txn: { success: [put, ...gets] } }) >= 3);
  assert.ok(pausesOf({ deleteRange: { ...range, prevKv: true } }) >= 4);
  fill();
  assert.equal(pausesOf({ deleteRange: range }), 0);
});

test("an entry that yields holds commits from its first pause until its index is in the batch", (t) => {
  const twins = new Twins();
  for (let i = 0; i < 20; i++) twins.put(`k${i}`, "v");
  const { backend } = twins.sliced;
  const calls: string[] = [];
  t.mock.method(backend, "holdCommits", () => calls.push("hold"));
  t.mock.method(backend, "releaseCommits", () => calls.push("release"));
  t.mock.method(backend, "setApplied", ({ index }: { index: number }) =>
    calls.push(`index ${index}`),
  );
  // A commit during a pause would store some of the deletions under the previous index.
  twins.apply({ deleteRange: { key: bytes("k"), rangeEnd: bytes("l") } }, () =>
    calls.push("pause"),
  );
  assert.match(calls.join(), /^hold(,pause){2,},index 21,release$/);
});

test("only an entry that yields holds commits, because that changes how the batch is written", () => {
  const h = new StoreHarness();
  let holds = 0;
  h.backend.holdCommits = () => holds++;
  for (const key of ["a", "b", "c"]) h.put(key, "v");
  h.txn({ success: ["a", "b", "c"].map((key) => ({ requestRange: { key: bytes(key) } })) });
  assert.equal(holds, 0);
});

test("a read-only transaction is served synchronously for a few small records, but not for large ones", () => {
  const h = new StoreHarness();
  const keys = Array.from({ length: 8 }, (_, i) => `k${i}`);
  for (const key of keys) h.put(key, "v");
  const gets = decodedTxn({ success: keys.map((key) => ({ requestRange: { key: bytes(key) } })) });
  const { counters } = h.store;
  const before = { ...counters };
  const response = h.store.smallTxnReadOnly(gets);
  assert.deepEqual(response, h.store.txnReadOnly(gets));
  assert.deepEqual(
    [counters.rangesTotal - before.rangesTotal, counters.txnsTotal - before.txnsTotal],
    [16, 2],
  );
  for (const key of keys) h.put(key, "v".repeat(300_000));
  const { rangesTotal } = counters;
  assert.equal(h.store.smallTxnReadOnly(gets), null);
  assert.equal(counters.rangesTotal, rangesTotal, "ranges are counted only when they are executed");
  h.compact(h.store.revision);
  for (let i = 0; i < 5; i++) h.store.runCompactionSlice();
  assert.equal(h.store.isCompactionDue, false, "no revision is still pinned");
});

test("a read-write transaction starts yielding once its response becomes large", () => {
  const keys = Array.from({ length: 8 }, (_, i) => `k${i}`);
  const success = [
    { requestPut: { key: bytes("other"), value: bytes("v") } },
    ...keys.map((key) => ({ requestRange: { key: bytes(key) } })),
    { requestRange: { key: bytes("k"), rangeEnd: bytes("l") } },
  ];
  /** @param longCount - the number of keys with large values */
  const pausesWith = (longCount: number): number => {
    const h = new StoreHarness();
    for (const [i, key] of keys.entries()) {
      h.put(key, "v".repeat(i < keys.length - longCount ? 1 : 300_000));
    }
    const index = h.store.appliedIndex + 1;
    const header = { ID: BigInt(index) };
    const data = etcdserverpb.encodeInternalRaftRequest({ header, txn: { success } });
    const entry = { index, term: 2, type: 0, data };
    let outcome = h.store.startApply(entry, { nowMs: 0 }, () => true);
    let pauses = 0;
    for (; outcome === null; pauses++) outcome = h.store.resumeApply(() => true);
    const { responses } = etcdserverpb.decodeTxnResponse(outcome.response!.body);
    assert.equal(responses.at(-1)!.responseRange!.kvs.length, keys.length);
    return pauses;
  };
  assert.equal(pausesWith(0), 0);
  assert.ok(pausesWith(4) >= 7);
});

test("a short range after many deleted keys is found in a few steps", () => {
  const h = new StoreHarness();
  for (let i = 0; i < 3000; i++) h.put(`k${i}`, "v");
  h.delete("k", "l");
  for (let i = 0; i < 5; i++) h.put(`kz${i}`, "v");
  const range = { key: bytes("k"), rangeEnd: bytes("l"), limit: 4 };
  const steps = readPinned(h.store, decodedTxn({ success: [{ requestRange: range }] }));
  assert.ok([...steps].length <= 8);
});

test("a compaction does not fail a transaction that is reading an earlier revision", () => {
  const twins = new Twins();
  for (let i = 0; i < 9; i++) twins.put(`k${i}`, `v${i}`);
  const request = decodedTxn({
    success: [
      { requestRange: { key: bytes("k"), rangeEnd: bytes("l") } },
      { requestRange: { key: bytes("k3") } },
    ],
  });
  const { store } = twins.sliced;
  const expected = twins.whole.store.txnReadOnly(request);
  const steps = readPinned(store, request);
  assert.notEqual(steps.next().done, true);
  twins.put("k3", "new");
  twins.apply({ compaction: { revision: store.revision } });
  store.runCompactionSlice();
  assert.deepEqual(finish(steps), expected);
});
