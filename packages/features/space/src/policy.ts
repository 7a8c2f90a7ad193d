/** Decides the next maintenance step from the state of the local member. Pure. */

import {
  DISARM_WINDOW_MS,
  FAILED_DEFRAG_INTERVAL_MS,
  FREE_SHARE,
  MIN_FREE_BYTES,
  MIN_GAIN_QUOTA_SHARE,
  NEAR_QUOTA_FREE_SHARE,
  RECOVERY_QUOTA_SHARE,
  ROUTINE_DEFRAG_INTERVAL_MS,
  SAFE_QUOTA_SHARE,
} from "./limits.ts";

export interface Modes {
  readonly autoDefrag: boolean;
  readonly autoSpaceRecovery: boolean;
}

export interface SpaceState {
  readonly nowMs: number;
  readonly localId: bigint;
  readonly memberIds: readonly bigint[];
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  /** Infinity if the quota is disabled. */
  readonly quotaBytes: number;
  readonly revision: number;
  readonly compactRevision: number;
  /** The newest revision that may be compacted without violating the minimum history. */
  readonly compactableRevision: number;
  /** Whether the last compaction is still in progress, in which case the sizes are stale. */
  readonly isCompacting: boolean;
  /** The members whose NOSPACE alarm is active. */
  readonly noSpaceIds: readonly bigint[];
  readonly isCorrupt: boolean;
  readonly lastDefrag: { readonly atMs: number; readonly hasFailed: boolean } | null;
  /** The times at which this member recently disarmed its alarm. */
  readonly disarmTimesMs: readonly number[];
  readonly maxDisarms: number;
}

/** The reasons why maintenance is needed but cannot proceed. They are also metric labels. */
export const blockers = [
  "corrupt",
  "defrag_failed",
  "disarm_limit",
  "live_data",
  "min_history",
  "other_alarm",
  "unhealthy",
] as const;

export type Blocker = (typeof blockers)[number];

export type Step =
  | { readonly action: "none" }
  | { readonly action: "blocked"; readonly blocker: Blocker }
  | { readonly action: "compact"; readonly revision: number }
  /** An urgent defragmentation does not wait for a healthy cluster, because writes already fail. */
  | { readonly action: "defragment"; readonly isUrgent: boolean }
  | { readonly action: "disarm"; readonly memberId: bigint };

const NONE: Step = { action: "none" };
const blocked = (blocker: Blocker): Step => ({ action: "blocked", blocker });

export function nextStep(modes: Modes, state: SpaceState): Step {
  // A corrupt cluster must stay as it is, so that an operator can compare its members.
  if (state.isCorrupt) return blocked("corrupt");
  const recovery = modes.autoSpaceRecovery ? recoveryStep(state) : NONE;
  if (recovery.action !== "none" && recovery.action !== "blocked") return recovery;
  return modes.autoDefrag && isRoutineDefragDue(state)
    ? { action: "defragment", isUrgent: false }
    : recovery;
}

function recoveryStep(state: SpaceState): Step {
  const { localId, memberIds, noSpaceIds, nowMs, quotaBytes, sizeBytes } = state;
  const hasAlarm = noSpaceIds.includes(localId);
  const limitBytes = quotaBytes * (hasAlarm ? SAFE_QUOTA_SHARE : RECOVERY_QUOTA_SHARE);
  if (sizeBytes >= limitBytes) return shrinkingStep(state, hasAlarm);
  if (hasAlarm) {
    const recent = state.disarmTimesMs.filter((atMs) => nowMs - atMs < DISARM_WINDOW_MS);
    if (recent.length >= state.maxDisarms) return blocked("disarm_limit");
    return { action: "disarm", memberId: localId };
  }
  const removedId = noSpaceIds.find((id) => !memberIds.includes(id));
  if (removedId !== undefined) return { action: "disarm", memberId: removedId };
  return noSpaceIds.length > 0 ? blocked("other_alarm") : NONE;
}

/** Prefers defragmentation, which loses no history, if that alone brings the file to a safe size. */
function shrinkingStep(state: SpaceState, hasAlarm: boolean): Step {
  const { lastDefrag, nowMs, quotaBytes, revision, sizeBytes, sizeInUseBytes } = state;
  if (state.isCompacting) return NONE;
  if (
    sizeInUseBytes < quotaBytes * SAFE_QUOTA_SHARE &&
    sizeBytes - sizeInUseBytes >= quotaBytes * MIN_GAIN_QUOTA_SHARE
  ) {
    const hasJustFailed =
      lastDefrag?.hasFailed === true && nowMs - lastDefrag.atMs < FAILED_DEFRAG_INTERVAL_MS;
    return hasJustFailed ? blocked("defrag_failed") : { action: "defragment", isUrgent: hasAlarm };
  }
  const oldest = Math.max(0, state.compactRevision);
  if (oldest >= revision) return blocked("live_data");
  const target = Math.min(Math.ceil((oldest + revision) / 2), state.compactableRevision);
  return target > oldest ? { action: "compact", revision: target } : blocked("min_history");
}

function isRoutineDefragDue(state: SpaceState): boolean {
  const { lastDefrag, nowMs, quotaBytes, sizeBytes, sizeInUseBytes } = state;
  if (state.isCompacting) return false;
  if (lastDefrag !== null) {
    // While an alarm is active, skip the minimum interval, so that space freed by an operator is
    // reclaimed promptly.
    const isAlarmExempt = state.noSpaceIds.length > 0 && !lastDefrag.hasFailed;
    if (!isAlarmExempt && nowMs - lastDefrag.atMs < ROUTINE_DEFRAG_INTERVAL_MS) return false;
  }
  const freeBytes = sizeBytes - sizeInUseBytes;
  return (
    (freeBytes >= sizeBytes * FREE_SHARE && freeBytes >= MIN_FREE_BYTES) ||
    (sizeBytes > quotaBytes * SAFE_QUOTA_SHARE && freeBytes >= sizeBytes * NEAR_QUOTA_FREE_SHARE)
  );
}
