/**
 * A view of a store for export to Go members, with each lease's checkpointed remaining TTL removed.
 * With etcd's default flags, Go members initialize a lease from the checkpoint but do not clear the
 * checkpoint on renewal. The lease would then expire despite being renewed.
 */

import { DecodeError, leasepb } from "@kvorum/proto";
import type { BackendView } from "../backend/backend-port.ts";

export function exportedView(view: Pick<BackendView, "scan">): Pick<BackendView, "scan"> {
  return {
    scan: (bucket, range, visit) =>
      view.scan(
        bucket,
        range,
        bucket === "lease" ? (key, value) => visit(key, withoutRemainingTime(value)) : visit,
      ),
  };
}

function withoutRemainingTime(value: Uint8Array): Uint8Array {
  try {
    const lease = leasepb.decodeLease(value);
    return lease.RemainingTTL === 0 ? value : leasepb.encodeLease({ ...lease, RemainingTTL: 0 });
  } catch (error) {
    // Export the record unchanged and let its reader report the error.
    if (error instanceof DecodeError) return value;
    throw error;
  }
}
