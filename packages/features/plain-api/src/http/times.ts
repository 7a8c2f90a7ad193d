/** Converts the parameters `at`, `since` and `until` to `revision`, `after` and `before`. */

import {
  type ApiRequest,
  badRequest,
  type Consistency,
  type Interval,
  openView,
  Problem,
  possibleRevisions,
  timeParameter,
} from "@kvorum/feature-kit";

type Request<Query> = Pick<ApiRequest, "calls" | "exchange"> & { readonly query: Query };

export const at = timeParameter("Read as of the newest revision known to have existed then.");
export const since = timeParameter("Report the changes that may have been made after this time.");
export const until = timeParameter("Only changes that may have been made before this time.");

/** Looks up `at` only once the caller may read `intervals` and this member is up to date. */
export async function revisionOf(
  request: Request<Consistency & { at?: string }>,
  intervals: readonly Interval[],
) {
  const { revision, at } = request.query;
  if (at === undefined) return revision;
  if (revision !== undefined) throw badRequest("give revision or at, not both");
  await openView(request.calls, intervals, request.query);
  const { oldest } = possibleRevisions(request, "at", at);
  if (oldest !== null) return oldest;
  throw new Problem("TimeUnknown", "the member does not know which revision was current then");
}

export function afterOf(request: Request<{ after?: number; since?: string }>) {
  const { after, since } = request.query;
  if (since === undefined) return after;
  if (after !== undefined) throw badRequest("give after or since, not both");
  return possibleRevisions(request, "since", since).oldest ?? 1;
}

export function beforeOf(request: Request<{ before?: number; until?: string }>) {
  const { before, until } = request.query;
  if (until === undefined) return before;
  if (before !== undefined) throw badRequest("give before or until, not both");
  return possibleRevisions(request, "until", until).newest + 1;
}
