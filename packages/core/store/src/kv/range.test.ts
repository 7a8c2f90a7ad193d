import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { bytes, failsWith, rangeRequest, StoreHarness, text } from "../testing/store-harness.ts";
import { checkRange } from "./range-plan.ts";

const { SortOrder, SortTarget } = etcdserverpb;
const ALL = { rangeEnd: "\0" };

/** Keys a, b, c, d with mod revisions 7, 3, 4, 5 (and versions 3, 1, 1, 1). */
function quirkStore(): StoreHarness {
  const h = new StoreHarness();
  h.put("a", "3"); // 2
  h.put("b", "9"); // 3
  h.put("c", "1"); // 4
  h.put("d", "5"); // 5
  h.put("a", "4"); // 6
  h.put("a", "2"); // 7
  return h;
}

test("range() on a fresh store reports revision 1, and the first put reports revision 2", () => {
  const h = new StoreHarness();
  assert.equal(h.store.range(rangeRequest("k")).revision, 1);
  assert.equal(h.store.revision, 1);
  assert.equal(h.store.compactRevision, -1);
  assert.equal(h.apply({ put: { key: bytes("k") } }).response!.revision, 2);
});

test("range() at an old revision returns old data with the current header revision", () => {
  const h = new StoreHarness();
  h.put("k", "old");
  h.put("k", "new");
  h.put("other", "x");
  assert.deepEqual(h.list("k", { revision: 2 }), ["k=old@2"]);
  assert.equal(h.store.range(rangeRequest("k", { revision: 2 })).revision, 4);
});

test("range() rejects future and compacted revisions but can read at the compact revision", () => {
  const h = quirkStore();
  h.compact(4);
  assert.throws(() => h.range("a", { revision: 8 }), failsWith("FutureRev"));
  assert.throws(() => h.range("a", { revision: 3 }), failsWith("Compacted"));
  assert.deepEqual(h.list("a", { revision: 4 }), ["a=3@2"]);
  assert.deepEqual(h.list("a", { revision: -1 }), ["a=2@7"], "negative means latest");
  const far = rangeRequest("a", { revision: 2 ** 53 - 1 });
  assert.throws(() => h.store.range(far), failsWith("FutureRev"));
});

test("range() with range_end 0x00 returns all keys from the start key onward", () => {
  const h = quirkStore();
  assert.deepEqual(h.list("\0", ALL), ["a=2@7", "b=9@3", "c=1@4", "d=5@5"]);
  assert.deepEqual(h.list("c", ALL), ["c=1@4", "d=5@5"]);
  assert.deepEqual(h.list("b", { rangeEnd: "d" }), ["b=9@3", "c=1@4"]);
});

test("range() returns an empty result if range_end is not greater than the key", () => {
  const h = quirkStore();
  for (const rangeEnd of ["a", "b"]) {
    const response = h.range("b", { rangeEnd });
    assert.equal(response.count, 0);
    assert.equal(response.kvs.length, 0);
  }
});

test("range() treats a zero or negative limit as no limit", () => {
  const h = quirkStore();
  for (const limit of [0, -1]) {
    const response = h.range("a", { ...ALL, limit });
    assert.equal(response.kvs.length, 4);
    assert.equal(response.more, false);
    assert.equal(response.count, 4);
  }
});

test("range() with a limit sets the more flag and counts all keys", () => {
  const h = quirkStore();
  const response = h.range("a", { ...ALL, limit: 3 });
  assert.equal(response.kvs.length, 3);
  assert.equal(response.more, true);
  assert.equal(response.count, 4);
  const exact = h.range("a", { ...ALL, limit: 4 });
  assert.equal(exact.more, false);
});

test("range() with count_only ignores limit and filters", () => {
  const h = quirkStore();
  const response = h.range("a", { ...ALL, countOnly: true, limit: 1, minModRevision: 7 });
  assert.equal(response.count, 4);
  assert.equal(response.kvs.length, 0);
  assert.equal(response.more, false);
  assert.equal(h.range("a", { countOnly: true }).count, 1);
  assert.equal(h.range("zz", { countOnly: true }).count, 0);
});

