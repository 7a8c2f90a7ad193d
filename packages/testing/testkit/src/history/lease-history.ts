/**
 * Groups operations by lease and computes the earliest time at which a lease may expire. The server
 * cannot renew a lease before the client sends the request, so the earliest expiry is the send time
 * plus the TTL (P7).
 */

import type { History, OperationOf } from "./history.ts";

export interface LeaseTiming {
  /** Rate of the fastest server clock relative to the client clock. Defaults to 1. */
  readonly fastestServerClock?: number;
  /** Tolerance for clocks being read at slightly different moments. Defaults to 0. */
  readonly toleranceMs?: number;
}

/** All client operations on one lease ID. */
export interface LeaseHistory {
  readonly id: bigint;
  readonly grants: OperationOf<"LeaseGrant">[];
  readonly revokes: OperationOf<"LeaseRevoke">[];
  readonly keepAlives: OperationOf<"LeaseKeepAlive">[];
  readonly lookUps: OperationOf<"LeaseTimeToLive">[];
}

/** Groups the lease operations of a history by lease ID, omitting rejected requests. */
export function leaseHistories(history: History): Map<bigint, LeaseHistory> {
  const leases = new Map<bigint, LeaseHistory>();
  const of = (id: bigint): LeaseHistory => {
    let lease = leases.get(id);
    if (lease === undefined) {
      lease = { id, grants: [], revokes: [], keepAlives: [], lookUps: [] };
      leases.set(id, lease);
    }
    return lease;
  };
  for (const operation of history.operations) {
    if (operation.outcome === "rejected") continue;
    switch (operation.method) {
      case "LeaseGrant": {
        const id = operation.response?.ID ?? operation.request.ID;
        if (id !== 0n) of(id).grants.push(operation);
        break;
      }
      case "LeaseRevoke":
        of(operation.request.ID).revokes.push(operation);
        break;
      case "LeaseKeepAlive":
        of(operation.request.ID).keepAlives.push(operation);
        break;
      case "LeaseTimeToLive":
        of(operation.request.ID).lookUps.push(operation);
        break;
      default:
    }
  }
  return leases;
}

/**
 * Returns the earliest time at which the lease was allowed to expire. `seenMs` is the time at which
 * a client observed that the lease no longer existed. If a revoke request had been sent by then,
 * any time is allowed.
 */
export function earliestEnd(
  lease: LeaseHistory,
  seenMs: number,
  timing: LeaseTiming,
): {
  readonly dueMs: number;
  readonly renewal: { readonly calledMs: number; readonly id: number };
  readonly grantedSeconds: number;
} {
  const grant = lease.grants[0]!;
  const grantedSeconds = grant.response?.TTL ?? grant.request.TTL;
  let renewal: { calledMs: number; id: number } = grant;
  for (const keepAlive of lease.keepAlives) {
    const isRenewal = keepAlive.response !== null && keepAlive.response.TTL > 0;
    // A renewal sent after the expiry was observed is a separate violation.
    if (!isRenewal || keepAlive.calledMs > seenMs) continue;
    if (keepAlive.calledMs > renewal.calledMs) renewal = keepAlive;
  }
  if (lease.revokes.some(({ calledMs }) => calledMs <= seenMs)) {
    return { dueMs: Number.NEGATIVE_INFINITY, renewal, grantedSeconds };
  }
  const ttlMs = (grantedSeconds * 1000) / (timing.fastestServerClock ?? 1);
  return { dueMs: renewal.calledMs + ttlMs - (timing.toleranceMs ?? 0), renewal, grantedSeconds };
}
