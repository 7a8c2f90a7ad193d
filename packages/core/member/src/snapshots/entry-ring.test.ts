import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { countWithin, type Entry } from "@kvorum/raft";
import { EntryRing } from "./entry-ring.ts";

function entry(Index: number, length: number | null): Entry {
  const Data = length === null ? null : new Uint8Array(length).fill(Index);
  return { Term: 2 ** 40 + Index, Index, Type: Index % 3, Data };
}

/** The indexes from which a ring of 100 bytes and 8 entries serves a follower. */
function served(lengths: readonly (number | null)[]): number[] {
  const ring = new EntryRing(100, 8);
  for (const [i, length] of lengths.entries()) ring.add([entry(i + 1, length)]);
  return [...Array(20).keys()].filter((index) => ring.entriesFrom(index, 1) !== null);
}

test("the ring holds the latest entries that fit", () => {
  assert.deepEqual(served([50, 50, 50, 50]), [3, 4]);
  assert.deepEqual(served([1, 100]), [2]);
  assert.deepEqual(served([1, 1, 101, 1, 1]), [5]);
  assert.deepEqual(served(Array(10).fill(null)), [4, 5, 6, 7, 8, 9, 10]);
});

test("the ring returns exactly what was added, and later entries do not change a result", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new SeededRandom(seed);
    const ring = new EntryRing(100, 8);
    const log: Entry[] = [];
    const [actual, expected]: [unknown[], unknown[]] = [[], []];
    while (log.length < 300) {
      const batch = Array.from({ length: 1 + random.below(5) }, (_, i) =>
        entry(log.length + i + 1, random.below(9) === 0 ? null : random.below(50)),
      );
      log.push(...batch);
      if (random.below(9) === 0) continue;
      ring.add(batch);
      for (let index = 1; index <= log.length + 1; index++) {
        const maxBytes = random.below(200);
        const result = ring.entriesFrom(index, maxBytes);
        if (result === null) continue;
        const rest = log.slice(index - 1);
        actual.push(result);
        const entries = rest.slice(0, countWithin(rest, maxBytes));
        expected.push({ previousTerm: log[index - 2]!.Term, entries });
      }
    }
    assert.ok(actual.length > 100, `seed ${seed}`);
    for (const [i, result] of actual.entries())
      assert.deepEqual(result, expected[i], `seed ${seed}`);
  }
});
