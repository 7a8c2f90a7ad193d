/** Query parameters that take a time in place of a revision. */

import type { ExtensionHost } from "@kvorum/server/extension";
import { parsePastTime } from "../parse-time.ts";
import { badRequest, Problem } from "../problems.ts";
import {
  type PossibleRevisions,
  type RevisionTimes,
  revisionTimesOf,
  type TimeInterval,
} from "../revision-times.ts";
import type { Parameter } from "./parameters.ts";
import type { ApiRequest } from "./route.ts";

/** The + of an offset arrives as a space unless the client escapes it. */
const UNESCAPED_PLUS = /^( *\d{4}-[\d-]+[T ]\d\d:[\d:.,]+) (?=\d\d(:?\d\d)?$)/i;

export function timeParameter(description: string): Parameter<string> {
  return {
    description: `${description} A time with a zone, or an age such as \`15m\`.`,
    expected: "a time",
    schema: { type: "string" },
    parse: ([value]) => value!.toString("latin1").replace(UNESCAPED_PLUS, "$1+"),
  };
}

/** @throws Problem TimeUnknown */
function requireTimes(host: ExtensionHost): RevisionTimes {
  const times = revisionTimesOf(host);
  if (times !== null) return times;
  throw new Problem("TimeUnknown", "the member runs with --enable-revision-times=false");
}

/** @throws Problem TimeUnknown, RevisionNotFound */
export function requireTimeOf(host: ExtensionHost, revision: number): TimeInterval {
  const time = requireTimes(host).timeOf(revision);
  if (time !== null) return time;
  throw new Problem("RevisionNotFound", `this member has applied no write at revision ${revision}`);
}

/**
 * Looks up the time in the parameter `name`, and reports the result in a response header.
 * @throws Problem
 */
export function possibleRevisions(
  { calls: { host }, exchange }: Pick<ApiRequest, "calls" | "exchange">,
  name: string,
  time: string,
): PossibleRevisions {
  const invalid = (reason: string) => badRequest(`${name} ${reason}`);
  const possible = requireTimes(host).revisionsAt(
    parsePastTime(time, host.clock.wallMs(), invalid),
  );
  exchange.setHeader("Kvorum-Possible-Revisions", `${possible.oldest ?? 1}-${possible.newest}`);
  return possible;
}
