import assert from "node:assert/strict";
import { test } from "node:test";
import type { Change } from "../../api/types.ts";
import type { Query } from "../../text/bytes.ts";
import {
  commonPrefix,
  countFitting,
  filterRevisions,
  MAX_REVISION_CHANGES,
  readRevisions,
  toRevision,
  toRows,
} from "./revisions.ts";

const deletions = (revision: number, keys: readonly string[]): Change[] =>
  keys.map((key) => ({ type: "delete", key, revision }));
const revisionOf = (revision: number, ...keys: string[]) =>
  toRevision(deletions(revision, keys), null);

/** Serves a timeline whose revisions, newest first, have `sizes` changes. */
function timeline(sizes: readonly number[], maxPageChanges = Number.POSITIVE_INFINITY) {
  const all = sizes.flatMap((size, index) =>
    deletions(
      sizes.length - index,
      Array.from({ length: size }, (_, i) => `k${i}`),
    ),
  );
  const requests: Query[] = [];
  const readPage = async (query: Query) => {
    const revision = sizes.length + requests.length;
    requests.push(query);
    const { before = Number.POSITIVE_INFINITY, cursor, limit } = query;
    const newer = all.filter((change) => change.revision >= Number(before)).length;
    const start = cursor === undefined ? newer : Number(cursor);
    const end = start + Math.min(Number(limit), maxPageChanges);
    return { revision, changes: all.slice(start, end), cursor: end < all.length ? `${end}` : null };
  };
  return { readPage, requests };
}

const singles = (count: number) => Array<number>(count).fill(1);

test("readRevisions() returns every revision once and whole, wherever the pages end", async () => {
  const histories = [
    [],
    singles(1001),
    [...singles(499), 2, 1],
    [1, 100, 450, 1000, 1, 1001, 3],
    [1002, 1002, 5000, ...singles(600), 1503],
    [...singles(600), 1001],
  ];
  for (const sizes of histories) {
    for (const maxPageChanges of [7, 500, 501]) {
      const { readPage } = timeline(sizes, maxPageChanges);
      const found = [];
      for (let before: number | null | undefined; before !== null;) {
        const past = await readRevisions(readPage, before);
        found.push(...past.revisions);
        before = past.before;
      }
      assert.deepEqual(
        found.map(({ revision, changes, isPartial }) => [revision, changes.length, isPartial]),
        sizes.map((size, index) => [
          sizes.length - index,
          Math.min(size, MAX_REVISION_CHANGES),
          size > MAX_REVISION_CHANGES,
        ]),
      );
    }
  }
});

test("readRevisions() needs one request for single writes", async () => {
  const { readPage, requests } = timeline(singles(2000));
  const { revisions, before } = await readRevisions(readPage, undefined);
  assert.deepEqual([revisions.length, before, requests.length], [500, 1501, 1]);
});

test("readRevisions() skips the rest of a huge revision, and continues with older ones", async () => {
  const { readPage, requests } = timeline([1, 50_000, 1, 1]);
  const { current, revisions, before } = await readRevisions(readPage, undefined);
  assert.deepEqual([revisions.length, before, requests.length], [4, null, 3]);
  assert.equal(current, 4, "the watch must start after the revision of the first page");
});

test("toRows() groups a revision with several keys, and lists them in order if it is expanded", () => {
  const revisions = [revisionOf(9, "x"), revisionOf(8, "b", "a"), revisionOf(7, "c", "d")];
  const rows = toRows(revisions, new Set([8, 9]));
  assert.deepEqual(
    rows.map(({ id, isNested, position }) => [id, isNested, position]),
    [
      ["9 x", false, 1],
      ["8", false, 2],
      ["8 a", true, 1],
      ["8 b", true, 2],
      ["7", false, 3],
    ],
  );
});

test("a filter turns a group with one match into a plain row, unless the group is partial", () => {
  const revisions = [
    revisionOf(9, "a", "b"),
    revisionOf(8, "b", "c"),
    { ...revisionOf(7, "a", "b"), isPartial: true },
  ];
  const rows = toRows(
    filterRevisions(revisions, ({ key }) => key === "a"),
    new Set(),
  );
  assert.deepEqual(
    rows.map(({ id }) => id),
    ["9 a", "7"],
  );
});

test("commonPrefix() ends at a separator", () => {
  const prefixOf = (separator: string, ...keys: string[]) =>
    commonPrefix(revisionOf(1, ...keys), separator);
  assert.equal(prefixOf("/", "app/ab/1", "app/ac/1", "app/ab/2"), "app/");
  assert.equal(prefixOf("/", "/a/b/", "/a/b/c"), "/a/b/");
  assert.equal(prefixOf("/", "app", "app/a"), "");
  assert.equal(prefixOf("::", "a::b:1", "a::b:2"), "a::");
  assert.equal(prefixOf("", "app/a", "app/b"), "");
});

test("countFitting() counts whole revisions", () => {
  const revisions = [revisionOf(3, "a"), revisionOf(2, "a", "b"), revisionOf(1, "a")];
  assert.deepEqual(
    [2, 3, 4].map((max) => countFitting(revisions, max)),
    [1, 2, 3],
  );
});
