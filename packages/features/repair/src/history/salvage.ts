/** Completes the readable records of a corrupt store from the log, and determines what stays lost. */

import { loadBucket, type StoreFacts, type StoreRecords } from "@kvorum/offline";
import type { BucketName, LogSurvey } from "@kvorum/storage";
import { type KeySurvey, withRevisions } from "./key-survey.ts";
import { describeKeys, type Effect, effectOf, isWrite, type Write } from "./log-writes.ts";
import { MemoryReplay } from "./memory-replay.ts";
import { findPositions, type Position } from "./positions.ts";
import { type Certainty, isCertain, type Reproduction, reproduce } from "./reproduction.ts";
import {
  type Change,
  changeOf,
  mainOf,
  type RevisionGap,
  type StoredRecord,
  withoutRevisions,
} from "./revisions.ts";

export interface SalvageTask extends Pick<StoreFacts, "applied" | "isAppliedExact"> {
  readonly records: StoreRecords;
  readonly keys: KeySurvey;
  readonly compacted: number;
  readonly isAuthEnabled: boolean;
  readonly log: LogSurvey;
}

export interface Salvage {
  readonly added: readonly StoredRecord[];
  /** If set, they replace the stored leases. */
  readonly leases: readonly StoredRecord[] | null;
  readonly gaps: readonly RevisionGap[];
  /** The entries after `index` and up to `lastIndex` are applied, except for those in `skipped`. */
  readonly index: number;
  readonly lastIndex: number;
  readonly skipped: ReadonlySet<number>;
  /** The index is null if the revision precedes the readable log. */
  readonly proved: { readonly index: number | null; readonly revision: number };
  /** The keys that entries whose result is unknown could have changed. */
  readonly uncertainKeys: readonly string[];
  /** Whether changes to users, roles, alarms or v2 keys can be missing or applied twice. */
  readonly mayRepeat: boolean;
}

/** The consecutive entries around the applied index. */
interface Window {
  readonly first: number;
  readonly last: number;
  /** The last of them that the store can include. */
  readonly lastStored: number;
  readonly effects: ReadonlyMap<number, Effect>;
  readonly writes: ReadonlyMap<number, Write>;
}

export function* salvage(task: SalvageTask): Generator<number, Salvage> {
  const { applied, isAppliedExact, keys } = task;
  const window = yield* readWindow(task);
  const { positions, reproduction, gaps } = yield* fillGaps(task, window);
  const { start, end, added = [], leases = null } = reproduction ?? {};

  // The log continues from the store only if the store's position in it is known.
  const isPlaced =
    end !== undefined && end.revision >= keys.lastRevision && end.index >= applied.index;
  const index = isAppliedExact ? applied.index : Math.max(applied.index, window.first - 1);
  const stored = isAppliedExact ? index : Math.max(index, end?.index ?? 0);
  const lastIndex = isAppliedExact || isPlaced ? Math.max(stored, window.last) : stored;
  const certainty = certaintyOf(task, gaps, Infinity);
  const tail = yield* planTail(task, window, { added, stored, lastIndex, certainty });

  const isReproduced = (at: number) => start !== undefined && at > start.index && at <= end!.index;
  const bounds = gaps.map(({ after, before }) => ({
    from: positions.findLast(({ revision }) => revision < after)?.index ?? 0,
    to: positions.find(({ revision }) => revision >= before)?.index ?? stored,
  }));
  const uncertain = [...window.writes].filter(
    ([at]) =>
      at > lastIndex ||
      tail.skipped.has(at) ||
      (!isReproduced(at) && bounds.some(({ from, to }) => at > from && at <= to)),
  );
  const revision = Math.max(0, (gaps[0]?.after ?? Infinity) - 1);
  const known = positions.findLast((position) => position.revision <= revision);
  const isLater = (at: number) => !isAppliedExact && at > applied.index && at <= lastIndex;
  const included = [...window.writes.keys()].filter((at) => at <= stored);
  return {
    added,
    leases: isAppliedExact ? null : leases,
    gaps,
    index,
    lastIndex,
    skipped: new Set([...included, ...tail.skipped]),
    proved: gaps.length === 0 ? tail.proved : (known ?? { index: null, revision }),
    uncertainKeys: [...new Set(uncertain.flatMap(([, write]) => describeKeys(write)))],
    mayRepeat:
      index > applied.index ||
      [...window.effects].some(([at, effect]) => isLater(at) && typeof effect === "string"),
  };
}

