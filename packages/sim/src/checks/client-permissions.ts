/**
 * What clients got, against what their users were allowed: an operation is done only if it was
 * permitted at some moment of its call, and denied only if it was not at some moment. Reads that may
 * be stale are judged by all that ever was before their end. Roles and tokens in between are the
 * members' business; here only the two ends are looked at.
 */

import { errorTable } from "@kvorum/proto";
import { expectedRefusal } from "@kvorum/server/authorization-oracle";
import type { Operation } from "@kvorum/testkit";
import type { AuthState } from "./auth-states.ts";
import { type KeyRequest, mayBeStale, needOf } from "./key-requests.ts";

export function checkClientPermissions(
  operations: readonly Operation[],
  states: readonly AuthState[],
  /** Null for a client that is not judged. */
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
        ? expectedRefusal(state.users, { name: user }, need, false)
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
