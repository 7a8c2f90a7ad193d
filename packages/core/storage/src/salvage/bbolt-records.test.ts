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

function read(
  revisions: readonly number[],
  damage: (pages: Buffer[]) => unknown,
  valueBytes = 300,
) {
  const content = Buffer.alloc(40 * PAGE);
  const encoder = new BboltEncoder((offset, pages) => content.set(pages, offset), PAGE);
  encoder.beginBucket(Buffer.from("key"));
  for (const main of revisions) {
    const pair = { key: Buffer.from("k"), modRevision: main, value: Buffer.alloc(valueBytes, 1) };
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
  assert.deepEqual([result.found, result.gaps], [REVISIONS, [[101, null]]]);
});

test("a missing revision is corruption even if every page is valid", () => {
  assert.equal(read(REVISIONS, () => {}).corruption, undefined);
  const { gaps, corruption } = read(REVISIONS.toSpliced(10, 1), () => {});
  assert.deepEqual(gaps, [[11, 13]]);
  assert.match(corruption!, /revision 12 is missing/);
});

test("a leaf that does not start with its parent's key is stale", () => {
  const { corruption } = read(REVISIONS, (pages) => {
    const leaf = pages[3]!;
    // The first element becomes a copy of the second one.
    leaf.copy(leaf, 16, 32, 48);
    leaf.writeUInt32LE(leaf.readUInt32LE(20) + 16, 20);
    leaf.writeUInt16LE(1, 10);
  });
  assert.match(corruption!, /not the page that its parent lists/);
});

test("a stale overflow page is revealed by a header, or by bytes after the last value", () => {
  const stale = (change: (page: Buffer) => unknown) =>
    read([2, 3, 4, 5], (pages) => change(pages[2 + pages[2]!.readUInt32LE(12)]!), 5000).corruption;
  assert.equal(
    stale(() => {}),
    undefined,
  );
  assert.match(stale((page) => page.fill(7, PAGE - 4))!, /stale overflow page/);
  const withHeader = read(
    [2, 3, 4, 5],
    (pages) => pages[3]!.fill(0, 0, 16).fill(3, 0, 1).fill(PageFlag.leaf, 8, 9),
    9000,
  );
  assert.match(withHeader.corruption!, /stale overflow page/);
});