function* readWindow({ log, applied, isAppliedExact }: SalvageTask): Generator<number, Window> {
  const { spans } = log;
  const around = spans.findLast(({ first }) => first <= applied.index + 1);
  const span = isAppliedExact ? around : (spans.find(({ last }) => last > applied.index) ?? around);
  const { first = 1, last: end = 0 } = span ?? {};
  // Entries that the store has passed may have been replaced, unless they were committed.
  const last =
    end < applied.index
      ? Math.min(end, log.committedIndex)
      : log.reach({ index: Math.max(applied.index, first - 1), term: applied.term }).index;
  const effects = new Map<number, Effect>();
  const writes = new Map<number, Write>();
  for (const entry of log.entries(first, last)) {
    const effect = effectOf(entry);
    if (isWrite(effect)) writes.set(entry.Index, effect);
    else if (effect !== null) effects.set(entry.Index, effect);
    yield (entry.Index - first) / (last - first + 1);
  }
  const lastStored = isAppliedExact ? Math.min(last, applied.index) : last;
  return { first, last, lastStored, effects, writes };
}

function* fillGaps(task: SalvageTask, window: Window) {
  const { records, keys, log, applied, isAppliedExact } = task;
  const { first, lastStored: last, effects } = window;
  const { lastRevision, loss } = keys;
  const writes = new Map([...window.writes].filter(([index]) => index <= last));
  let [compacted, lastAccess] = [task.compacted, 0];
  for (const [index, effect] of effects) {
    if (index <= last && effect === "access") lastAccess = index;
    // Without its applied index, the store may also lack its last compactions.
    if (isAppliedExact || typeof effect !== "object" || !(effect && "compacted" in effect))
      continue;
    if (effect.compacted <= lastRevision) compacted = Math.max(compacted, effect.compacted);
  }
  const changes = yield* readChanges(records, (positionOfLog(task, window) ?? 0) - writes.size);
  const isGuarded = task.isAuthEnabled || loadBucket(records, "alarm").records.length > 0;
  const hasEnd = isAppliedExact && last === applied.index && keys.gaps.at(-1)?.before !== Infinity;
  const positions = findPositions({
    first,
    last,
    writes,
    changes,
    known: hasEnd ? [{ index: last, revision: lastRevision }] : [],
    mayBeRejected: (index) => isGuarded || index <= lastAccess,
  });

  // Earlier states cannot be reconstructed. Later ones can be ahead of the stored leases.
  const usable = positions.filter((at) => at.revision >= compacted && at.index >= lastAccess);
  const placed = usable.filter(({ index }) => index <= applied.index);
  const wanted = [...keys.gaps.map(({ after }) => after), lastRevision];
  const before = wanted.flatMap((after) => placed.findLast((at) => at.revision < after) ?? []);
  const isEarliestNeeded = keys.gaps.some(
    (gap) => gap.after <= (usable[0]?.revision ?? 0) && gap.before > (usable[0]?.revision ?? 0),
  );
  const start = isEarliestNeeded ? usable[0] : (before[0] ?? usable[0]);

  const remaining = (done: Reproduction | null): readonly RevisionGap[] => {
    const missingCount = (loss.lostCount ?? Infinity) - loss.foundCount - (done?.added.length ?? 0);
    if (isAppliedExact && missingCount === 0 && loss.foundCount === 0) return [];
    const isWhole = done?.end.index === last && last >= applied.index;
    const to = isWhole && done.end.revision >= lastRevision ? Infinity : (done?.end.revision ?? 0);
    const gaps = withoutRevisions(keys.gaps, done?.start.revision ?? 0, to);
    // A stale last page lacks the newest records.
    const isEndOpen = to < Infinity && loss.lostCount !== 0 && gaps.at(-1)?.before !== Infinity;
    if (isEndOpen) return [...gaps, { after: Math.max(to, lastRevision), before: Infinity }];
    const isUnexplained = isAppliedExact && gaps.length === 0 && missingCount > 0;
    return isUnexplained && missingCount < Infinity
      ? [{ after: 0, before: (done?.start.revision ?? lastRevision) + 1 }]
      : gaps;
  };
  if (start === undefined || (isAppliedExact && loss.lostCount === 0 && keys.gaps.length === 0))
    return { positions, reproduction: null, gaps: remaining(null) };

  const isInStep = start.index <= applied.index && last >= applied.index;
  const attempt = (gaps: readonly RevisionGap[]) => {
    const known = certaintyOf(task, gaps, start.revision);
    const certainty = {
      ...known,
      areLeasesKnown: known.areLeasesKnown && isInStep,
      isAccessKnown:
        known.isAccessKnown && (isInStep || (!isGuarded && lastAccess <= applied.index)),
    };
    return reproduce({ records, log, start, last, writes, changes, certainty });
  };
  // Assume that nothing before the start is lost. The number of records can prove that afterwards.
  let reproduction = yield* attempt([]);
  const left = remaining(reproduction);
  if (left.some(({ after }) => after <= start.revision)) reproduction = yield* attempt(left);
  return { positions, reproduction, gaps: remaining(reproduction) };
}

