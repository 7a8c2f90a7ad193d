/** Decides whether a lost write is submitted again. docs/decisions/0019-bound-writes.md. */

import type { Requester } from "@kvorum/base";
import { MAX_HTTP_RESUBMIT_AGE_MS } from "../common/limits.ts";

/**
 * - `transfer`: the leader handed over to its successor.
 * - `deposed`: this member was the leader, and was replaced without a transfer.
 * - `lost leader`: another member was the leader, and no transfer is known.
 */
export type LossCause = "transfer" | "deposed" | "lost leader";

/**
 * Decides for a write whose call is still open. Its client may nevertheless have timed out and sent a
 * newer write, which this one would overwrite.
 */
export function mayResubmit(cause: LossCause, requester: Requester, ageMs: number): boolean {
  const { via, mayHaveLeft } = requester;
  const isRecent = ageMs <= MAX_HTTP_RESUBMIT_AGE_MS;
  if (cause === "transfer") return !mayHaveLeft || isRecent;
  if (via === "member") return true;
  // The fault that cut this member off from its peers may also have delayed a cancellation.
  if (cause === "deposed") return false;
  if (via === "http") return !mayHaveLeft && isRecent;
  return true;
}
