/**
 * A view of a store for export to Go members. It omits the checkpointed remaining TTL of each
 * lease. With etcd's default flags, a Go member initializes a lease from its checkpoint, but does
 * not clear the checkpoint on renewal. A lease with a checkpoint would therefore expire even though
 * it is renewed.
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
    // Export the malformed record unchanged. The program that reads the export reports the error.
    if (error instanceof DecodeError) return value;
    throw error;
  }
}
