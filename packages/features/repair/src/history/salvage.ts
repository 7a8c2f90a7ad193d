/** Completes the readable records of a corrupt store from the log, and determines what stays lost. */

import { certaintyOf, fillGaps } from "./fill-gaps.ts";
import { withRevisions } from "./key-survey.ts";
import { describeKeys, type Write } from "./log-writes.ts";
import { MemoryReplay } from "./memory-replay.ts";
import type { Position } from "./positions.ts";
import { type Certainty, isCertain } from "./reproduction.ts";
import type { RevisionGap, StoredRecord } from "./revisions.ts";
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
  /** The index is null if the log does not show it. */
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
  const { end, leases = null } = reproductions.at(-1) ?? {};
  const added = reproductions.flatMap((reproduction) => reproduction.added);

  // The log continues from the store only if the store's position in it is known.
  const isPlaced =
    end !== undefined && end.revision >= keys.lastRevision && end.index >= applied.index;
  const index = isAppliedExact ? applied.index : Math.max(applied.index, window.first - 1);
  const stored = isAppliedExact ? index : Math.max(index, end?.index ?? 0);
  const isContinued = isAppliedExact || isPlaced;
  const lastIndex = isContinued ? Math.max(stored, window.last) : stored;
  const certainty = certaintyOf(task, gaps, Infinity);
  const tail = yield* planTail(task, window, { added, stored, lastIndex, certainty });

  const isReproduced = (at: number) =>
    reproductions.some((done) => at > done.start.index && at <= done.end.index);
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
    proved: gaps.length === 0 && isContinued ? tail.proved : (known ?? { index: null, revision }),
    uncertainKeys: [...new Set(uncertain.flatMap(([, write]) => describeKeys(write)))],
    mayRepeat:
      index > applied.index ||
      [...window.effects].some(([at, effect]) => isLater(at) && typeof effect === "string"),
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
  const start = { revision: Infinity, dropsValues: true };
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
