/** Serves the admin call. */

import { parsePastTime, type RevisionTimes, timeJson } from "@kvorum/feature-kit";
import { MAX_REVISIONS, type TimesRequest, type TimesResponse } from "../times-call.ts";

export function lookUpTimes(times: RevisionTimes, request: unknown, nowMs: number): TimesResponse {
  const { revisions = [], at } = (request ?? {}) as TimesRequest;
  const isList = Array.isArray(revisions) && revisions.every(Number.isSafeInteger);
  if (!isList || revisions.length > MAX_REVISIONS)
    throw new Error(`revisions must be a list of at most ${MAX_REVISIONS} integers`);
  const invalid = (reason: string) => new Error(`the time ${reason}`);
  return {
    times: revisions.map((revision) => timeJson(times, revision) ?? null),
    at: at === undefined ? null : times.revisionsAt(parsePastTime(String(at), nowMs, invalid)),
  };
}
