/**
 * The backend quota. Computes the cost of a request and checks whether it fits (docs/spec/api.md
 * 11.4). The database size differs between members, so it must not influence how an entry changes
 * the state. It determines only whether the member raises NOSPACE.
 */

import type { etcdserverpb } from "@kvorum/proto";
import type { Backend } from "../backend-port.ts";

/** etcd's default, used if the configured quota is 0. */
export const DEFAULT_QUOTA_BYTES: number = 2 * 1024 * 1024 * 1024;

const PUT_OVERHEAD_BYTES = 256;
export const LEASE_GRANT_COST_BYTES = 64;

export function putCost(request: etcdserverpb.PutRequest): number {
  return putCostOf({ keyBytes: request.key.length, valueBytes: request.value.length });
}

export function putCostOf(sizes: { keyBytes: number; valueBytes: number }): number {
  return PUT_OVERHEAD_BYTES + sizes.keyBytes + sizes.valueBytes;
}

/**
 * Returns the cost of the more expensive branch, including nested transactions; 0 if there are no
 * puts.
 */
export function txnCost(request: etcdserverpb.TxnRequest): number {
  return Math.max(branchCost(request.success), branchCost(request.failure));
}

function branchCost(ops: readonly etcdserverpb.RequestOp[]): number {
  let cost = 0;
  for (const op of ops) {
    if (op.requestPut !== null) cost += putCost(op.requestPut);
    else if (op.requestTxn !== null) cost += txnCost(op.requestTxn);
  }
  return cost;
}

export class Quota {
  /** The quota in bytes, or Infinity if it is disabled. */
  readonly limitBytes: number;
  readonly #backend: Backend;

  /** @param configuredBytes - 0 selects the default; a negative value disables the quota. */
  constructor(backend: Backend, configuredBytes: number) {
    this.#backend = backend;
    this.limitBytes =
      configuredBytes < 0
        ? Number.POSITIVE_INFINITY
        : configuredBytes === 0
          ? DEFAULT_QUOTA_BYTES
          : configuredBytes;
  }

  /**
   * Whether a request of this cost fits, given the size of the database at its last commit. The
   * size cannot be predicted from request costs, because even a small write adds whole pages while
   * a reader pins the old pages.
   */
  allows(costBytes: number): boolean {
    return costBytes === 0 || this.#backend.sizeBytes + costBytes < this.limitBytes;
  }
}
