import assert from "node:assert/strict";
import { test } from "node:test";
import { mvccpb } from "@kvorum/proto";
import { readUint64, revisionKey } from "../backend/buckets.ts";
import { BboltEncoder } from "../bbolt/encoder.ts";
import { PageFlag } from "../bbolt/page.ts";
import { readBboltCommits } from "./bbolt-commits.ts";
import { BboltRecords } from "./bbolt-records.ts";

const PAGE = 4096;
const REVISIONS = Array.from({ length: 100 }, (_, i) => i + 2);

function read(revisions: readonly number[], damage: (pages: Buffer[]) => unknown) {
  const content = Buffer.alloc(40 * PAGE);
  const encoder = new BboltEncoder((offset, pages) => content.set(pages, offset), PAGE);
  encoder.beginBucket(Buffer.from("key"));
  for (const main of revisions) {
    const pair = { key: Buffer.from("k"), modRevision: main, value: Buffer.alloc(300, 1) };
    encoder.add(revisionKey({ main, sub: 0, tombstone: false }), mvccpb.encodeKeyValue(pair));
  }
  encoder.endBucket();
  content.set(encoder.end());
  damage(Array.from({ length: 40 }, (_, id) => content.subarray(id * PAGE, (id + 1) * PAGE)));
  const file = {
    path: "db",
    sizeBytes: () => content.length,
    read: (offset: number, length: number) => content.subarray(offset, offset + length),
  };
  const records = new BboltRecords(file, readBboltCommits(file)[0]!);
  const reader = records.read("key");
  const found: number[] = [];
  let step = reader.next();
  for (; step.done !== true; step = reader.next()) found.push(readUint64(step.value.key, 0));
  const gaps = step.value.gaps.map((gap) =>
    [gap.after, gap.before].map((key) => key && readUint64(key, 0)),
  );
  return { found, gaps, corruption: records.corruption?.message };
}

test("a lost leaf becomes a gap between its neighbors", () => {
  const { found, gaps } = read(REVISIONS, (pages) => pages[3]!.fill(0));
  const lost = REVISIONS.filter((main) => !found.includes(main));
  assert.deepEqual(gaps, [[lost[0]! - 1, lost.at(-1)! + 1]]);
});

test("a search finds the leaves below a lost branch", () => {
  const result = read(REVISIONS, (pages) =>
    pages.find((page) => page[8] === PageFlag.branch)!.fill(0),
  );
  assert.deepEqual([result.found, result.gaps], [REVISIONS, [[null, null]]]);
});

test("a missing revision is corruption even if every page is valid", () => {
  assert.equal(read(REVISIONS, () => {}).corruption, undefined);
  const { gaps, corruption } = read(REVISIONS.toSpliced(10, 1), () => {});
  assert.deepEqual(gaps, [[11, 13]]);
  assert.match(corruption!, /revision 12 is missing/);
});
