/** The times of revisions, which the `history` feature provides to the other features. */

import { type ExtensionHost, SharedKey } from "@kvorum/server/extension";

/** When the cluster committed a revision, in Unix milliseconds of this member's clock. */
export interface TimeInterval {
  /** -Infinity if the revision is only known to be older than `latestMs`. */
  readonly earliestMs: number;
  readonly latestMs: number;
}

/** The revisions that may have been the current one at some time. */
export interface PossibleRevisions {
  /** Null if the time precedes everything that the member knows. */
  readonly oldest: number | null;
  readonly newest: number;
}

export interface RevisionTimes {
  /** Returns null for revision 1, which is the empty store, and for a revision not applied yet. */
  timeOf(revision: number): TimeInterval | null;
  revisionsAt(timeMs: number): PossibleRevisions;
}

export const REVISION_TIMES = new SharedKey<RevisionTimes>("revision times");

/** Returns null if the feature is off. */
export function revisionTimesOf(host: Pick<ExtensionHost, "provided">): RevisionTimes | null {
  return host.provided(REVISION_TIMES)[0] ?? null;
}

/** A `TimeInterval` in RFC 3339 format. */
export interface TimeJson {
  readonly earliest: string | null;
  readonly latest: string;
}

/** Returns undefined if the time is unknown, so that `JSON.stringify` omits the field. */
export function timeJson(times: RevisionTimes | null, revision: number): TimeJson | undefined {
  const interval = times?.timeOf(revision);
  return interval ? intervalJson(interval) : undefined;
}

export function intervalJson({ earliestMs, latestMs }: TimeInterval): TimeJson {
  return {
    earliest: earliestMs === -Infinity ? null : new Date(earliestMs).toISOString(),
    latest: new Date(latestMs).toISOString(),
  };
}
