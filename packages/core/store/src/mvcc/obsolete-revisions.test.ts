import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToHex, crc32c, EMPTY_BYTES, finishSteps, SeededRandom } from "@kvorum/base";
import { bytes, StoreHarness } from "../testing/store-harness.ts";
import { REBUILD_SLICE_BYTES } from "./limits.ts";
import { loadKeyIndex } from "./restore.ts";

const largeStore = () => new StoreHarness({ largeStoreBytes: 0 });
const everything = (h: StoreHarness) => h.list("\0", { rangeEnd: "\0" });

function records(h: StoreHarness): string[] {
  const keys: string[] = [];
  h.backend.scan("key", { start: EMPTY_BYTES, end: null }, (key) => keys.push(bytesToHex(key)) > 0);
  return keys;
}

test("a compaction from the index leaves the same records as a scan, even after restarts", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new SeededRandom(seed);
    const both = [largeStore(), new StoreHarness()] as const;
    const [large, small] = both;
    for (let step = 1; step <= 300; step++) {
      const key = `k${random.below(8)}`;
      const action = random.below(20);
      const revision = small.store.revision - random.below(4);
      const deletion = { requestDeleteRange: { key: bytes(key), rangeEnd: bytes("\0") } };
      for (const h of both) {
        if (action < 10) h.put(key, `${step}`);
        else if (action < 13) h.delete(key);
        else if (action < 14) h.txn({ success: [deletion, { requestPut: { key: bytes(key) } }] });
        else if (action < 16) h.apply({ compaction: { revision } });
      }
      if (action === 16) finishSteps(large.store.writeIndexCheckpoint());
      if (action === 17) {
        if (random.chance(1, 2)) large.backend.delete("kvorum", bytes("index"));
        large.reopen();
      }
      large.store.runCompactionSlice(2);
      assert.deepEqual(everything(large), everything(small), `seed ${seed}`);
      if (step % 50 !== 0) continue;
      assert.deepEqual(finishSteps(large.store.hashKv(0)), finishSteps(small.store.hashKv(0)));
      for (const h of both) while (h.store.runCompactionSlice());
      assert.deepEqual(records(large), records(small), `seed ${seed}`);
    }
  }
});

test("a compaction of a large store reads only the records that it deletes", (t) => {
  const h = largeStore();
  for (let i = 0; i < 100; i++) h.put(`k${i}`, "v");
  for (let i = 0; i < 2500; i++) h.put("k0", "v");
  const scans = t.mock.method(h.backend, "scan").mock;
  h.compact(h.store.revision);
  assert.equal(scans.callCount(), 0);
  assert.equal(records(h).length, 100);
  assert.equal(h.store.counters.compactedRevisionsTotal, 2500);
  assert.deepEqual(h.store.compactionHashes, []);
});

test("a large store still stores compaction hashes if they are needed", () => {
  const h = new StoreHarness({ largeStoreBytes: 0, needsCompactionHashes: true });
  h.put("k", "v");
  h.compact(2);
  assert.equal(h.store.compactionHashes.length, 1);
});

test("a large store starts to store compaction hashes when a peer checks one", () => {
  const h = new StoreHarness({ largeStoreBytes: 0 });
  for (const value of "abc") h.put("k", value);
  finishSteps(h.store.hashKvForPeer(4));
  h.compact(2);
  assert.equal(h.store.compactionHashes.length, 0);
  finishSteps(h.store.hashKvForPeer(2));
  h.compact(3);
  assert.equal(h.store.compactionHashes.length, 1);
});

test("loadKeyIndex() reads the records in slices, and detects a missing one", () => {
  const h = largeStore();
  for (const key of ["a", "b", "c"]) h.put(key, "v".repeat(REBUILD_SLICE_BYTES / 2));
  const load = (count: number) =>
    loadKeyIndex(h.backend, { crc32c, hashSeed: 0, expected: { count, file: "store" } });
  // Two steps read the records, and one orders the keys.
  assert.equal([...load(3)].length, 3);
  assert.equal(finishSteps(load(3)).index.liveCount, 3);
  assert.throws(() => finishSteps(load(4)), /bucket key has 3 records, expected 4/);
});

test("loadKeyIndex() builds an index for a hash only after a compaction", () => {
  const h = largeStore();
  for (const key of ["a", "b", "c"]) h.put(key, "v");
  const load = () => {
    const options = { crc32c, hashSeed: 0, isOnlyForHash: true };
    const { index, revision } = finishSteps(loadKeyIndex(h.backend, options));
    return [index.liveCount, revision];
  };
  assert.deepEqual(load(), [0, 4]);
  h.compact(3);
  assert.deepEqual(load(), [3, 4]);
});
