/** Parses the times that people enter in flags and query parameters. */

import { parseDuration, ValueError } from "@kvorum/base";

const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:\.\d+)?)? ?(Z|UTC|[+-]\d\d:?\d\d)?$/i;

/**
 * Parses a past time or an age, and returns Unix milliseconds. A time without a zone is rejected,
 * because a guess could be hours off.
 * @param invalid - creates the error from a reason such as "is in the future".
 */
export function parsePastTime(
  text: string,
  nowMs: number,
  invalid: (reason: string) => Error,
): number {
  const match = TIME.exec(text.trim());
  let timeMs: number;
  if (match === null) {
    timeMs = nowMs - parseAge(text.trim().replace(/^-| ago$/g, ""));
  } else {
    const [, day, minute, second = ":00", zone] = match;
    if (zone === undefined)
      throw invalid("has no time zone; append Z for UTC, or an offset such as +02:00");
    const offset = /^[+-]/.test(zone) ? `${zone.slice(0, 3)}:${zone.slice(-2)}` : "Z";
    timeMs = Date.parse(`${day}T${minute}${second}${offset}`);
    // Date.parse turns February 30 into a day in March.
    if (new Date(`${day}T00:00Z`).getUTCDate() !== Number(day!.slice(-2))) timeMs = Number.NaN;
  }
  if (Number.isNaN(timeMs))
    throw invalid("is neither a time such as 2026-05-17T09:30:00Z nor an age such as 15m");
  if (timeMs > nowMs) throw invalid(`is in the future; it is now ${new Date(nowMs).toISOString()}`);
  return timeMs;
}

/** Go's durations have no unit for days, so a leading number of days is converted to hours. */
function parseAge(text: string): number {
  try {
    const duration = text.replace(/^(\d+)d/, (_, days) => `${24 * Number(days)}h`);
    return Number(parseDuration(duration) / 1_000_000n);
  } catch (error) {
    if (error instanceof ValueError) return Number.NaN;
    throw error;
  }
}
