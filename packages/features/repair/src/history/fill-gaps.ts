/** Chooses the positions from which the log is replayed, and determines the revisions that stay lost. */

import { assert } from "@kvorum/base";
import { loadBucket, type StoreRecords } from "@kvorum/offline";
import type { BucketName } from "@kvorum/storage";
import { type KeySurvey, withRevisions } from "./key-survey.ts";
import { findPositions, type Position } from "./positions.ts";
import { type Certainty, type Reproduction, reproduce } from "./reproduction.ts";
import {
  type Change,
  changeOf,
  mainOf,
  type RevisionGap,
  type StoredRecord,
  withoutRevisions,
} from "./revisions.ts";
import type { SalvageTask, Window } from "./window.ts";

/** Each replay reads the whole store. */
const MAX_REPLAYS = 8;

export interface Filled {
  readonly positions: readonly Position[];
  /** In ascending order, and without overlaps. */
  readonly reproductions: readonly Reproduction[];
  /** The gaps that the reproductions have not closed. */
  readonly gaps: readonly RevisionGap[];
}

/** @param guessedGaps - the gaps that remain after a run without guesses. If set, this run guesses. */
export function* fillGaps(
  task: SalvageTask,
  window: Window,
  guessedGaps?: readonly RevisionGap[],
): Generator<number, Filled> {
  const { keys, log, applied, isAppliedExact } = task;
  const { first, lastStored: last } = window;
  const writes = new Map([...window.writes].filter(([index]) => index <= last));
  const { compacted, lastAccess } = barriersOf(task, window);
  const reachesStore = last >= applied.index;
  // Each write creates at most one revision.
  const lowest = reachesStore ? keys.lastRevision - 1 - writes.size : 0;
  const changes = yield* readChanges(task.records, lowest);
  const isGuarded = task.isAuthEnabled || loadBucket(task.records, "alarm").records.length > 0;
  const mayBeRejected = (index: number) => isGuarded || index <= lastAccess;
  const maxRevision = isAppliedExact && reachesStore ? maxRevisionOf(keys) : Infinity;
  const isEndKnown =
    maxRevision === keys.lastRevision && (!isEndLost(keys) || isCountReliable(task));
  const end = isEndKnown ? maxRevision : undefined;
  // If the store ends at revision 9 and three of the writes cannot fail, the window has created at
  // least revisions 7 to 9, so the floor is 6.
  const certainWrites = [...writes].filter(
    ([at, write]) => write.alwaysWrites && !mayBeRejected(at),
  );
  const floor = guessedGaps ? 0 : maxRevision - certainWrites.length;
  const positions = findPositions({ first, last, writes, changes, end, floor, mayBeRejected });
  const usable = positions.filter((at) => at.revision >= compacted && at.index >= lastAccess);

  // Earlier leases and permissions are known only if the window reaches the store's applied index.
  const isInStep = first <= applied.index + 1 && reachesStore;
  const reproductions: Reproduction[] = [];
  const isWhole = isAppliedExact && keys.loss.lostCount === 0 && keys.gaps.length === 0;
  let start = isWhole ? undefined : nextStart(keys, usable, usable[0]?.revision ?? 0);
  while (start !== undefined) {
    const added = reproductions.flatMap((done) => done.added);
    const gaps = guessedGaps ?? remainingGaps(task, window, reproductions);
    const known = certaintyOf(task, gaps, start.revision, guessedGaps ? [] : added);
    const certainty = {
      ...known,
      areLeasesKnown: known.areLeasesKnown && isInStep,
      isAccessKnown: known.isAccessKnown && (isInStep || !isGuarded) && lastAccess <= applied.index,
    };
    const records = withRevisions(task.records, added);
    const stored = { records, log, last, storedIndex: applied.index, writes, changes };
    const done: Reproduction = yield* reproduce({ ...stored, start, certainty, guessedGaps });
    assert(start.index > (reproductions.at(-1)?.end.index ?? -1), "two reproductions overlap");
    reproductions.push(done);
    const later = usable.filter(({ index }) => index > done.end.index);
    // The last replay starts at the last position, because a power cut loses the newest records.
    const isLast = reproductions.length >= MAX_REPLAYS - 1;
    start = isLast ? later.at(-1) : nextStart(keys, later, done.end.revision + 1);
  }
  return { positions, reproductions, gaps: remainingGaps(task, window, reproductions) };
}

/** A stale page from before a compaction can have surplus records, which are counted in place of lost ones. */
const isCountReliable = ({ compacted }: SalvageTask): boolean => compacted === 0;

