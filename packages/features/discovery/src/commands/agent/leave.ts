/**
 * Records that a host leaves, so that the end of its lease is not a failure. The agent may write only
 * its node's key, so that key is the marker. It moves to a lease that outlives the agent, and the
 * members delete it with their copies.
 */

import { referencedTimers } from "@kvorum/base/system";
import { decodeNode, type NodeRecord, nodeKey, retainedNodeKey } from "@kvorum/catalog";
import type { Etcd, Lease } from "@kvorum/library";
import { ClientError, pause } from "@kvorum/transport";
import type { Log } from "./retry.ts";

const LEAVE_TIMEOUT_MS = 5000;
const POLL_INTERVAL_MS = 20;
const MARKER_TTL_SECONDS = 3600;

/** Rejects if the host may stay as failed. */
export async function announceLeave(
  etcd: Etcd,
  name: string,
  lease: Lease,
  log: Log,
): Promise<void> {
  const signal = AbortSignal.timeout(LEAVE_TIMEOUT_MS);
  const marker = await etcd
    .expiringLease(MARKER_TTL_SECONDS, { signal })
    .catch((error: unknown) => {
      // A member may reject new leases. The marker then lasts only as long as the agent.
      if (error instanceof ClientError && !signal.aborted) return lease.id;
      throw error;
    });
  const isMarked = await mark(etcd, name, { from: lease.id, to: marker }, signal);
  try {
    while (isMarked && (await etcd.entry(retainedNodeKey(name), { signal })) !== null) {
      await pause(POLL_INTERVAL_MS, signal, referencedTimers);
    }
    if (marker === lease.id) return;
    // The services must not outlive the node's checks, or those of a critical host would pass.
    await lease.release({ signal });
    await etcd.revoke(marker, { signal });
  } catch (error) {
    if (marker === lease.id) throw error;
    log(`the members will finish deregistering the node: ${(error as Error).message}`);
  }
}

/** Returns false if the node's key is missing, or belongs to another agent. */
async function mark(
  etcd: Etcd,
  name: string,
  leases: { readonly from: bigint; readonly to: bigint },
  signal: AbortSignal,
): Promise<boolean> {
  const key = nodeKey(name);
  for (;;) {
    const entry = await etcd.entry(key, { signal });
    if (entry?.lease !== leases.from) return false;
    const { address, metadata, checks } = decodeNode(entry.value);
    const record: NodeRecord = { address, metadata, checks, isAgentless: true, hasLeft: true };
    const put = { put: key, value: JSON.stringify(record), lease: leases.to };
    const spec = { if: [{ key, revision: entry.revision }], do: [put] };
    if ((await etcd.transaction(spec, { signal })).succeeded) return true;
  }
}
