/**
 * The interface through which recipes access the store. Each instance serves one caller: it uses
 * that caller's identity and works only until the caller cancels.
 */

import type { Init, etcdserverpb as pb } from "@kvorum/proto";

export interface RecipeCalls {
  /**
   * Throws if the caller has cancelled. It is needed if `txn` returns the result of a transaction
   * that was in flight at that time, so that the recipe can undo the transaction.
   */
  throwIfCanceled?(): void;
  /**
   * Reads a range. Like every method except `withdraw`, it rejects once the caller has cancelled.
   */
  range(request: Init<pb.RangeRequest>): Promise<pb.RangeResponse>;
  txn(request: Init<pb.TxnRequest>): Promise<pb.TxnResponse>;
  deleteRange(request: Init<pb.DeleteRangeRequest>): Promise<pb.DeleteRangeResponse>;
  /**
   * Yields each event once, in order, starting at `startRevision`. Breaking out of the loop cancels
   * the watch. The iteration finishes after a response with `canceled`, and throws once the caller
   * has cancelled.
   */
  watch(request: WatchStart): AsyncIterable<pb.WatchResponse>;
  /**
   * Runs a cleanup transaction even if the caller has cancelled. Never rejects: a key that cannot
   * be deleted expires with its lease.
   */
  withdraw(request: Init<pb.TxnRequest>): Promise<void>;
}

export type WatchStart = Pick<pb.WatchCreateRequest, "key" | "startRevision"> & {
  readonly rangeEnd?: Uint8Array;
};
