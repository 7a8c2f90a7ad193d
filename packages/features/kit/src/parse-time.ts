/** Parses the times that people enter in flags and query parameters. */

import { parseDuration, ValueError } from "@kvorum/base";

const MAX_CHARS = 200;
const INSTANT =
  /^(\d{4})-?(\d\d)-?(\d\d)[T ](\d\d)(?::?(\d\d)(?::?(\d\d)(?:[.,](\d{1,9}))?)?)?(?:Z|([+-]\d\d)(?::?(\d\d))?)$/i;

/** Each unit as a multiple of one of Go's. Months and years are absent, because their lengths vary. */
const UNITS: readonly (readonly [names: RegExp, factor: number, unit: string])[] = [
  [/^(w|weeks?)$/i, 168, "h"],
  [/^(d|days?)$/i, 24, "h"],
  [/^(h|hrs?|hours?)$/i, 1, "h"],
  [/^(mins?|minutes?)$/i, 1, "m"],
  [/^(secs?|seconds?)$/i, 1, "s"],
];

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
  const timeMs = parseTime(text, invalid) ?? nowMs - parseAge(text);
  if (Number.isNaN(timeMs))
    throw invalid(
      "is neither a time such as 2026-05-17T09:30:00Z or 2026-05-17 09:30:00+01 nor an age such as 15m",
    );
  if (timeMs > nowMs) throw invalid(`is in the future; it is now ${new Date(nowMs).toISOString()}`);
  return timeMs;
}

/** Parses RFC 3339, also with a space or a short offset. Returns null for any other text. */
function parseTime(text: string, invalid: (reason: string) => Error): number | null {
  const timeMs = instantOf(text.trim());
  if (timeMs === null && instantOf(`${text.trim()}Z`) !== null)
    throw invalid("has no time zone; end it with Z for UTC, or an offset such as +02:00");
  return timeMs;
}

/** Avoids `Temporal`, which Node.js lacks if it is built with the system's ICU, as by Homebrew. */
function instantOf(text: string): number | null {
  const match = INSTANT.exec(text);
  if (match === null) return null;
  const [, year, month, day, hour, minute = "00", second = "00", fraction = "0"] = match;
  const [offsetHours = "+00", offsetMinutes = "00"] = match.slice(8);
  const date = `${year}-${month}-${day}`;
  // `Date.parse` accepts February 30.
  if (new Date(date).getUTCDate() !== Number(day)) return null;
  const time = `${hour}:${minute}:${second}.${fraction}${offsetHours}:${offsetMinutes}`;
  const timeMs = Date.parse(`${date}T${time}`);
  return Number.isNaN(timeMs) ? null : timeMs;
}

/** Converts an age to one of Go's durations, and returns its milliseconds or NaN. */
function parseAge(text: string): number {
  if (text.length > MAX_CHARS) return Number.NaN;
  const duration = text
    .trim()
    .replace(/^-|\s+ago$/gi, "")
    .replace(/^an? /i, "1 ")
    .replace(/(\d+\.?\d*|\.\d+) *([a-z]+),? */gi, (_, amount: string, name: string) => {
      const [, factor = 1, unit = name] = UNITS.find(([names]) => names.test(name)) ?? [];
      return `${factor === 1 ? amount : (factor * Number(amount)).toFixed(9)}${unit}`;
    });
  try {
    return Number(parseDuration(duration) / 1_000_000n);
  } catch (error) {
    if (error instanceof ValueError) return Number.NaN;
    throw error;
  }
}
