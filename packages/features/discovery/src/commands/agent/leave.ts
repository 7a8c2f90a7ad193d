/** Withdraws a node's request to be retained, so that the end of its lease is not a failure. */

import { systemTimers } from "@kvorum/base/system";
import { decodeNode, nodeKey, retainedNodeKey } from "@kvorum/catalog";
import { pause } from "@kvorum/client";
import type { Etcd, Lease } from "@kvorum/library";

const LEAVE_TIMEOUT_MS = 5000;
const POLL_INTERVAL_MS = 20;

/** Resolves when the members have deleted their copies of the node and its services. */
export async function announceLeave(etcd: Etcd, name: string, lease: Lease): Promise<void> {
  const signal = AbortSignal.timeout(LEAVE_TIMEOUT_MS);
  const key = nodeKey(name);
  for (;;) {
    const entry = await etcd.entry(key, { signal });
    if (entry?.lease !== lease.id) return;
    const { isRetained, ...record } = decodeNode(entry.value);
    if (isRetained) {
      const put = { put: key, value: JSON.stringify(record), lease };
      await etcd.transaction({ if: [{ key, revision: entry.revision }], do: [put] }, { signal });
    } else if ((await etcd.entry(retainedNodeKey(name), { signal })) == null) return;
    else await pause(POLL_INTERVAL_MS, signal, systemTimers);
  }
}