test("range() applies revision filters after the fetch, so they affect more but not count", () => {
  const h = quirkStore();
  const filters = [
    [{ minModRevision: 4 }, ["a=2@7", "c=1@4", "d=5@5"]],
    [{ maxModRevision: 4 }, ["b=9@3", "c=1@4"]],
    [{ minCreateRevision: 4 }, ["c=1@4", "d=5@5"]],
    [{ maxCreateRevision: 3 }, ["a=2@7", "b=9@3"]],
    [{ maxModRevision: 4, minModRevision: 4 }, ["c=1@4"]],
  ] as const;
  for (const [filter, expected] of filters) {
    const response = h.range("a", { ...ALL, ...filter });
    assert.deepEqual(h.list("a", { ...ALL, ...filter }), expected);
    assert.equal(response.count, 4);
    assert.equal(response.more, false);
  }
  const limited = h.range("a", { ...ALL, minModRevision: 4, limit: 2 });
  assert.deepEqual([limited.count, limited.more, limited.kvs.length], [4, true, 2]);
  const single = h.range("a", { minModRevision: 8 });
  assert.deepEqual([single.count, single.kvs.length], [1, 0]);
});

test("range() at an old revision filters and sorts by the state at that revision", () => {
  const h = quirkStore();
  h.delete("b"); // 8
  h.put("b", "again"); // 9
  const then = { ...ALL, revision: 7 };
  assert.deepEqual(h.list("a", { ...then, maxCreateRevision: 3 }), ["a=2@7", "b=9@3"]);
  const order = { sortTarget: SortTarget.CREATE, sortOrder: SortOrder.DESCEND };
  assert.deepEqual(h.list("a", { ...then, ...order }), ["d=5@5", "c=1@4", "b=9@3", "a=2@7"]);
  assert.deepEqual(h.list("a", { ...ALL, ...order })[0], "b=again@9");
  const byVersion = { sortTarget: SortTarget.VERSION, sortOrder: SortOrder.DESCEND };
  assert.deepEqual(h.list("a", { ...ALL, revision: 6, ...byVersion })[0], "a=4@6");
});

test("range() with an explicit order sorts the whole range before the limit", () => {
  const h = quirkStore();
  const cases = [
    [SortTarget.MOD, SortOrder.DESCEND, ["a=2@7", "d=5@5"]],
    [SortTarget.MOD, SortOrder.ASCEND, ["b=9@3", "c=1@4"]],
    [SortTarget.KEY, SortOrder.DESCEND, ["d=5@5", "c=1@4"]],
    [SortTarget.KEY, SortOrder.ASCEND, ["a=2@7", "b=9@3"]],
    [SortTarget.VALUE, SortOrder.ASCEND, ["c=1@4", "a=2@7"]],
    [SortTarget.VALUE, SortOrder.DESCEND, ["b=9@3", "d=5@5"]],
    [SortTarget.VERSION, SortOrder.DESCEND, ["a=2@7", "b=9@3"]],
    [SortTarget.CREATE, SortOrder.DESCEND, ["d=5@5", "c=1@4"]],
  ] as const;
  for (const [sortTarget, sortOrder, expected] of cases) {
    const response = h.range("a", { ...ALL, sortTarget, sortOrder, limit: 2 });
    assert.deepEqual(h.list("a", { ...ALL, sortTarget, sortOrder, limit: 2 }), expected);
    assert.equal(response.more, true);
    assert.equal(response.count, 4);
  }
});

test("range() without an order but with a target sorts all keys before the limit applies", () => {
  const h = quirkStore();
  h.put("b", "9"); // 8
  const oldest = { ...ALL, sortTarget: SortTarget.MOD, limit: 2 };
  assert.deepEqual(h.list("a", oldest), ["c=1@4", "d=5@5"]);
  const { responses } = h.txn({
    success: [
      { requestPut: { key: rangeRequest("c").key } },
      { requestRange: rangeRequest("a", oldest) },
    ],
  });
  assert.deepEqual(
    responses[1]!.responseRange!.kvs.map(({ key }) => text(key)),
    ["d", "a"],
  );
});

