/** Verifies a bbolt file: a Go member's `db`, a database from its leader, or a snapshot file. */

import { CorruptionError, compareBytes } from "@kvorum/base";
import {
  BboltReader,
  BboltRecords,
  corruptionOf,
  type Doubts,
  exportedBuckets,
  type LogSurvey,
  type ReadableFile,
  readBboltCommits,
  revisionKey,
  searchBboltRoots,
  validateBbolt,
} from "@kvorum/storage";
import type { ExaminedStore } from "./examined-store.ts";
import { type Comparison, compareWithLog } from "./log-comparison.ts";
import { loadBucket, readStoreFacts, type StoreFacts, type StoreRecords } from "./store-facts.ts";
import { VersionCheck } from "./version-check.ts";

export interface GoDatabase extends ExaminedStore {
  /** The kind of `corruption`. With `meta page` and `freelist`, the newest tree is intact. */
  readonly fault: "meta page" | "meta pages" | "freelist" | "pages" | "stale" | "lost root" | null;
  /** Whether `records` is another commit than the one that bbolt would open. */
  readonly isFallback: boolean;
  /** Whether the log has the applied index, so that the last writes of `records` could be checked. */
  readonly isCovered: boolean;
  readonly newest: ExaminedStore["newest"] &
    Pick<GoDatabase, "isFallback"> & {
      readonly lastRevision: number;
      /** Neither the tree nor the log confirms the records after this revision. */
      readonly unverifiedAfter?: number;
    };
  readonly unknownBuckets: readonly string[];
  /** Compares the tree of `records` with a log. */
  compare(log: LogSurvey): Generator<number, Comparison>;
}

type Commit = ReturnType<typeof readBboltCommits>[number];

/** A commit's tree, and what it is known to lack. */
interface Tree extends StoreFacts {
  readonly commit: Commit;
  readonly doubts: Doubts;
  readonly records: BboltRecords;
  readonly comparison: Comparison;
  /** Whether it has an update of a key, but not the version before it. */
  readonly hasOrphan: boolean;
  /** The corruption in its pages, or else its contradiction of the log. */
  readonly corruption: CorruptionError | null;
}

/** Each one is read completely. The pages of older ones have usually been reused. */
const MAX_SEARCHED_ROOTS = 3;

const problem = (file: ReadableFile, what: string) =>
  new CorruptionError(what, { file: file.path, offset: 0 });

/**
 * A power cut that tears the WAL can also lose the meta page of a later commit. After a restore,
 * later revisions in free pages are no evidence: a snapshot that is saved during writes has them.
 */
const mayHaveLostCommit = (log: LogSurvey) => log.isTorn && log.startsEmpty;

/**
 * Returns the corruption if no part of the file is readable. Yields the completed fraction.
 * @param log - the member's log, if the file is its `db`.
 */