/** A lower bound on the revision at the end of the window, or null if there is none. */
function positionOfLog({ keys, applied }: SalvageTask, { last }: Window): number | null {
  return last >= applied.index ? keys.lastRevision - 1 : null;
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

function certaintyOf(task: SalvageTask, gaps: readonly RevisionGap[], revision: number): Certainty {
  const isWhole = (bucket: BucketName) => loadBucket(task.records, bucket).gaps.length === 0;
  const earlier = gaps.filter(({ after }) => after <= revision);
  return {
    lostUpTo: Math.max(0, ...earlier.map(({ before }) => before + 1)),
    areLeasesKnown: isWhole("lease"),
    isAccessKnown:
      !task.isAuthEnabled || (["auth", "authUsers", "authRoles"] as const).every(isWhole),
  };
}

/**
 * Selects the entries after `stored` that must not be applied, because they compare keys or use leases
 * whose state is lost. After an uncertain entry, the revisions that later ones compare are uncertain too.
 */
function* planTail(
  { records, log }: SalvageTask,
  window: Window,
  tail: {
    readonly added: readonly StoredRecord[];
    readonly stored: number;
    readonly lastIndex: number;
    readonly certainty: Certainty;
  },
): Generator<number, { skipped: ReadonlySet<number>; proved: Position }> {
  const { added, stored, lastIndex, certainty } = tail;
  const writes = [...window.writes].flatMap(([index, write]) => (index > stored ? write : []));
  const start = { revision: Infinity, undone: [] };
  const replay = yield* MemoryReplay.load(withRevisions(records, added), writes, start);
  const skipped = new Set<number>();
  let proved = { index: stored, revision: replay.revision };
  let isExact = true;
  for (const entry of log.entries(stored + 1, lastIndex)) {
    yield (entry.Index - stored) / (lastIndex - stored);
    const write = window.writes.get(entry.Index);
    isExact &&= write === undefined || isCertain(write, certainty, replay.loaded);
    if (isExact) {
      replay.apply(entry);
      proved = { index: entry.Index, revision: replay.revision };
    } else if (write !== undefined && dependsOnLoss(write, certainty)) skipped.add(entry.Index);
  }
  return { skipped, proved };
}

function dependsOnLoss(write: Write, { areLeasesKnown, isAccessKnown }: Certainty): boolean {
  const usesLease = write.needsLease || write.revoked !== null;
  return !isAccessKnown || write.read.length > 0 || (usesLease && !areLeasesKnown);
}