test("range() with keys_only drops only the value", () => {
  const h = new StoreHarness();
  h.grant(7n);
  h.put("k", "v", { lease: 7n });
  h.put("k", "w", { lease: 7n });
  const [kv] = h.range("k", { keysOnly: true }).kvs;
  assert.deepEqual(
    { ...kv, key: text(kv!.key), value: kv!.value.length },
    { key: "k", createRevision: 2, modRevision: 3, version: 2, value: 0, lease: 7n },
  );
  const [old] = h.range("k", { ...ALL, keysOnly: true, revision: 2 }).kvs;
  assert.deepEqual([old!.modRevision, old!.version, old!.lease, old!.value.length], [2, 1, 7n, 0]);
});

test("range() with keys_only keeps the lease when sorting by value", () => {
  const h = new StoreHarness();
  h.grant(7n);
  h.put("k", "v", { lease: 7n });
  const byValue = { ...ALL, keysOnly: true, sortTarget: SortTarget.VALUE };
  const [kv] = h.range("a", byValue).kvs;
  assert.deepEqual([kv!.lease, kv!.value.length], [7n, 0]);
});

test("range() omits a key at its delete revision, and a recreated key starts at version 1", () => {
  const h = new StoreHarness();
  h.put("k", "1"); // 2
  h.delete("k"); // 3
  h.put("k", "2"); // 4
  assert.deepEqual(h.list("k", { revision: 2 }), ["k=1@2"]);
  assert.deepEqual(h.list("k", { revision: 3 }), []);
  const [kv] = h.range("k").kvs;
  assert.deepEqual([kv!.version, kv!.createRevision, kv!.modRevision], [1, 4, 4]);
});

test("range() counts a large range correctly at an old revision", () => {
  const h = new StoreHarness();
  const keys = Array.from({ length: 600 }, (_, i) => `k${String(i).padStart(4, "0")}`);
  for (const key of keys) h.put(key, "v");
  const before = h.store.revision;
  h.delete("k0100", "k0200");
  const count = (revision: number): number =>
    h.range("k", { rangeEnd: "l", countOnly: true, revision }).count;
  assert.equal(count(0), 500);
  assert.equal(count(before), 600);
  assert.equal(count(before - 50), 550);
  assert.equal(h.range("k", { rangeEnd: "l", limit: 3, revision: before - 50 }).count, 550);
});

test("checkRange() rejects an empty key and an unknown sort order or target", () => {
  const invalid = [{ sortOrder: 99 }, { sortTarget: 5 }, { sortOrder: -1 }];
  assert.throws(() => checkRange(rangeRequest("")), failsWith("EmptyKey"));
  for (const options of invalid) {
    assert.throws(() => checkRange(rangeRequest("k", options)), failsWith("InvalidSortOption"));
  }
  assert.ok(new RequestError("InvalidSortOption").message.endsWith("invalid sort option"));
});

test("range() supports arbitrary bytes in keys and returns keys in byte order", () => {
  const h = new StoreHarness();
  const keys = ["\xff\xff", "\x80", "a", "\x01", "\0", "\xff", "\x7f"];
  for (const key of keys) h.put(key, "v");
  const listed = h.range("\0", ALL).kvs.map((kv) => text(kv.key));
  assert.deepEqual(listed, [...keys].sort());
});

test("a sort by value matches a plain sort for equal values and common prefixes (seed 7)", () => {
  const random = new SeededRandom(7);
  const parts = ["", "\0", "a", "b", "\xff", "common prefix ", "\0".repeat(7)];
  for (let round = 0; round < 40; round++) {
    const h = new StoreHarness();
    const pairs = Array.from({ length: 60 }, (_, i) => ({
      key: `k${100 + i}`,
      value: Array.from({ length: 3 }, () => random.pick(parts)).join(""),
    }));
    for (const { key, value } of pairs) h.put(key, value);
    const sign = round % 2 === 0 ? 1 : -1;
    const sortOrder = sign === 1 ? SortOrder.ASCEND : SortOrder.DESCEND;
    const { kvs } = h.range("k", { rangeEnd: "l", sortTarget: SortTarget.VALUE, sortOrder });
    pairs.sort((a, b) => sign * (Number(a.value > b.value) - Number(a.value < b.value)));
    assert.deepEqual(
      kvs.map(({ key }) => text(key)),
      pairs.map(({ key }) => key),
    );
  }
});
