import { type Client, ClientError, lease as leases, retryWrite } from "@kvorum/transport";
import type { CallOptions } from "./options.ts";

/**
 * Grants a lease, and retries if a member fails. The client chooses the ID, so that a retry finds
 * the lease of an attempt whose response was lost instead of granting a second one.
 */
export async function grantLease(
  client: Client,
  ttlSeconds: number,
  options: CallOptions,
): Promise<{ readonly id: bigint; readonly ttlSeconds: number }> {
  const ID = crypto.getRandomValues(new BigUint64Array(1))[0]! >> 1n;
  const { result } = await retryWrite(client, options, async (call) => {
    try {
      const granted = await client.unary(leases.grant, { ID, TTL: Math.ceil(ttlSeconds) }, call);
      return { id: granted.ID, ttlSeconds: granted.TTL };
    } catch (error) {
      if (!(error instanceof ClientError) || error.code !== "LeaseExist") throw error;
      const { grantedTTL } = await client.unary(leases.timeToLive, { ID }, call);
      return { id: ID, ttlSeconds: grantedTTL };
    }
  });
  return result;
}
