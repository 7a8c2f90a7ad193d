/**
 * Exactly-once writes. A transaction also creates a receipt, a key with a random name, from which a
 * retry learns whether an earlier attempt was applied. Revoking the receipt's lease deletes it, and
 * makes any attempt that is still in flight fail.
 */

import { must } from "@kvorum/base/options";
import type { Key } from "../keys.ts";
import { CLEANUP_TIMEOUT_MS, DEFAULT_TTL_SECONDS } from "../limits.ts";
import type { CallOptions } from "../options.ts";
import type { Store } from "../store.ts";
import type { Condition, LeaseReference } from "../transaction.ts";

/** Options for `new Counter()`, `new Topic()` and `new Notice()`. */
export interface ReceiptOptions {
  /**
   * Makes each write complete exactly once even if a member fails during the call. A write then keeps a
   * temporary key under this prefix, and takes two more requests. By default such a write rejects
   * with the outcome `"may have happened"`.
   */
  readonly receiptPrefix?: string;
}

/** @internal */
export const receiptRules = { receiptPrefix: must.string } as const;

/**
 * Puts a value if the conditions pass. Returns the revision of the write, or null if they fail.
 *
 * @internal
 */
type PutOnce<Value> = (
  put: { readonly put: Key; readonly value: Value; readonly lease?: LeaseReference },
  conditions?: readonly Condition<Uint8Array>[],
) => Promise<number | null>;

/**
 * Runs `work`, of whose puts at most one is applied.
 *
 * @internal
 */
export async function withReceipt<Value, Result>(
  store: Store<Value>,
  prefix: string,
  call: CallOptions,
  work: (putOnce: PutOnce<Value>) => Promise<Result>,
): Promise<Result> {
  const key = prefix + crypto.randomUUID();
  const lease = await store.lease(DEFAULT_TTL_SECONDS, call);
  const receipt = { put: key, value: new Uint8Array(0), lease };
  try {
    return await work(async (put, conditions = []) => {
      const spec = {
        if: [{ key, exists: false }, ...conditions],
        do: [{ ...put, value: store.encode(put.value) }, receipt, { get: key }],
        else: [{ get: key }],
      } as const;
      const { result, ambiguous } = await store.bytes().retrying().transact(spec, call);
      const found = result.succeeded ? result.results[2] : result.results[0];
      // The receipt of an earlier attempt may have expired with the lease.
      if (found === null && ambiguous !== null && !lease.isAlive) throw ambiguous;
      return found?.revision ?? null;
    });
  } finally {
    await lease.release({ ...call, timeoutMs: CLEANUP_TIMEOUT_MS }).catch(() => {
      // The lease is no longer renewed, so the receipt expires.
    });
  }
}