export function* verifyGoDatabase(
  file: ReadableFile,
  log: LogSurvey | null = null,
): Generator<number, GoDatabase | CorruptionError> {
  const sizeBytes = file.sizeBytes();
  if (sizeBytes === 0) return problem(file, "the database is empty");
  const commits = readBboltCommits(file);
  const opened = commits[0] && (yield* readTree(file, commits[0], {}, log));
  // If etcd finds no buckets at startup, it commits empty ones, and so overwrites both meta pages.
  const mayBeEmptied = opened?.applied.index === 0 && log !== null && log.start?.index !== 0;
  const isOpenable = opened?.corruption === null && !mayBeEmptied;
  const others = isOpenable ? [] : yield* readOtherTrees(file, commits, log);
  const placed = [...(opened ? [opened] : []), ...others].filter(
    ({ applied }) => applied.index > 0,
  );
  if (opened === undefined && placed.length === 0)
    return problem(file, "bbolt: no valid meta page");

  const base = placed[0] ?? opened!;
  const isRootLost = !isOpenable && (mayBeEmptied || !base.isAppliedExact) && placed.length === 0;
  const newest =
    isOpenable &&
    (log === null || (log.highest.index >= base.applied.index && !mayHaveLostCommit(log)))
      ? { ...base, isFallback: false, lastRevision: base.comparison.lastRevision }
      : yield* readEverything(file, base, { isRootLost, isOpened: base === opened }, log);
  const isEmptied = mayBeEmptied && newest.lastRevision > opened.comparison.lastRevision;
  const isSound = opened?.corruption === null && !isEmptied;
  const intact = isSound ? opened : placed.find(({ corruption }) => corruption === null);
  const tree = intact ?? base;
  const result = (fault: GoDatabase["fault"], corruption: CorruptionError | null): GoDatabase => {
    const { applied, isAppliedExact, membership, isMembershipComplete, records } = intact ?? newest;
    return {
      applied,
      isAppliedExact,
      membership,
      isMembershipComplete,
      records,
      newest,
      sizeBytes,
      fault,
      corruption,
      intact: intact === undefined ? null : file,
      isFallback: intact !== undefined && intact !== opened,
      isCovered: tree.comparison.isCovered,
      compare: (other) =>
        compareWithLog({
          database: tree.records,
          records: tree.records.readTree("key"),
          applied: applied.index,
          log: other,
          sizeBytes,
        }),
      unknownBuckets: tree.records.unknownBuckets,
    };
  };
  if (opened === undefined) return result("meta pages", problem(file, "bbolt: no valid meta page"));
  if (isEmptied && opened.records.hasBuckets) {
    const what = `bbolt: the list of buckets was lost, but the file holds revisions up to ${newest.lastRevision}`;
    return result("lost root", problem(file, what));
  }
  if (!isSound) {
    const corruption = opened.corruption ?? problem(file, "bbolt: the list of buckets is empty");
    return result(corruption === opened.records.corruption ? "pages" : "stale", corruption);
  }
  if (commits.length === 1)
    return result("meta page", problem(file, "bbolt: one of the two meta pages is invalid"));
  const inAllocation = yield* allocationCorruption(file, opened.commit);
  return result(inAllocation && "freelist", inAllocation);
}

function* readTree(
  file: ReadableFile,
  commit: Commit,
  doubts: Doubts,
  log: LogSurvey | null,
): Generator<number, Tree> {
  const records = new BboltRecords(file, commit, doubts);
  for (const bucket of exportedBuckets) if (bucket !== "key") loadBucket(records, bucket);
  const facts = factsOf(records);
  const { index } = facts.applied;
  const versions = new VersionCheck(records.compactedRevision());
  const comparison = yield* compareWithLog({
    database: records,
    applied: index,
    log,
    sizeBytes: file.sizeBytes(),
    records: versions.check(records.readTree("key")),
  });
  const { orphan } = versions;
  const contradiction =
    describeContradiction(index, comparison) ??
    (orphan === null
      ? null
      : `the database lacks the earlier version of the key in revision ${orphan}`);
  const corruption =
    records.corruption ??
    (contradiction === null
      ? null
      : new CorruptionError(contradiction, { file: file.path, offset: -1 }));
  return { ...facts, commit, doubts, records, comparison, corruption, hasOrphan: orphan !== null };
}

function describeContradiction(index: number, { lacking, isAhead, isAltered }: Comparison) {
  if (isAltered !== null) return "a value in the database differs from the one in the WAL";
  if (isAhead === "yes") return `the database has applied index ${index}, but holds later writes`;
  if (lacking.length === 0) return null;
  return `the database has applied index ${index}, but lacks the write of entry ${lacking[0]}`;
}

function factsOf(records: StoreRecords): StoreFacts {
  const facts = readStoreFacts(records);
  // Go etcd 3.4 leaves the term of a later release in place.
  const hasTerm = !/^3\.[0-4]\./.test(facts.membership.clusterVersion ?? "3.0.");
  return hasTerm ? facts : { ...facts, applied: { ...facts.applied, term: 0 } };
}

