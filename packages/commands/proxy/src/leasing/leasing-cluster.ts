/** The cluster operations that the leasing layer needs. */

import type { CallContext } from "@kvorum/http2";
import type { Init } from "@kvorum/proto";
import { kv, type Method, type WatchResponse } from "@kvorum/transport";
import type { KeyRange } from "../grpc/key-range.ts";

/**
 * The Txn method for idempotent transactions. Such a transaction detects whether it has already
 * been applied, so it may be retried if the response was lost.
 */
export const REPEATABLE_TXN = { ...kv.txn, kind: "read" } as const;

export interface LeasingCluster {
  /**
   * Calls the KV service, with keys as clients see them. Read methods are retried if the response
   * was lost.
   *
   * @param call - the client call whose permissions and deadline apply; null for the proxy's own
   *   requests
   * @throws ClientError
   */
  kv<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    call: CallContext | null,
  ): Promise<Response>;
  /** @throws ClientError */
  grantLease(ttlSeconds: number): Promise<{ readonly id: bigint; readonly ttlSeconds: number }>;
  /**
   * Renews a lease and returns its TTL in seconds, or 0 if the lease no longer exists.
   *
   * @throws ClientError
   */
  renewLease(id: bigint): Promise<number>;
  /**
   * Revokes a lease, which deletes the keys attached to it.
   *
   * @throws ClientError
   */
  revokeLease(id: bigint): Promise<void>;
  /**
   * Watches `keys`. The first response confirms that the watch was created. Iteration finishes when
   * the cluster cancels the watch.
   *
   * @param startRevision - 0 to start at the current revision
   * @throws ClientError
   */
  watch(keys: KeyRange, startRevision: number): RecordWatch;
}

export interface RecordWatch extends AsyncIterable<WatchResponse> {
  /** Requests a progress notification, which is sent even if there are no events. */
  requestProgress(): void;
  cancel(): void;
}
