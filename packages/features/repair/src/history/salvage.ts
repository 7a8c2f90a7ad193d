/** Completes the readable records of a corrupt store from the log, and determines what stays lost. */

import { assert } from "@kvorum/base";
import type { Write } from "@kvorum/offline";
import { certaintyOf, fillGaps } from "./fill-gaps.ts";
import { GuardGuesser } from "./guard-guesser.ts";
import { withRevisions } from "./key-survey.ts";
import { MemoryReplay } from "./memory-replay.ts";
import type { Position } from "./positions.ts";
import { type Certainty, isCertain, type Reproduction } from "./reproduction.ts";
import { mainOf, type RevisionGap, type StoredRecord } from "./revisions.ts";
import { uncertainKeysOf } from "./uncertain-keys.ts";
import { readWindow, type SalvageTask, type Window } from "./window.ts";

export interface Salvage {
  readonly added: readonly StoredRecord[];
  /** If set, they replace the stored leases. */
  readonly leases: readonly StoredRecord[] | null;
  readonly gaps: readonly RevisionGap[];
  /** The entries after `index` and up to `lastIndex` are applied, except for those in `skipped`. */
  readonly index: number;
  readonly lastIndex: number;
  readonly skipped: ReadonlySet<number>;
  /** The comparisons that are assumed to hold, as their positions in each entry's transaction. */
  readonly assumed: ReadonlyMap<number, readonly number[]>;
  /** The number of writes whose results are guesses. */
  readonly guessedCount: number;
  /** The end of the history that is proved complete. Its index is null if it is unknown. */
  readonly proved: { readonly index: number | null; readonly revision: number };
  /** The keys that entries whose result is unknown could have changed. */
  readonly uncertainKeys: readonly string[];
  /** Whether changes to users, roles, alarms or v2 keys can be missing or applied twice. */
  readonly mayRepeat: boolean;
  /** Whether a larger heap would allow the use of earlier entries. */
  readonly isShortened: boolean;
}

export function* salvage(task: SalvageTask): Generator<number, Salvage> {
  const { applied, isAppliedExact, keys } = task;
  const window = yield* readWindow(task);
  const { positions, reproductions, gaps } = yield* fillGaps(task, window);
  const guesses =
    task.mayGuess && gaps.length > 0 ? yield* guessGaps(task, window, { reproductions, gaps }) : [];
  const replays = [...reproductions, ...guesses];
  const added = replays.flatMap((replay) => replay.added);
  const { end, leases = null } = replays.toSorted((a, b) => a.end.index - b.end.index).at(-1) ?? {};

  // Without an exact applied index, only a guess can show where the log continues the store.
  const isPlaced =
    end !== undefined && end.revision >= keys.lastRevision && end.index >= applied.index;
  const index = isAppliedExact ? applied.index : Math.max(applied.index, window.first - 1);
  const stored = isAppliedExact ? index : Math.max(index, end?.index ?? 0);
  const isContinued = isAppliedExact || isPlaced;
  const lastIndex = isContinued ? Math.max(stored, window.last) : stored;
  assert(index <= stored && stored <= lastIndex, "the tail starts before the store's index");
  const certainty = certaintyOf(task, gaps, Infinity, added);
  const tail = yield* planTail(task, window, { added, stored, lastIndex, certainty, gaps });

  const isReproduced = (at: number) =>
    reproductions.some((done) => at > done.start.index && at <= done.end.index);
  const bounds = gaps.map(({ after, before }) => ({
    from: positions.findLast(({ revision }) => revision < after)?.index ?? 0,
    to: positions.find(({ revision }) => revision >= before)?.index ?? stored,
  }));
  const isLost = (at: number) =>
    !isReproduced(at) && bounds.some(({ from, to }) => at > from && at <= to);
  const guessed = guesses.flatMap((guess) => guess.added);
  const uncertainKeys = yield* uncertainKeysOf({
    records: withRevisions(
      task.records,
      reproductions.flatMap((done) => done.added),
    ),
    guessed,
    writes: window.writes,
    stored,
    lostUpTo: certainty.lostUpTo,
    isUncertain: (at) => at > lastIndex || tail.uncertain.has(at) || isLost(at),
  });
  const revision = Math.min(keys.lastRevision, Math.max(0, (gaps[0]?.after ?? Infinity) - 1));
  const known = positions.findLast((at) => at.revision <= revision && at.index <= lastIndex);
  const isLater = (at: number) => !isAppliedExact && at > applied.index && at <= lastIndex;
  const included = [...window.writes.keys()].filter((at) => at <= stored);
  return {
    added,
    leases: isAppliedExact ? null : leases,
    gaps,
    index,
    lastIndex,
    isShortened: window.isShortened,
    skipped: new Set([...included, ...tail.skipped]),
    assumed: tail.assumed,
    guessedCount: new Set(guessed.map(mainOf)).size + tail.uncertain.size - tail.skipped.size,
    proved: gaps.length === 0 ? tail.proved : (known ?? { index: null, revision }),
    uncertainKeys,
    mayRepeat:
      index > applied.index ||
      [...window.effects].some(([at, effect]) => isLater(at) && typeof effect === "string"),
  };
}