/** Reads the older meta page's tree, and then those that a search finds, until one is intact. */
function* readOtherTrees(file: ReadableFile, commits: readonly Commit[], log: LogSurvey | null) {
  const trees: Tree[] = [];
  function* add(commit: Commit, doubts: Doubts): Generator<number, boolean> {
    const tree = yield* readTree(file, commit, doubts, log);
    const { index, term } = tree.applied;
    if (index === 0 || (term > 0 && (log?.termAt(index) ?? term) !== term)) return false;
    trees.push(tree);
    return tree.corruption === null;
  }
  if (commits[1] !== undefined && (yield* add(commits[1], {}))) return trees;
  const roots = (yield* searchBboltRoots(file)).filter(({ commit }) =>
    commits.every(({ rootId }) => rootId !== commit.rootId),
  );
  // A directory from before a restore can have any index.
  const logged = roots.filter(({ index }) => index <= (log?.highest.index ?? 0));
  for (const { commit } of (logged.length > 0 ? logged : roots).slice(0, MAX_SEARCHED_ROOTS)) {
    if (yield* add(commit, { directory: "partial" })) break;
  }
  return trees;
}

/** Returns the records of `base`, with the revisions from all other pages that it may have lost. */
function* readEverything(
  file: ReadableFile,
  base: Tree,
  known: { isRootLost: boolean; isOpened: boolean },
  log: LogSurvey | null,
): Generator<number, GoDatabase["newest"]> {
  const { comparison: first, commit } = base;
  const isContradicted = base.corruption !== null && base.records.corruption === null;
  const compacted = base.records.compactedRevision();
  const lacksCompacted = isContradicted && base.hasOrphan;
  let doubts: Doubts = {
    ...base.doubts,
    ...(known.isRootLost ? { directory: "lost" } : {}),
    isStartLost:
      lacksCompacted || (base.corruption !== null && (yield* hasEarlierRevisions(base.records))),
    isEndLost:
      first.isEndLost ||
      first.isAhead !== "no" ||
      !first.isCovered ||
      !known.isOpened ||
      (base.corruption === null && log !== null && mayHaveLostCommit(log)),
  };
  function* compare() {
    const database = new BboltRecords(file, commit, doubts);
    const facts = factsOf(database);
    const applied = facts.isAppliedExact ? facts.applied.index : (log?.highest.index ?? 0);
    const task = { database, applied, log, sizeBytes: file.sizeBytes() };
    return {
      database,
      facts,
      ...(yield* compareWithLog({ ...task, records: database.read("key") })),
    };
  }
  let all = yield* compare();
  const isAltered = all.isAltered ?? first.isAltered;
  if (isAltered !== null) {
    doubts = { ...doubts, isAltered };
    all = yield* compare();
  }
  const { database, facts, lastRevision, isAhead } = all;
  const divergence = isContradicted && isAltered === null ? first.divergence : null;
  const unlocated = [
    ...(lacksCompacted
      ? [{ after: null, before: revisionKey({ main: compacted + 1, sub: 0, tombstone: false }) }]
      : []),
    // etcd has continued without a write, so its later revisions can differ from the original ones.
    ...(divergence === null ? [] : [{ ...divergence, before: null }]),
  ];
  const records: StoreRecords = {
    *read(bucket) {
      const loss = yield* database.read(bucket);
      if (bucket !== "key" || unlocated.length === 0) return loss;
      return { ...loss, gaps: [...loss.gaps, ...unlocated], lostCount: null };
    },
  };
  return {
    ...facts,
    isAppliedExact: facts.isAppliedExact && isAhead === "no",
    records,
    lastRevision,
    unverifiedAfter: first.isCovered ? Infinity : first.lastRevision || Infinity,
    isFallback: !known.isOpened || known.isRootLost,
  };
}

/** A stale top page can be any earlier leaf or branch, and so can start anywhere in the bucket. */
function* hasEarlierRevisions(records: BboltRecords): Generator<number, boolean> {
  const [first] = records.readTree("key");
  for (const { key } of records.readAllLeaves()) {
    if (first === undefined || compareBytes(key, first.key) < 0) return true;
    yield 1;
  }
  return false;
}

/** Finds a corrupt freelist, a page with several references, and a file that has lost only free pages. */
function* allocationCorruption(file: ReadableFile, commit: Commit) {
  try {
    for (const _ of validateBbolt(new BboltReader(file, commit))) yield 1;
    return null;
  } catch (error) {
    const corruption = corruptionOf(error);
    if (corruption === null) throw error;
    return corruption;
  }
}
