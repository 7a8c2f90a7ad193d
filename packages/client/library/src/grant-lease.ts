import { type Client, ClientError, lease as leases, retryWrite } from "@kvorum/transport";
import { CLEANUP_TIMEOUT_MS } from "./limits.ts";
import type { CallOptions } from "./options.ts";

/**
 * Grants a lease, and retries if a member fails. The client chooses the ID, so that it can revoke
 * the lease of an attempt whose response was lost.
 *
 * Each attempt has a new ID. A delayed attempt could otherwise recreate the lease after its release,
 * and the recipes rely on a released lease to make their delayed writes fail.
 */
export async function grantLease(
  client: Client,
  ttlSeconds: number,
  options: CallOptions,
): Promise<{ readonly id: bigint; readonly ttlSeconds: number }> {
  const abandoned: bigint[] = [];
  const { result } = await retryWrite(client, options, async (call) => {
    const ID = crypto.getRandomValues(new BigUint64Array(1))[0]! >> 1n;
    try {
      return await client.unary(leases.grant, { ID, TTL: Math.ceil(ttlSeconds) }, call);
    } catch (error) {
      if (error instanceof ClientError && error.outcome === "may have happened") abandoned.push(ID);
      throw error;
    }
  });
  // A request between the attempts would take the turn of the endpoint that the retry needs.
  void revokeAbandoned(client, abandoned);
  return { id: result.ID, ttlSeconds: result.TTL };
}

async function revokeAbandoned(client: Client, ids: readonly bigint[]): Promise<void> {
  try {
    for (const id of ids) await revokeLease(client, id, { timeoutMs: CLEANUP_TIMEOUT_MS });
  } catch {
    // These leases have no keys, and expire by themselves.
  }
}

/** Revokes a lease, and retries if a member fails. Also succeeds if there is no such lease. */
export async function revokeLease(client: Client, ID: bigint, options: CallOptions): Promise<void> {
  try {
    await retryWrite(client, options, (call) => client.unary(leases.revoke, { ID }, call));
  } catch (error) {
    if (!(error instanceof ClientError) || error.code !== "LeaseNotFound") throw error;
  }
}
