import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32c, readUint32, SeededRandom, writeUint32 } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { mvccpb } from "@kvorum/proto";
import { bytes, finish, StoreHarness } from "../testing/store-harness.ts";
import { KEPT_DIGESTS, RecentDigests } from "./recent-digests.ts";

/** Computes the digest from the records that a client reads. */
function expectedDigest(h: StoreHarness, revision: number): number {
  const { kvs } = h.range("\0", { rangeEnd: "\0", revision });
  return kvs.reduce((sum, kv) => (sum + crc32c(mvccpb.encodeKeyValue(kv))) >>> 0, 0);
}

test("the digest is the sum over the live records, across checkpoints, compactions and restarts", () => {
  for (const seed of testSeeds("3")) {
    const random = new SeededRandom(seed);
    const h = new StoreHarness();
    h.grant(7n);
    for (let step = 0; step < 500; step++) {
      const key = `k${random.below(30)}`;
      const kind = random.below(20);
      const before = h.store.revision;
      if (kind < 9) h.put(key, `v${step}`);
      else if (kind < 12) h.put(key, "leased", { lease: 7n });
      else if (kind < 15) h.delete(key, random.chance(1, 4) ? `${key}~` : "");
      else if (kind < 16) {
        h.revoke(7n);
        h.grant(7n);
      } else if (kind < 17) finish(h.store.writeIndexCheckpoint());
      else if (kind < 18) h.reopen();
      else if (before > Math.max(1, h.store.compactRevision)) h.compact(before);
      for (const revision of [before, h.store.revision]) {
        assert.equal(
          h.store.digest(revision),
          expectedDigest(h, revision),
          `seed ${seed}, step ${step}`,
        );
      }
    }
  }
});

test("a write reads no record to update the digest, also after a restart", (t) => {
  const h = new StoreHarness();
  h.put("a", "1");
  h.put("b", "1");
  finish(h.store.writeIndexCheckpoint());
  h.reopen();
  const reads = t.mock.method(h.backend, "getRevision");
  h.put("a", "2");
  h.delete("b");
  assert.equal(reads.mock.callCount(), 0);
  assert.throws(() => h.store.digest(2), { code: "Compacted" });
});

test("the pages of an interrupted checkpoint of 0.14.0 are not loaded under the current header", () => {
  const h = new StoreHarness();
  h.put("a", "1");
  finish(h.store.writeIndexCheckpoint());
  const key = bytes("index/0\0\0\0\0");
  const page = h.backend.get("kvorum", key)!.slice();
  const end = page.length - 4;
  writeUint32(page, end - 4, readUint32(page, end - 4) + 1);
  writeUint32(page, end, crc32c(page.subarray(0, end)));
  h.backend.put("kvorum", key, page);
  h.reopen();
  assert.equal(h.store.checkpointRevision, 0);
  assert.equal(h.store.digest(2), expectedDigest(h, 2));
});

test("RecentDigests returns only the digests that it still holds", () => {
  const digests = new RecentDigests();
  const first = 2 ** 40;
  digests.reset(first, 0);
  assert.throws(() => digests.at(first - 1), { code: "Compacted" });
  for (let offset = 1; offset <= KEPT_DIGESTS; offset++) digests.add(first + offset, -offset);
  assert.throws(() => digests.at(first), { code: "Compacted" });
  assert.equal(digests.at(first + 1), 0xffff_ffff);
  assert.equal(digests.at(first + KEPT_DIGESTS), 2 ** 32 - KEPT_DIGESTS);
  assert.throws(() => digests.at(first + KEPT_DIGESTS + 1), { code: "FutureRev" });
});
