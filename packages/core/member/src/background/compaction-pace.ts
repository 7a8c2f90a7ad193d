/**
 * Sizes a compaction's steps by the duration of their commits. A commit queues its scattered pages
 * on the disk, and the log's next sync waits for them. See docs/decisions/0003.
 */

/** The first and smallest step, so that a compaction progresses on any disk. */
export const MIN_STEP_DELETIONS = 16;
/** A step may lengthen a commit by this many milliseconds, or by this share if that is more. */
const ADDED_MS = 35;
const ADDED_SHARE = 0.5;
const MAX_GROWTH = 4;
const MAX_SHRINKAGE = 0.5;

export interface Pace {
  /** The number of deletions that may be waiting for the disk. */
  readonly deletions: number;
  /** The duration of a commit without the compaction, which smaller steps cannot shorten. */
  readonly baseMs: number;
}

export const FIRST_PACE: Pace = { deletions: MIN_STEP_DELETIONS, baseMs: Number.POSITIVE_INFINITY };

/** Returns the pace after a commit that contained `commit.deletions`. */
export function nextPace(
  pace: Pace,
  commit: { readonly deletions: number; readonly durationMs: number },
  maxDeletions: number,
): Pace {
  const { durationMs } = commit;
  // If even the smallest step is slow, the disk is slow for other reasons.
  const baseMs =
    pace.deletions === MIN_STEP_DELETIONS ? durationMs : Math.min(pace.baseMs, durationMs);
  const ratio = Math.max(ADDED_MS, ADDED_SHARE * baseMs) / (durationMs - baseMs);
  const deletions =
    ratio >= 1
      ? Math.max(pace.deletions, commit.deletions * Math.min(ratio, MAX_GROWTH))
      : Math.min(pace.deletions, commit.deletions) * Math.max(ratio, MAX_SHRINKAGE);
  return {
    deletions: Math.max(MIN_STEP_DELETIONS, Math.min(Math.floor(deletions), maxDeletions)),
    baseMs,
  };
}
