/** Reproduces the state at a restore point from a full snapshot and the segments after it. */

import type { Archive } from "../archive/archive.ts";
import { gapName, restorableRanges, type UsableChain, unreachable } from "../archive/chains.ts";
import type { RestorePoint } from "../archive/restore-point.ts";
import { BackupError, ObjectError, orObjectError } from "../errors.ts";
import type { Manifest } from "../format/metadata.ts";
import { entriesOf } from "../format/segment.ts";
import type { LoadState, ReplayState } from "./replay-state.ts";

export interface ReplayContext<State extends ReplayState = ReplayState> {
  readonly archive: Archive;
  readonly load: LoadState<State>;
  /** An existing directory for temporary files. */
  readonly workDirectory: string;
  readonly onProgress?: (action: string, done: number, total: number) => void;
  /** Reports a corrupt object that the replay could work around. */
  readonly onWarning?: (message: string) => void;
}

/** Returns the full snapshots from which the point may be reachable, best first. */
export function basesOf({ chain, stop }: RestorePoint): Manifest[] {
  if (stop.kind === "index")
    return chain.fulls.filter(({ index }) => index <= stop.value).reverse();
  const below = chain.fulls.filter(({ revision }) => revision < stop.value).reverse();
  // A snapshot at exactly this revision may include later changes to leases, users or v2 keys.
  const same = chain.fulls.filter(({ revision }) => revision === stop.value);
  const isCutOff = !restorableRanges(chain).some(
    ({ from, lastIndex }) => from.revision < stop.value && lastIndex >= (same[0]?.index ?? 0),
  );
  return isCutOff ? [...same, ...below] : [...below, ...same];
}

/**
 * Returns a store with the state at `point`. The caller must close the store.
 * @throws BackupError that names the unusable object and the last restorable point.
 */
export async function replayTo<State extends ReplayState>(
  context: ReplayContext<State>,
  point: RestorePoint,
): Promise<State> {
  const { chain, stop } = point;
  const problems: string[] = [];
  let reached: { index: number; revision: number } | null = null;
  for (const full of basesOf(point)) {
    // A replay from an earlier snapshot would stop at the same object.
    if (reached !== null && full.index <= reached.index) continue;
    const state = await orObjectError(loadFull(context, chain, full));
    if (state instanceof ObjectError) {
      problems.push(state.message);
      continue;
    }
    try {
      await applySegments(context, chain, state, stop);
      await state.finish();
      for (const problem of problems)
        context.onWarning?.(`${problem}; using another full snapshot`);
      return state;
    } catch (error) {
      reached = { index: state.index, revision: state.revision };
      await state.close();
      if (!(error instanceof ObjectError)) throw error;
      problems.push(error.message);
    }
  }
  if (reached !== null) throw unreachable(problems.join("; "), reached);
  throw new BackupError(`${problems.join("; ")}; the chain has no earlier restorable point`);
}

/** @throws ObjectError */
export async function loadFull<State extends ReplayState>(
  { archive, load, workDirectory, onProgress }: ReplayContext<State>,
  chain: UsableChain,
  full: Manifest,
): Promise<State> {
  const next = chain.segments.find(({ last }) => last > full.index);
  const header = next && (await orObjectError(archive.header(next.name)));
  const settings =
    header === undefined || header instanceof ObjectError ? null : header.applySettings;
  let doneBytes = 0;
  const onBytes = (count: number): void => {
    doneBytes += count;
    onProgress?.("loading the full snapshot", doneBytes, full.db.sizeBytes + full.v2.sizeBytes);
  };
  return load({ archive, full, settings, workDirectory, onBytes });
}

/**
 * Applies archived entries to `state` until it reaches `stop`.
 * @throws ObjectError if an object is missing or corrupt. In that case, all entries before that
 *   object have been applied to `state`.
 */
export async function applySegments(
  { archive, onProgress, onWarning }: ReplayContext,
  chain: UsableChain,
  state: ReplayState,
  stop: RestorePoint["stop"],
): Promise<void> {
  const isDone = (): boolean => state[stop.kind] >= stop.value;
  const start = state[stop.kind];
  let problem: ObjectError | null = null;
  let gapEnd = chain.end.index;
  for (const { name, first, last } of chain.segments) {
    if (isDone()) return;
    if (last <= state.index) continue;
    if (first > state.index + 1) {
      gapEnd = first - 1;
      break;
    }
    onProgress?.("replaying the log", state[stop.kind] - start, stop.value - start);
    const segment = await orObjectError(archive.segment(name));
    if (segment instanceof ObjectError) {
      // A second writer may have archived the same entries.
      problem ??= segment;
      continue;
    }
    if (problem !== null) onWarning?.(`${problem.message}; using ${name}`);
    problem = null;
    const entries = await entriesOf(segment, archive.identities);
    await state.apply(entries, segment.header.applySettings, isDone);
  }
  if (isDone()) return;
  const gap = { first: state.index + 1, last: Math.max(gapEnd, state.index + 1) };
  throw problem ?? new ObjectError(gapName(chain, gap), "is missing or has expired");
}
