/**
 * Checks the results that clients received against their users' permissions. An operation may
 * succeed only if it was permitted at some point during the call. It may be denied only if it
 * lacked permission at some point. A call that a member authorizes locally is checked against every
 * auth state since the entry that the member had applied. This is an end-to-end check that ignores
 * how members handle roles and tokens.
 */

import { errorTable } from "@kvorum/proto";
import { expectedRejection } from "@kvorum/server/authorization-oracle";
import type { Operation } from "@kvorum/testkit";
import type { AuthStates } from "./auth-states.ts";
import { type KeyRequest, mayBeStale, needOf } from "./key-requests.ts";

export function checkClientPermissions(
  operations: readonly Operation[],
  { states, attachments, positions }: Pick<AuthStates, "states" | "attachments" | "positions">,
  /** Returns the user of a client, or null to skip the client. */
  userOf: (client: number) => string | null,
): string[] {
  const violations: string[] = [];
  for (const operation of operations) {
    const call = keyRequestOf(operation);
    const user = userOf(operation.client);
    const isDenied = operation.errorCode === "PermissionDenied";
    if (call === null || user === null || (operation.outcome !== "done" && !isDenied)) continue;
    const { id, method, member, calledMs, endedMs } = operation;
    const firstIndex = positions.ofMember(member, calledMs);
    // The next entry may have been partially applied.
    const lastIndex = positions.highest(endedMs!) + 1;
    // A denial may be due to a key that a stale leader has reported.
    const need = needOf(call, (lease) =>
      isDenied ? attachments.ever(lease) : attachments.throughout(lease, firstIndex, lastIndex),
    );
    const isPossible = states.some((state, i) => {
      const next = states[i + 1];
      const isOutdated =
        next !== undefined &&
        (mayBeStale(call) ? next.index <= firstIndex : next.sinceMs < calledMs);
      if (state.sinceMs > endedMs! || isOutdated) return false;
      const rejection = state.isEnabled
        ? expectedRejection(state.users, { name: user }, need, false)
        : null;
      return isDenied ? rejection === errorTable.PermissionDenied.text : rejection === null;
    });
    if (isPossible) continue;
    violations.push(
      `auth: ${method} ${id} of ${user} at ${member}, from ${calledMs} to ${endedMs} ms, was ${isDenied ? "denied, but permitted all along" : "done, but never permitted"}`,
    );
  }
  return violations;
}

function keyRequestOf({ method, request }: Operation): KeyRequest | null {
  return method === "Compact" || method === "LeaseGrant"
    ? null
    : ({ method, request } as KeyRequest);
}