const isEndLost = ({ gaps }: KeySurvey): boolean => gaps.some(({ before }) => before === Infinity);

/** Returns an upper bound on the store's revision. Each lost record is at most one more revision. */
function maxRevisionOf(keys: KeySurvey): number {
  return keys.lastRevision + (isEndLost(keys) ? (keys.loss.lostCount ?? Infinity) : 0);
}

/**
 * Returns the last compacted revision, and the index of the last change to permissions or alarms. A
 * replay cannot start before either, because the earlier state is no longer stored.
 */
function barriersOf(
  { compacted, isAppliedExact, keys }: SalvageTask,
  { effects, lastStored }: Window,
) {
  const barriers = { compacted, lastAccess: 0 };
  for (const [index, effect] of effects) {
    if (index <= lastStored && effect === "access") barriers.lastAccess = index;
    // Without its applied index, the store may also lack the record of its last compaction.
    const revision =
      typeof effect === "object" && effect && "compacted" in effect ? effect.compacted : 0;
    if (!isAppliedExact && revision <= keys.lastRevision)
      barriers.compacted = Math.max(barriers.compacted, revision);
  }
  return barriers;
}

/**
 * Returns the start of the next replay: the last position before the next gap after `revision`. If
 * no position precedes that gap, it returns the first position.
 */
function nextStart(keys: KeySurvey, positions: readonly Position[], revision: number) {
  const limit = keys.gaps.find(({ before }) => before > revision)?.after ?? keys.lastRevision;
  return positions.findLast((position) => position.revision < limit) ?? positions[0];
}

function remainingGaps(
  task: SalvageTask,
  { lastStored }: Window,
  reproductions: readonly Reproduction[],
): readonly RevisionGap[] {
  const { keys, applied, isAppliedExact } = task;
  const { lastRevision, loss } = keys;
  const addedCount = reproductions.reduce((sum, { added }) => sum + added.length, 0);
  const missingCount =
    isAppliedExact && loss.lostCount !== null
      ? loss.lostCount - loss.foundCount - addedCount
      : null;
  // A record found outside the tree may be a compacted one, so it does not make up for a lost one.
  const isCountComplete = missingCount === 0 && loss.foundCount === 0;
  if (isCountComplete && isCountReliable(task)) return [];
  let { gaps } = keys;
  let to = 0;
  for (const { start, end } of reproductions) {
    const isLast =
      end.index === lastStored && end.index >= applied.index && end.revision >= lastRevision;
    to = isLast ? Infinity : end.revision;
    gaps = withoutRevisions(gaps, start.revision, to);
  }
  if (isCountComplete) return gaps;
  // Unless a replay has reached the store's last entry, the newest records may be missing too.
  const isEndUnproved = to < Infinity && (loss.lostCount !== 0 || !isAppliedExact);
  if (isEndUnproved && gaps.at(-1)?.before !== Infinity)
    return [...gaps, { after: Math.max(to, lastRevision), before: Infinity }];
  // If every gap is closed but records are still missing or surplus, they can be anywhere.
  const isMiscounted = missingCount !== null && (missingCount > 0 || loss.foundCount === 0);
  return gaps.length === 0 && isMiscounted ? [{ after: 0, before: Infinity }] : gaps;
}

function* readChanges(records: StoreRecords, fromRevision: number) {
  const changes = new Map<number, Change[]>();
  for (const record of records.read("key")) {
    yield 0;
    const main = mainOf(record);
    if (main < fromRevision) continue;
    if (!changes.has(main)) changes.set(main, []);
    changes.get(main)!.push(changeOf(record));
  }
  return changes;
}

/**
 * Returns what is known about the store's state at `revision`.
 * @param revision - later gaps are ignored.
 * @param added - reproduced records. After a gap, their versions and create revisions can be wrong.
 */
export function certaintyOf(
  task: SalvageTask,
  gaps: readonly RevisionGap[],
  revision: number,
  added: readonly StoredRecord[],
): Certainty {
  const isWhole = (bucket: BucketName) => loadBucket(task.records, bucket).gaps.length === 0;
  const ends = gaps.filter(({ after }) => after <= revision).map(({ before }) => before);
  const lastAdded = added.reduce((last, record) => Math.max(last, mainOf(record)), 0);
  return {
    lostUpTo: ends.length === 0 ? 0 : Math.max(lastAdded, ...ends) + 1,
    areLeasesKnown: isWhole("lease"),
    isAccessKnown:
      !task.isAuthEnabled || (["auth", "authUsers", "authRoles"] as const).every(isWhole),
  };
}
