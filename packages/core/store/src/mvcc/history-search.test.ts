import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { HistorySearch } from "./history-search.ts";
import { HistorySlab } from "./history-slab.ts";
import { KeyIndex } from "./key-index.ts";

const SEED = 90210;

interface Revision {
  readonly main: number;
  readonly isTombstone: boolean;
}

test(`a frequently written key is found at every revision (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  const index = new KeyIndex(1);
  const key = new Uint8Array([1]);
  const id = index.findOrAdd(key, 0, 1);
  let revisions: Revision[] = [];
  let main = 1;
  for (let round = 0; round < 150; round++) {
    for (let n = random.below(300); n > 0; n--) {
      main += 1 + random.below(3);
      const isTombstone = random.chance(1, 5);
      index.set(id, main, 0, isTombstone ? 0 : main, isTombstone ? 0 : 1, 0, 0);
      revisions.push({ main, isTombstone });
    }
    if (revisions.length === 0) continue;
    if (random.chance(1, 4)) {
      const compacted = Math.min(main - 1, revisions[0]!.main + random.below(1500));
      index.prune(id, compacted);
      const last = revisions.findLastIndex((revision) => revision.main <= compacted);
      const isGone = last >= 0 && revisions[last]!.isTombstone && revisions[last]!.main < compacted;
      revisions = revisions.slice(isGone ? last + 1 : Math.max(0, last));
    }
    for (let n = 0; n < 50; n++) {
      const at = revisions[0]!.main - 1 + random.below(main - revisions[0]!.main + 3);
      const expected = revisions.findLast((revision) => revision.main <= at);
      const isLive = expected !== undefined && !expected.isTombstone;
      assert.equal(index.findAt(id, at), isLive);
      if (isLive) assert.equal(index.foundMain, expected.main);
    }
  }
  assert.equal(index.historyCount, revisions.length - 1);
});

test("repeated lookups of old revisions do not traverse all newer revisions each time", () => {
  let follows = 0;
  class CountedSlab extends HistorySlab {
    override follow(node: number, revision: number, maxSteps: number): number {
      follows++;
      assert.ok(maxSteps < 200);
      return super.follow(node, revision, maxSteps);
    }
  }
  const slab = new CountedSlab();
  const search = new HistorySearch(slab);
  const length = 50_000;
  let newest = 0;
  for (let main = 1; main <= length; main++) newest = slab.add(main, 0, false, newest);
  for (let main = 1; main <= 1000; main++)
    assert.equal(slab.main(search.find(7, newest, main)), main);
  assert.ok(follows < 4000, `${follows} times along the history`);
});

test("a lookup of a recent revision does not traverse all older revisions", () => {
  let follows = 0;
  class CountedSlab extends HistorySlab {
    override follow(node: number, revision: number, maxSteps: number): number {
      follows++;
      return super.follow(node, revision, maxSteps);
    }
  }
  const slab = new CountedSlab();
  const search = new HistorySearch(slab);
  const length = 200_000;
  let newest = 0;
  for (let main = 1; main <= length; main++) newest = slab.add(main, 0, false, newest);
  assert.equal(slab.main(search.find(7, newest, length - 1000)), length - 1000);
  assert.ok(follows < 600, `${follows} times along the history`);
  for (const main of [length - 1, 100_000, 100_001, 30_000, 70_000, 1, length - 130, 2]) {
    assert.equal(slab.main(search.find(7, newest, main)), main);
  }
});

test("HistorySlab frees a long history without walking all of it, and reuses its nodes", () => {
  const slab = new HistorySlab();
  const chain = (length: number): number => {
    let newest = 0;
    for (let main = 1; main <= length; main++) newest = slab.add(main, 0, false, newest);
    return newest;
  };
  const [kept, long, short] = [chain(300), chain(20_000), chain(5)];
  const { allocatedBytes } = slab;
  let looks = 0;
  const older = slab.older.bind(slab);
  slab.older = (node) => {
    looks++;
    return older(node);
  };
  slab.freeChain(long);
  slab.freeChain(short);
  assert.ok(looks < 200, `${looks} nodes`);
  assert.equal(slab.count, 300);
  const again = chain(20_005);
  assert.equal(slab.count, 20_305);
  assert.equal(slab.allocatedBytes, allocatedBytes);
  for (const [newest, length] of [
    [kept, 300],
    [again, 20_005],
  ] as const) {
    let main = length;
    for (let node = newest; node !== 0; node = older(node)) assert.equal(slab.main(node), main--);
    assert.equal(main, 0);
  }
});
