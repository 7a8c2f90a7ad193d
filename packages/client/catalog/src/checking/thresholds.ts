/** Turns the results of one check into state changes. */

import { HEALTH_STATES, type ProbeSchedule } from "../model/check.ts";
import { type CheckResult, type CheckStatus, shortReason } from "../model/records.ts";

export interface Progress {
  readonly status: CheckStatus;
  /** The number of consecutive results that were better (positive) or worse (negative) than `status`. */
  readonly streak: number;
}

/**
 * Applies one result. Returns the same `status` object unless the state changes or this is the
 * check's first result.
 */
export function observe(
  { status, streak }: Progress,
  result: CheckResult,
  schedule: ProbeSchedule,
  nowMs: number,
): Progress {
  const direction = Math.sign(
    HEALTH_STATES.indexOf(status.state) - HEALTH_STATES.indexOf(result.state),
  );
  const next = Math.sign(streak) === direction ? streak + direction : direction;
  const isFirst = status.sinceMs === 0 && direction >= 0;
  const isConfirmed =
    next >= schedule.successesBeforePassing || -next >= schedule.failuresBeforeCritical;
  const changed = {
    id: status.id,
    state: result.state,
    reason: shortReason(result.reason),
    sinceMs: nowMs,
  };
  if (isFirst || isConfirmed) return { status: changed, streak: 0 };
  const becomesWarning =
    status.state === "passing" &&
    -next >= (schedule.failuresBeforeWarning ?? Number.POSITIVE_INFINITY);
  return { status: becomesWarning ? { ...changed, state: "warning" } : status, streak: next };
}
