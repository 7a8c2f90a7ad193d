/** Verifies a bbolt file: a Go member's `db`, a database from its leader, or a snapshot file. */

import { CorruptionError } from "@kvorum/base";
import {
  BboltReader,
  BboltRecords,
  corruptionOf,
  exportedBuckets,
  type ReadableFile,
  readBboltCommits,
  readUint64,
  searchBboltRoot,
  TOMBSTONE_KEY_BYTES,
  validateBbolt,
} from "@kvorum/storage";
import type { ExaminedStore } from "./examined-store.ts";
import { loadBucket, readStoreFacts } from "./store-facts.ts";

export interface GoDatabase extends ExaminedStore {
  /** The kind of `corruption`. The records are intact unless it is `pages`. */
  readonly fault: "meta page" | "meta pages" | "freelist" | "pages" | null;
  /** The newest revision record that is not a deletion. */
  readonly lastPut: { readonly key: Uint8Array; readonly value: Uint8Array } | null;
  readonly unknownBuckets: readonly string[];
}

type Commit = ReturnType<typeof readBboltCommits>[number];

/** Returns the corruption if no part of the file is readable. Yields the completed fraction. */
export function* verifyGoDatabase(
  file: ReadableFile,
): Generator<number, GoDatabase | CorruptionError> {
  const sizeBytes = file.sizeBytes();
  const problem = (what: string) => new CorruptionError(what, { file: file.path, offset: 0 });
  if (sizeBytes === 0) return problem("the database is empty");
  const commits = readBboltCommits(file);
  const trees = commits.map((commit) => new BboltRecords(file, commit));
  const first = trees[0]?.corruption ?? null;
  const lostMeta = commits.length === 0 ? problem("bbolt: no valid meta page") : null;
  const usable = trees.filter((tree) => tree.hasBuckets || tree.corruption === null);
  // The older commit of a new file has no buckets, and is no substitute for the newer one.
  if (usable.length === 0 || (first !== null && !usable.some((tree) => tree.hasBuckets))) {
    const root = yield* searchBboltRoot(file);
    // Without a directory of buckets, a search can still find revisions.
    const rest = root === null ? trees[0] : new BboltRecords(file, root, false);
    if (rest === undefined) return lostMeta!;
    usable.splice(0, usable.length, rest);
  }

  const newest = yield* verifyTree(usable[0]!, sizeBytes);
  const previous =
    newest.records.corruption !== null && usable[1]?.hasBuckets
      ? yield* verifyTree(usable[1], sizeBytes)
      : null;
  const best = previous?.records.corruption === null ? previous : newest;
  const found = { ...best, newest, sizeBytes, unknownBuckets: best.records.unknownBuckets };
  const intact = best.records.corruption === null ? file : null;
  const result = (fault: GoDatabase["fault"], corruption: CorruptionError | null): GoDatabase => ({
    ...found,
    intact,
    fault,
    corruption,
  });
  if (lostMeta !== null) return result("meta pages", lostMeta);
  const inTree = first ?? newest.records.corruption;
  if (inTree !== null) return result("pages", inTree);
  if (commits.length === 1)
    return result("meta page", problem("bbolt: one of the two meta pages is invalid"));
  const inFreelist = yield* freelistCorruption(file, commits[0]!);
  return result(inFreelist && "freelist", inFreelist);
}

function* verifyTree(records: BboltRecords, sizeBytes: number) {
  let lastPut: GoDatabase["lastPut"] = null;
  let doneBytes = 0;
  for (const record of records.read("key")) {
    const isPut = record.key.length !== TOMBSTONE_KEY_BYTES && record.value.length > 0;
    if (isPut && (lastPut === null || readUint64(record.key, 0) >= readUint64(lastPut.key, 0)))
      lastPut = record;
    doneBytes += record.key.length + record.value.length;
    yield doneBytes / sizeBytes;
  }
  for (const bucket of exportedBuckets) if (bucket !== "key") loadBucket(records, bucket);
  const facts = readStoreFacts(records);
  // Go etcd 3.4 leaves the term of a later release in place.
  const hasTerm = !/^3\.[0-4]\./.test(facts.membership.clusterVersion ?? "3.0.");
  const applied = hasTerm ? facts.applied : { ...facts.applied, term: 0 };
  return { ...facts, applied, records, lastPut };
}

/** Also reports a file that has lost only free pages at its end. */
function* freelistCorruption(file: ReadableFile, commit: Commit) {
  try {
    const reader = new BboltReader(file, commit);
    if (commit.freelistId !== null) for (const _ of validateBbolt(reader)) yield 1;
    return null;
  } catch (error) {
    const corruption = corruptionOf(error);
    if (corruption === null) throw error;
    return corruption;
  }
}