/** Replays the stored entries again, and guesses the positions and results that are not certain. */
function* guessGaps(
  task: SalvageTask,
  window: Window,
  { reproductions, gaps }: { reproductions: readonly Reproduction[]; gaps: readonly RevisionGap[] },
): Generator<number, readonly Reproduction[]> {
  const added = reproductions.flatMap((done) => done.added);
  const lastRevision = Math.max(task.keys.lastRevision, reproductions.at(-1)?.end.revision ?? 0);
  const loss = { ...task.keys.loss, lostCount: null };
  const keys = { loss, gaps, lastRevision };
  const rest = { ...task, records: withRevisions(task.records, added), keys };
  return (yield* fillGaps(rest, window, gaps)).reproductions;
}

/**
 * Decides how the entries after `stored` are applied. From the first one that is not certain, revisions
 * can differ from the original ones, so every later comparison is uncertain too. Such entries are
 * guessed or skipped. A write that may have been denied is always skipped.
 */
function* planTail(
  { records, log, mayGuess }: SalvageTask,
  window: Window,
  tail: {
    readonly added: readonly StoredRecord[];
    readonly stored: number;
    readonly lastIndex: number;
    readonly certainty: Certainty;
    readonly gaps: readonly RevisionGap[];
  },
) {
  const { added, stored, lastIndex, certainty } = tail;
  const writes = [...window.writes].flatMap(([index, write]) => (index > stored ? write : []));
  const start = { revision: Infinity, dropsValues: true };
  const replay = yield* MemoryReplay.load(withRevisions(records, added), writes, start);
  const guesser = new GuardGuesser(replay, tail.gaps);
  const [uncertain, skipped] = [new Set<number>(), new Set<number>()];
  const assumed = new Map<number, readonly number[]>();
  let proved: Position = { index: stored, revision: replay.revision };
  let isExact = true;
  for (const entry of log.entries(stored + 1, lastIndex)) {
    yield (entry.Index - stored) / (lastIndex - stored);
    const write = window.writes.get(entry.Index);
    isExact &&= write === undefined || isCertain(write, certainty, replay.loaded);
    const isSure = isExact || write === undefined || !dependsOnLoss(write, certainty);
    if (!isSure) uncertain.add(entry.Index);
    // The replay needs consecutive entries, so without guesses it stops at the first uncertain one.
    if (isExact || (mayGuess && certainty.isAccessKnown)) {
      const { comparisons } = guesser.apply(entry, isExact || write === undefined);
      assert(!isExact || comparisons.length === 0, "a certain entry was guessed");
      if (comparisons.length > 0) assumed.set(entry.Index, comparisons);
    } else if (!isSure) skipped.add(entry.Index);
    if (isExact) proved = { index: entry.Index, revision: replay.revision };
  }
  return { uncertain, skipped, assumed, proved };
}

function dependsOnLoss(write: Write, { areLeasesKnown, isAccessKnown }: Certainty): boolean {
  const usesLease = write.needsLease || write.revoked !== null;
  return !isAccessKnown || write.read.length > 0 || (usesLease && !areLeasesKnown);
}
