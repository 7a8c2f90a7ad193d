/** Chooses the positions from which the log is replayed, and determines the revisions that stay lost. */

import { assert } from "@kvorum/base";
import { loadBucket, type StoreRecords } from "@kvorum/offline";
import type { BucketName } from "@kvorum/storage";
import { type KeySurvey, unreadableGaps, withRevisions } from "./key-survey.ts";
import { findPositions, type Position } from "./positions.ts";
import { type Certainty, type Reproduction, reproduce } from "./reproduction.ts";
import { type Change, changeOf, mainOf, type RevisionGap, withoutRevisions } from "./revisions.ts";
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

/** @param guessedGaps - the gaps that a run without guesses has left. If set, the replays guess. */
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
  const hasEnd = isAppliedExact && reachesStore && keys.gaps.at(-1)?.before !== Infinity;
  const positions = findPositions({
    first,
    last,
    writes,
    changes,
    known: hasEnd ? [{ index: last, revision: keys.lastRevision }] : [],
    mayBeRejected: (index) => isGuarded || index <= lastAccess,
  });
  const usable = positions.filter((at) => at.revision >= compacted && at.index >= lastAccess);

  // The stored leases and permissions can be rewound only along a log that leads to the store.
  const isInStep = first <= applied.index + 1 && reachesStore;
  const reproductions: Reproduction[] = [];
  const attempt = (start: Position, gaps: readonly RevisionGap[]) => {
    const known = certaintyOf(task, gaps, start.revision);
    const certainty = {
      ...known,
      areLeasesKnown: known.areLeasesKnown && isInStep,
      isAccessKnown: known.isAccessKnown && (isInStep || !isGuarded) && lastAccess <= applied.index,
    };
    const records = withRevisions(
      task.records,
      reproductions.flatMap(({ added }) => added),
    );
    const storedIndex = applied.index;
    return reproduce({
      records,
      log,
      start,
      last,
      storedIndex,
      writes,
      changes,
      certainty,
      guessedGaps,
    });
  };
  const isWhole = isAppliedExact && keys.loss.lostCount === 0 && keys.gaps.length === 0;
  let start = isWhole ? undefined : firstStart(task, usable);
  while (start !== undefined) {
    // Assume that nothing before the start is lost. The number of records can prove that afterwards.
    const { revision } = start;
    let done: Reproduction = yield* attempt(start, guessedGaps ?? []);
    const left = remainingGaps(task, window, [...reproductions, done]);
    if (!guessedGaps && left.some(({ after }) => after <= revision))
      done = yield* attempt(start, left);
    assert(start.index > (reproductions.at(-1)?.end.index ?? -1), "two reproductions overlap");
    reproductions.push(done);
    const later = usable.filter(({ index }) => index > done.end.index);
    // The last replay starts at the last position, because a power cut loses the newest records.
    start =
      reproductions.length < MAX_REPLAYS - 1 ? nextStart(task, later, done.end) : later.at(-1);
  }
  return { positions, reproductions, gaps: remainingGaps(task, window, reproductions) };
}

/** The state before a compaction, or before a change of permissions or alarms, cannot be reconstructed. */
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

/** Returns the last position before the first gap that the log can fill. */
function firstStart({ keys }: SalvageTask, usable: readonly Position[]): Position | undefined {
  const [earliest] = usable;
  const gap = keys.gaps.find(({ before }) => before > (earliest?.revision ?? 0));
  return (
    usable.findLast(({ revision }) => revision < (gap?.after ?? keys.lastRevision)) ?? earliest
  );
}

/** Skips the positions before the last one that precedes the next gap. */
function nextStart({ keys }: SalvageTask, later: readonly Position[], end: Position) {
  const gap = keys.gaps.find(({ before }) => before > end.revision + 1);
  const limit = gap?.after ?? keys.lastRevision;
  // Without located gaps, only a replay of every entry finds the missing records.
  if (keys.loss.lostCount !== null) return later[0];
  return later.findLast(({ revision }) => revision < limit) ?? later[0];
}

function remainingGaps(
  { keys, applied, isAppliedExact }: SalvageTask,
  { lastStored }: Window,
  reproductions: readonly Reproduction[],
): readonly RevisionGap[] {
  const { lastRevision, loss } = keys;
  const addedCount = reproductions.reduce((sum, { added }) => sum + added.length, 0);
  const missingCount =
    isAppliedExact && loss.lostCount !== null
      ? loss.lostCount - loss.foundCount - addedCount
      : null;
  // A record that a search has found may be one that a compaction had deleted.
  if (missingCount === 0 && loss.foundCount === 0 && !mayHideLoss(keys, reproductions)) return [];
  let { gaps } = keys;
  let to = 0;
  for (const { start, end } of reproductions) {
    const isLast =
      end.index === lastStored && end.index >= applied.index && end.revision >= lastRevision;
    to = isLast ? Infinity : end.revision;
    gaps = withoutRevisions(gaps, start.revision, to);
  }
  // A stale last page lacks the newest records.
  if (to < Infinity && loss.lostCount !== 0 && gaps.at(-1)?.before !== Infinity)
    return [...gaps, { after: Math.max(to, lastRevision), before: Infinity }];
  // If the count shows further losses, they precede the first reproduction.
  if (gaps.length > 0 || missingCount === null || missingCount <= 0) return gaps;
  return [{ after: 0, before: (reproductions[0]?.start.revision ?? lastRevision) + 1 }];
}

/**
 * Whether a record after the last readable one may offset the loss in a gap that no replay has
 * reached. A replay creates such a record if a transaction had failed because of a lost key.
 */
function mayHideLoss(keys: KeySurvey, reproductions: readonly Reproduction[]) {
  const isReached = ({ after, before }: RevisionGap) =>
    reproductions.some(({ start, end }) => before > start.revision && after <= end.revision);
  return (
    reproductions.some(({ end }) => end.revision > keys.lastRevision) &&
    unreadableGaps(keys.loss).some((gap) => !isReached(gap))
  );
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

/** @param revision - later gaps are ignored. */
export function certaintyOf(
  task: SalvageTask,
  gaps: readonly RevisionGap[],
  revision: number,
): Certainty {
  const isWhole = (bucket: BucketName) => loadBucket(task.records, bucket).gaps.length === 0;
  const earlier = gaps.filter(({ after }) => after <= revision);
  return {
    lostUpTo: Math.max(0, ...earlier.map(({ before }) => before + 1)),
    areLeasesKnown: isWhole("lease"),
    isAccessKnown:
      !task.isAuthEnabled || (["auth", "authUsers", "authRoles"] as const).every(isWhole),
  };
}
