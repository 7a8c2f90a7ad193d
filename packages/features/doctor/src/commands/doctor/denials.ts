/** Reads and describes the members' recent denials. They contain keys, so they are not part of the evidence. */

import { bytesToText, equalBytes, quoteText } from "@kvorum/base";
import { adminMethod, ofPrefix, toRequest } from "@kvorum/feature-kit";
import {
  DENIALS_CALL,
  type DenialsReport,
  type RecentDenial,
} from "../../evidence/denials-call.ts";
import { shellWord, timeText } from "../../rules/text.ts";
import type { MemberProbe } from "./member-probe.ts";

/** The text output lists at most this many. The JSON output lists all. */
const LISTED_DENIALS = 10;

export interface DeniedRange {
  readonly user: string;
  readonly access: RecentDenial["access"];
  readonly range: string;
  readonly ageSeconds: number;
  /** Null for a range that is neither a key nor a prefix. */
  readonly command: string | null;
}

/** Returns the newest first. A member reports none if it lacks the call, or if the user is not root. */
export async function readDenials(probes: readonly MemberProbe[]): Promise<DeniedRange[]> {
  const method = adminMethod<DenialsReport>(DENIALS_CALL, "read");
  const reports = await Promise.all(
    probes.map((probe) => probe.attempt(({ client }) => client.unary(method, {}))),
  );
  const all = reports.flatMap((report) => report?.denials ?? []).sort((a, b) => a.ageMs - b.ageMs);
  const groups = Map.groupBy(all, ({ user, access, key, rangeEnd }) =>
    [access, key, rangeEnd, user].join(),
  );
  return [...groups.values()].map(([newest]) => describe(newest!));
}

function describe({ user, access, ageMs, ...encoded }: RecentDenial): DeniedRange {
  const [key, rangeEnd] = [
    Uint8Array.fromBase64(encoded.key),
    Uint8Array.fromBase64(encoded.rangeEnd),
  ];
  const [start, end] = [bytesToText(key), bytesToText(rangeEnd)];
  const denied = (range: string, words: readonly string[] | null): DeniedRange => ({
    user,
    access,
    range,
    ageSeconds: Math.round(ageMs / 1000),
    command:
      words &&
      ["kvorum access explain", ...(access === "write" ? ["--write"] : []), ...words].join(" "),
  });
  const named = (text: string) => [
    ...(user.startsWith("-") || text.startsWith("-") ? ["--"] : []),
    shellWord(user),
    shellWord(text),
  ];
  if (end === "") return denied(`the key ${quoteText(start)}`, named(start));
  if (start === "\0" && end === "\0") return denied("all keys", ["--prefix", ...named("")]);
  if (equalBytes(toRequest(ofPrefix(key)).rangeEnd, rangeEnd))
    return denied(`the prefix ${quoteText(start)}`, ["--prefix", ...named(start)]);
  return denied(
    `the keys from ${quoteText(start)}${end === "\0" ? "" : ` to ${quoteText(end)}`}`,
    null,
  );
}

export function denialsText(denials: readonly DeniedRange[]): string[] {
  if (denials.length === 0) return [];
  // Each user's newest denial comes first, so that one user cannot fill the list.
  const newest = [...Map.groupBy(denials, ({ user }) => user).values()].map(([first]) => first!);
  const listed = [...new Set([...newest, ...denials])].slice(0, LISTED_DENIALS);
  const unlisted = denials.length - listed.length;
  return [
    "NOTE: Requests were denied in the last hour",
    ...listed.flatMap(({ user, access, range, ageSeconds, command }) => [
      `  ${user} could not ${access} ${range}, ${timeText(Math.max(1, ageSeconds))} ago`,
      ...(command === null ? [] : [`      ${command}`]),
    ]),
    ...(unlisted > 0 ? [`  ${unlisted} more; -w json lists all`] : []),
    "",
  ];
}
