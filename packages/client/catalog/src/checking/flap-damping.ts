import { backoff } from "@kvorum/base";
import { worstState } from "../model/assessment.ts";
import type { CheckStatus, Health } from "../model/records.ts";
import {
  FLAP_CHANGES,
  FLAP_WINDOW_MS,
  MAX_HOLD_MS,
  MAX_STORED_CHANGES,
  MIN_HOLD_MS,
} from "./limits.ts";

/**
 * Returns the health record for the current statuses. The record includes the history of changes,
 * so damping continues if another checker takes over.
 *
 * @param mayHold - whether flap damping may keep the instance unlisted. It may not if the service
 *   has no other listed instance, because a flapping instance is better than none.
 */
export function nextHealth(
  stored: Health | null,
  checks: readonly CheckStatus[],
  nowMs: number,
  mayHold: () => boolean,
): Health | null {
  if (checks.length === 0) return null;
  if (stored === null) return { checks, changesMs: [], heldUntilMs: 0 };
  const isCritical = worstState(checks) === "critical";
  let { changesMs, heldUntilMs } = stored;
  if (isCritical !== (worstState(stored.checks) === "critical")) {
    const recent = changesMs.filter((atMs) => nowMs - atMs < FLAP_WINDOW_MS);
    const doublings = Math.floor((recent.length - FLAP_CHANGES) / 2);
    heldUntilMs = doublings < 0 ? 0 : nowMs + backoff(doublings, MIN_HOLD_MS, MAX_HOLD_MS);
    changesMs = [...recent, nowMs].slice(-MAX_STORED_CHANGES);
  }
  // A hold that exceeds the maximum was written by a member whose clock is ahead.
  const isHeld = !isCritical && heldUntilMs > nowMs && heldUntilMs <= nowMs + MAX_HOLD_MS;
  return { checks, changesMs, heldUntilMs: isHeld && mayHold() ? heldUntilMs : 0 };
}

/**
 * Returns the time until which the instance may be held, or could be after its next change. Until then,
 * its checker must know whether the service has other listed instances. Returns 0 if it is stable.
 */
export function followsPeersUntilMs({ changesMs, heldUntilMs }: Health): number {
  const oldestMs = changesMs.at(-FLAP_CHANGES);
  return Math.max(heldUntilMs, oldestMs === undefined ? 0 : oldestMs + FLAP_WINDOW_MS);
}
