import { type Client, ClientError, lease as leases, retryWrite } from "@kvorum/transport";
import type { CallOptions } from "./options.ts";

/**
 * Grants a lease, and retries if a member fails. The client chooses the ID, so that a retry can
 * revoke the lease of an attempt whose response was lost.
 *
 * Each attempt has a new ID. A delayed attempt could otherwise recreate the lease after its release,
 * and the recipes rely on a released lease to make their delayed writes fail.
 */
export async function grantLease(
  client: Client,
  ttlSeconds: number,
  options: CallOptions,
): Promise<{ readonly id: bigint; readonly ttlSeconds: number }> {
  let abandonedId: bigint | null = null;
  const { result } = await retryWrite(client, options, async (call) => {
    if (abandonedId !== null) await revokeIfExists(client, abandonedId, call);
    const ID = crypto.getRandomValues(new BigUint64Array(1))[0]! >> 1n;
    try {
      const granted = await client.unary(leases.grant, { ID, TTL: Math.ceil(ttlSeconds) }, call);
      return { id: granted.ID, ttlSeconds: granted.TTL };
    } catch (error) {
      const mayExist = error instanceof ClientError && error.outcome === "may have happened";
      abandonedId = mayExist ? ID : null;
      throw error;
    }
  });
  return result;
}

/** Revokes a lease, and also succeeds if there is no such lease. */
export async function revokeIfExists(
  client: Client,
  ID: bigint,
  options: CallOptions,
): Promise<void> {
  try {
    await client.unary(leases.revoke, { ID }, options);
  } catch (error) {
    if (!(error instanceof ClientError) || error.code !== "LeaseNotFound") throw error;
  }
}
