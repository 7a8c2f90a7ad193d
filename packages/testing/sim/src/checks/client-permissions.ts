/**
 * Checks the results that clients received against their users' permissions. An operation may
 * succeed only if it was permitted at some point during the call. It may be denied only if it
 * lacked permission at some point. A possibly stale read is checked against every auth state up to
 * the end of the read. This is an end-to-end check that ignores how members handle roles and
 * tokens.
 */

import { errorTable } from "@kvorum/proto";
import { expectedRejection } from "@kvorum/server-core/authorization-oracle";
import type { Operation } from "@kvorum/testkit";
import type { AuthState } from "./auth-states.ts";
import { type KeyRequest, mayBeStale, needOf } from "./key-requests.ts";

export function checkClientPermissions(
  operations: readonly Operation[],
  states: readonly AuthState[],
  /** Returns the user of a client, or null to skip the client. */
  userOf: (client: number) => string | null,
): string[] {
  const violations: string[] = [];
  for (const operation of operations) {
    const call = keyRequestOf(operation);
    const user = userOf(operation.client);
    const isDenied = operation.errorCode === "PermissionDenied";
    if (call === null || user === null || (operation.outcome !== "done" && !isDenied)) continue;
    const { need, isWhole } = needOf(call);
    if (isDenied && !isWhole) continue;
    const fromMs = mayBeStale(call) ? Number.NEGATIVE_INFINITY : operation.calledMs;
    const isPossible = states.some((state, i) => {
      const untilMs = states[i + 1]?.sinceMs ?? Number.POSITIVE_INFINITY;
      if (state.sinceMs > operation.endedMs! || untilMs < fromMs) return false;
      const rejection = state.isEnabled
        ? expectedRejection(state.users, { name: user }, need, false)
        : null;
      return isDenied ? rejection === errorTable.PermissionDenied.text : rejection === null;
    });
    if (isPossible) continue;
    const { id, method, member, calledMs, endedMs } = operation;
    violations.push(
      `auth: ${method} ${id} of ${user} at ${member}, from ${calledMs} to ${endedMs} ms, was ${isDenied ? "denied, but permitted all along" : "done, but never permitted"}`,
    );
  }
  return violations;
}

function keyRequestOf({ method, request }: Operation): KeyRequest | null {
  const isOfKeys =
    method === "Range" || method === "Put" || method === "DeleteRange" || method === "Txn";
  return isOfKeys ? ({ method, request } as KeyRequest) : null;
}
