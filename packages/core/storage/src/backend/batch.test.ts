import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { Batch } from "./batch.ts";
import { revisionKey } from "./buckets.ts";

for (const seed of testSeeds("1")) {
  test(`listed deletions read like deletions in the map (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    let listedCount = 0;
    for (let round = 0; round < 300; round++) {
      const [listed, mapped] = [new Batch(), new Batch()];
      const anyRevision = () => ({
        main: 1 + random.below(30),
        sub: random.below(2),
        tombstone: random.chance(1, 4),
      });
      for (let step = 1; step <= 12; step++) {
        const revision = { ...anyRevision(), ...(random.chance(9, 10) && { main: step }) };
        const { main, sub, tombstone } = revision;
        const [action, value] = [random.below(20), Uint8Array.of(step)];
        for (const batch of [listed, mapped]) {
          if (action === 0) batch.put("key", revisionKey(revision), value);
          else if (action === 1) batch.putRevision(main, sub, tombstone, value);
          else if (action < 6) batch.putRevision(main + 8, sub, tombstone, value);
          else batch.delete("key", revisionKey(revision));
        }
        mapped.changes("key");
        listedCount += listed.deletedRevisions.count;
        const probe = random.pick([revision, anyRevision()]);
        const start = revisionKey(anyRevision());
        const read = (batch: Batch) => [
          batch.get("key", revisionKey(probe)),
          batch.getRevision(probe.main, probe.sub),
          [...batch.cursor("key", step === 12 ? EMPTY_BYTES : start)],
        ];
        assert.deepEqual(read(listed), read(mapped));
      }
    }
    assert.ok(listedCount > 1000);
  });
}
