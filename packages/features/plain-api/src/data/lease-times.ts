/** Reads the remaining TTLs of many leases, which only the leader knows. */

import type { Calls } from "@kvorum/feature-kit";
import { lease } from "@kvorum/transport";
import { MAX_LEASE_PAGE_ITEMS } from "../limits.ts";
import { sendToPeer } from "./peer-maintenance.ts";

/** The most leases in a call of `readLeaseTimes`. */
export const MAX_TIMED_LEASES = 8192;

export interface LeaseTimes {
  /** Negative if the lease no longer exists. */
  readonly ttl: number;
  readonly grantedTtl: number;
}

/** The caller must be permitted to read the keys of the leases. @throws Problem */
export async function readLeaseTimes(calls: Calls, ids: readonly bigint[]): Promise<LeaseTimes[]> {
  const times = await requestBatch(calls, ids);
  if (times !== null) return times;
  // The leader runs Go etcd, or has just changed.
  const results: LeaseTimes[] = [];
  for (let start = 0; start < ids.length; start += MAX_LEASE_PAGE_ITEMS) {
    const chunk = ids.slice(start, start + MAX_LEASE_PAGE_ITEMS);
    const responses = await Promise.all(chunk.map((ID) => calls.call(lease.timeToLive, { ID })));
    for (const { TTL, grantedTTL } of responses) results.push({ ttl: TTL, grantedTtl: grantedTTL });
  }
  return results;
}

async function requestBatch({ host }: Calls, ids: readonly bigint[]): Promise<LeaseTimes[] | null> {
  const body = Buffer.alloc(8 * ids.length);
  for (const [index, id] of ids.entries()) body.writeBigInt64BE(BigInt.asIntN(64, id), 8 * index);
  const { replica } = host;
  const { leaderId } = replica.status();
  const leader = replica.members().find(({ ID }) => ID === leaderId && ID !== replica.id);
  const result = leader && (await sendToPeer(host, leader, { method: "LeaseTimes", body }));
  const response = result && "response" in result ? result.response : replica.leaseTimes(body);
  if (response?.length !== 2 * body.length) return null;
  const view = new DataView(response.buffer, response.byteOffset);
  return ids.map((_, index) => ({
    ttl: view.getFloat64(16 * index),
    grantedTtl: view.getFloat64(16 * index + 8),
  }));
}
