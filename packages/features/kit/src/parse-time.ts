/** Parses the times that people enter in flags and query parameters. */

import { parseDuration, ValueError } from "@kvorum/base";

const MAX_CHARS = 200;
const MONTHS =
  "january february march april may june july august september october november december".split(
    " ",
  );
const WEEKDAYS = "sunday monday tuesday wednesday thursday friday saturday".split(" ");

const WEEKDAY = /(?:(?<weekday>(?:sun|mon|tue|wed|thu|fri|sat)[a-z]*),? )?/.source;
const CLOCK =
  /(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?(?: ?(?<half>[ap]m))?/
    .source;
/**
 * An offset makes the zone's name after it redundant. Other names than UTC and GMT are ambiguous,
 * and so is `GMT+1`, which POSIX puts west of Greenwich.
 */
const ZONE =
  /(?: ?(?<zone>z|utc|gmt|(?:(?:utc|gmt)(?=.\d\d:?\d\d))?(?<offset>[+-]\d\d(?::?\d\d)?)(?: (?![ap]m)[a-z]+| [+-]\d+| \([a-z ]+\))?)| [a-z]{3,5})?/
    .source;
const DAY = /(?<day>\d\d?)/.source;
const MONTH = /(?<month>[a-z]{3,})/.source;
const YEAR = /(?<year>\d{4})/.source;

const FORMATS = [
  // RFC 3339, PostgreSQL, systemd, and Go with its optional monotonic clock reading.
  `${YEAR}[-/](?<month>\\d\\d)[-/](?<day>\\d\\d)[t ]${CLOCK}${ZONE}(?: m=[+-][\\d.]+)?`,
  // The basic format of ISO 8601, as in the name of a backup chain.
  `${YEAR}(?<month>\\d\\d)(?<day>\\d\\d)t(?<hour>\\d\\d)(?<minute>\\d\\d)(?<second>\\d\\d)${ZONE}`,
  // Mail, HTTP and access logs.
  `${DAY}[ /]${MONTH}[ /]${YEAR}[ :]${CLOCK}${ZONE}`,
  // JavaScript, date(1) and Git.
  `${MONTH} ${DAY},? ${YEAR},? ${CLOCK}${ZONE}`,
  `${MONTH} ${DAY} ${CLOCK}${ZONE} ${YEAR}`,
  `${MONTH} ${DAY} ${CLOCK} ${YEAR}${ZONE}`,
].map((format) => RegExp(`^${WEEKDAY}${format}$`));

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
  const fields = fieldsOf(text);
  if (fields !== undefined && fields["zone"] === undefined)
    throw invalid("has no time zone; end it with Z for UTC, or an offset such as +02:00");
  const timeMs = fields === undefined ? nowMs - parseAge(text) : timeOf(fields);
  if (Number.isNaN(timeMs))
    throw invalid("is neither a time such as 2026-05-17T09:30:00Z nor an age such as 15m");
  if (timeMs > nowMs) throw invalid(`is in the future; it is now ${new Date(nowMs).toISOString()}`);
  return timeMs;
}

/**
 * Rewrites a string that `parsePastTime` accepts in a format that members of every release accept.
 * An age stays an age, so that the member measures it on its own clock.
 */
export function canonicalTime(text: string): string {
  const fields = fieldsOf(text);
  return fields === undefined ? `${parseAge(text)}ms` : new Date(timeOf(fields)).toISOString();
}

type Fields = Readonly<Record<string, string | undefined>>;

function fieldsOf(text: string): Fields | undefined {
  if (text.length > MAX_CHARS) return undefined;
  const normalized = text.trim().replace(/\s+/g, " ").toLowerCase();
  return FORMATS.map((format) => format.exec(normalized)?.groups).find(Boolean);
}

/** Returns NaN if a field is out of range, or if the weekday contradicts the date. */
function timeOf(fields: Fields): number {
  const { weekday, year, month = "", day, minute, second = "00", fraction = "0" } = fields;
  const { half, offset = "+00" } = fields;
  const pad = (value: unknown) => String(value).padStart(2, "0");
  const monthNumber = Number(month) || MONTHS.findIndex((name) => name.startsWith(month)) + 1;
  const date = `${year}-${pad(monthNumber)}-${pad(day)}`;
  const midnight = new Date(`${date}T00:00Z`);
  // Date.parse turns February 30 into a day in March.
  if (midnight.getUTCDate() !== Number(day)) return Number.NaN;
  if (weekday !== undefined && !WEEKDAYS[midnight.getUTCDay()]!.startsWith(weekday))
    return Number.NaN;
  let hour = Number(fields["hour"]);
  if (half !== undefined) hour = hour > 12 ? Number.NaN : (hour % 12) + (half === "pm" ? 12 : 0);
  const zone = `${offset.slice(0, 3)}:${offset.length > 3 ? offset.slice(-2) : "00"}`;
  return Date.parse(`${date}T${pad(hour)}:${minute}:${second}.${fraction}${zone}`);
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
