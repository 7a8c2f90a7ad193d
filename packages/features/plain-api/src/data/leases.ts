/** Lease operations that several routes share. */

import { Calls, Problem } from "@kvorum/feature-kit";
import * as pb from "@kvorum/proto/etcdserverpb";
import { lease } from "@kvorum/transport";

export interface GrantedLease {
  readonly id: bigint;
  /** In seconds. The cluster raises a TTL that is below its minimum. */
  readonly ttl: number;
}

export async function grantLease(calls: Calls, ttlMs: number): Promise<GrantedLease> {
  const { ID, TTL } = await calls.call(lease.grant, { TTL: Math.ceil(ttlMs / 1000) });
  return { id: ID, ttl: TTL };
}

/**
 * Revokes a lease that is no longer needed, even if the client has disconnected. If the revocation
 * fails, the lease expires instead.
 */
export async function discardLease(calls: Calls, id: bigint): Promise<void> {
  try {
    // With a sender that has disconnected, the write would not survive a change of leader.
    const cleanup = new Calls(calls.host, { ...calls.caller, sender: undefined });
    await cleanup.call(lease.revoke, { ID: id });
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
  }
}

/** Returns the new TTL in seconds. @throws Problem LeaseNotFound */
export async function renewLease(calls: Calls, id: bigint): Promise<number> {
  const stream = calls.open("/etcdserverpb.Lease/LeaseKeepAlive");
  stream.write(pb.encodeLeaseKeepAliveRequest({ ID: id }));
  for await (const { TTL } of calls.responses(stream, pb.decodeLeaseKeepAliveResponse)) {
    if (TTL > 0) return TTL;
    throw new Problem("LeaseNotFound");
  }
  throw new Problem("Stopped");
}
