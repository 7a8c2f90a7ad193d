/**
 * The server's representation of flag values. Durations are fractional milliseconds with nanosecond
 * precision. Integers are JavaScript numbers, so values above 2^53 are rounded. No setting is
 * affected by this rounding.
 */

import { formatDuration, parseDuration, parseInt64, parseUint64 } from "@kvorum/base";

const NS_PER_MS = 1e6;

/**
 * Parses Go's duration syntax, such as `1h30m` or `1.5s`.
 * @throws ValueError with Go's `time: ...` message
 */
export function parseDurationMs(text: string): number {
  return Number(parseDuration(text)) / NS_PER_MS;
}

/** Formats a duration as Go does: `2h0m0s`, `1.5s`, `900ms`. */
export function formatDurationMs(durationMs: number): string {
  return formatDuration(BigInt(Math.round(durationMs * NS_PER_MS)));
}

/**
 * Parses a signed integer, accepting Go's base prefixes.
 * @throws ValueError, RangeValueError
 */
export function parseInteger(text: string): number {
  return Number(parseInt64(text, 0));
}

/** Parses an unsigned integer, accepting Go's base prefixes. */
export function parseUnsigned(text: string): number {
  return Number(parseUint64(text, 0));
}
