/** Decides whether a lost write is submitted again. docs/decisions/0019-bound-writes.md. */

import type { Requester } from "@kvorum/base";
import { HALF_CLOSED_RESUBMIT_MS } from "../common/limits.ts";

/** A bound write that was lost with its term, and whose call is still open. */
export interface Loss {
  readonly requester: Requester;
  readonly ageMs: number;
  readonly cause: "transfer" | "lost leader";
}

export function mayResubmit({ requester, ageMs, cause }: Loss): boolean {
  // A half-close looks like a disconnect, which is likely only if the client may have timed out.
  return !requester.mayHaveLeft || (cause === "transfer" && ageMs <= HALF_CLOSED_RESUBMIT_MS);
}
