/**
 * The interface between the apply path and auth: permission checks before each request, and the
 * auth requests in the log (fields 1000 to 1204). Implemented by `src/auth`.
 *
 * As in etcd, compactions and alarms are checked by the proposing member rather than here, because
 * members also propose them internally, without a user.
 */

import type { etcdserverpb } from "@kvorum/proto";
import type { Caller } from "../log-entry/entry-parser.ts";
import type { PutFields } from "../mvcc/mvcc-store.ts";

/**
 * The auth operations that the apply path uses. Every check throws a RequestError if the caller
 * lacks permission.
 */
export interface AuthLayer {
  /** Whether auth is enabled. If false, no check is called. */
  readonly isEnabled: boolean;
  checkPut(caller: Caller, put: PutFields): void;
  checkRange(caller: Caller, request: etcdserverpb.RangeRequest): void;
  checkDeleteRange(caller: Caller, request: etcdserverpb.DeleteRangeRequest): void;
  checkTxn(caller: Caller, request: etcdserverpb.TxnRequest): void;
  checkLeaseRevoke(caller: Caller, id: bigint): void;
  /** Incremental version of `checkLeaseRevoke` for a lease with many keys. */
  checkRevokedKeys(
    caller: Caller,
    keys: readonly string[],
    stepKeys: number,
  ): Generator<void, void>;
  /**
   * Executes the auth request with this InternalRaftRequest field number, including its permission
   * check. Returns the response body without its header.
   * @param place - the entry's index, and the monotonic time (used only for token expiry).
   */
  apply(
    field: number,
    body: Uint8Array,
    caller: Caller,
    place: { readonly index: number; readonly nowMs: number },
  ): Uint8Array;
}
