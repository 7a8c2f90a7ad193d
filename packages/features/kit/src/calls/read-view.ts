/**
 * Authorizes a read of the key index. Listing and history requests read the index directly, so they
 * first make a regular Range call. That call checks permissions, runs the interceptors and
 * determines the revision.
 */

import { errorTable } from "@kvorum/proto";
import { kv } from "@kvorum/transport";
import { isProblem, Problem } from "../problems.ts";
import type { Calls } from "./calls.ts";
import { permittedIntervals } from "./permissions.ts";
import { type Interval, partsWithin, toRequest } from "./ranges.ts";

export interface Consistency {
  /** Read at this revision instead of the current one. */
  readonly revision?: number | undefined;
  /** Read the local copy without contacting the leader. */
  readonly stale?: boolean | undefined;
  /** Like `stale`, but fail if the leader has not been in contact for this many milliseconds. */
  readonly maxStale?: number | undefined;
}

export interface ReadView {
  readonly revision: number;
}

/** Returns whether the read is serializable. @throws Problem TooStale */
export function isStaleRead({ host }: Calls, { stale, maxStale }: Consistency): boolean {
  if (maxStale === undefined) return stale === true;
  if (host.replica.leaderSilenceMs <= maxStale) return true;
  throw new Problem("TooStale", `no contact with a leader in the last ${maxStale / 1000} s`);
}

/**
 * Opens a read view. The Range calls use the current revision, so that the index can count keys per
 * leaf. At an older revision, the index would have to visit every key in each leaf that has changed
 * since that revision.
 * @throws Problem
 */
export async function openView(
  calls: Calls,
  intervals: readonly Interval[],
  consistency: Consistency = {},
): Promise<ReadView> {
  let isStale = isStaleRead(calls, consistency);
  if (intervals.length === 0 && !isStale) await linearize(calls);
  for (const interval of intervals) {
    await countOf(calls, interval, 0, isStale);
    isStale = true;
  }
  const { compactRevision, revision: applied } = calls.host.replica;
  const current = intervals.length === 0 ? applied : calls.revision;
  const revision = consistency.revision || current;
  if (revision > current) throw new Problem("FutureRev", errorTable.FutureRev.text);
  if (revision < compactRevision) throw new Problem("Compacted", errorTable.Compacted.text);
  return { revision };
}

/** Counts the keys of a view. @throws Problem */
export async function countKeys(
  calls: Calls,
  intervals: readonly Interval[],
  { revision }: ReadView,
): Promise<number> {
  let count = 0;
  for (const interval of intervals) count += await countOf(calls, interval, revision, true);
  return count;
}

async function countOf(calls: Calls, interval: Interval, revision: number, isStale: boolean) {
  const request = { ...toRequest(interval), revision, countOnly: true, serializable: isStale };
  return (await calls.call(kv.range, request, { isStale })).count;
}

/** Waits until the local member has applied everything that is committed. @throws Problem */
export async function linearize(calls: Calls): Promise<void> {
  const { replica } = calls.host;
  if (!replica.expectsLeader) throw new Problem("NoLeader");
  const error = await replica.readIndex(calls.caller.sender);
  calls.throwIfCanceled();
  if (error !== null) throw new Problem(error.code, error.message);
}

/** Returns the parts of `interval` that the caller may read. @throws Problem */
export async function permittedParts(calls: Calls, interval: Interval): Promise<Interval[]> {
  const access = await accessOf(calls);
  if (access === null || access.isRoot) return [interval];
  return partsWithin(permittedIntervals(access, "read"), interval);
}

/** Returns the caller's roles and permissions, or null while auth is off. @throws Problem */
export async function accessOf({ host: { replica }, caller }: Calls) {
  const result = await replica.accessOf(caller);
  if (result !== null && "code" in result) throw new Problem(result.code, result.message);
  return result;
}

/** @throws Problem PermissionDenied if auth is on and the caller lacks the root role. */
export async function requireRoot(calls: Calls): Promise<void> {
  const access = await accessOf(calls);
  if (access?.isRoot === false) throw new Problem("PermissionDenied", "the root role is required");
}

/**
 * If `error` is a Compacted problem, returns a copy that includes the oldest readable revision.
 * Returns any other error unchanged.
 */
export function withHorizon(calls: Calls, error: unknown): unknown {
  const compactedAt = calls.host.replica.compactRevision;
  return isProblem(error, "Compacted") ? error.with({ compactedAt }) : error;
}

/** @throws Problem Compacted if the revision was compacted during a time-sliced read. */
export function checkReadable(calls: Calls, revision: number): void {
  calls.throwIfCanceled();
  if (revision < calls.host.replica.compactRevision) {
    throw new Problem("Compacted", `revision ${revision} has been compacted`);
  }
}
