/**
 * The requests that clients sent to a cluster and the responses that they received, as plain data.
 * The simulator and the real-process harness record histories, and the checkers in this directory
 * validate them. Nothing here reads a clock; times are part of the records.
 *
 * An operation is one request, sent once. A client that retries records each attempt as a separate
 * operation, since at-most-once execution could not be checked otherwise.
 *
 * `calledAt`, `endedAt` and `receivedAt` are positions in the total order of all recorded events: A
 * finished before B started if and only if `A.endedAt < B.calledAt`. Millisecond times come from
 * one monotonic clock per run (simulated or real) and are used only for lease checks.
 */

import type { ErrorCode, etcdserverpb, mvccpb } from "@kvorum/proto";

/**
 * Request and response types of each recorded method. A lease keep-alive is one message in each
 * direction.
 */
export interface Messages {
  Range: { request: etcdserverpb.RangeRequest; response: etcdserverpb.RangeResponse };
  Put: { request: etcdserverpb.PutRequest; response: etcdserverpb.PutResponse };
  DeleteRange: {
    request: etcdserverpb.DeleteRangeRequest;
    response: etcdserverpb.DeleteRangeResponse;
  };
  Txn: { request: etcdserverpb.TxnRequest; response: etcdserverpb.TxnResponse };
  Compact: { request: etcdserverpb.CompactionRequest; response: etcdserverpb.CompactionResponse };
  LeaseGrant: {
    request: etcdserverpb.LeaseGrantRequest;
    response: etcdserverpb.LeaseGrantResponse;
  };
  LeaseRevoke: {
    request: etcdserverpb.LeaseRevokeRequest;
    response: etcdserverpb.LeaseRevokeResponse;
  };
  LeaseKeepAlive: {
    request: etcdserverpb.LeaseKeepAliveRequest;
    response: etcdserverpb.LeaseKeepAliveResponse;
  };
  LeaseTimeToLive: {
    request: etcdserverpb.LeaseTimeToLiveRequest;
    response: etcdserverpb.LeaseTimeToLiveResponse;
  };
}

export type Method = keyof Messages;

/** A request that has not been sent yet. Messages are in decoded form, with every field present. */
export type Call = {
  [M in Method]: { readonly method: M; readonly request: Messages[M]["request"] };
}[Method];

/**
 * The outcome of an operation.
 * - `open`: still in flight.
 * - `done`: succeeded.
 * - `refused`: failed with an error that guarantees it had no effect.
 * - `unknown`: may have taken effect, or may do so later (timeout, lost connection, crash).
 */
export type Outcome = "open" | "done" | "rejected" | "unknown";

export interface OperationOf<M extends Method> {
  /** Index in History.operations. */
  readonly id: number;
  readonly client: number;
  /** The harness's name for the member that the request was sent to. */
  readonly member: string;
  readonly method: M;
  readonly request: Messages[M]["request"];
  readonly calledAt: number;
  readonly calledMs: number;
  /** Null if and only if the outcome is `open`. */
  endedAt: number | null;
  endedMs: number | null;
  outcome: Outcome;
  /** The response. Non-null if and only if the outcome is `done`. */
  response: Messages[M]["response"] | null;
  /**
   * The code of the error that the operation failed with, or null if there is no error or the error
   * is not in the error table.
   */
  errorCode: ErrorCode | null;
  /**
   * Human-readable cause of failure: the error message or the harness's action. Empty on success.
   */
  reason: string;
}

export type Operation = { [M in Method]: OperationOf<M> }[Method];

/** One response on a watch stream, as received. */
export interface WatchReceipt {
  readonly receivedAt: number;
  readonly receivedMs: number;
  readonly response: etcdserverpb.WatchResponse;
}

/**
 * One watcher on one stream of one member. The segment starts with the create request and ends when
 * the watcher is canceled or the stream closes. A stream-wide progress response (watch ID -1) is
 * recorded for every watcher on the stream.
 */
export interface WatchSegment {
  readonly member: string;
  /** The create request as sent. For a resumed watch, its start revision is the resume point. */
  readonly request: etcdserverpb.WatchCreateRequest;
  readonly calledAt: number;
  readonly calledMs: number;
  readonly receipts: WatchReceipt[];
  /** Why the segment closed, or null if it was still open at the end of the run. */
  endReason: string | null;
  endedAt: number | null;
}

/** One client's logical watch, across all its resumptions. */
export interface Watch {
  /** Index in History.watches. */
  readonly id: number;
  readonly client: number;
  /** The watch's segments. There is always at least one, and each resumption adds another. */
  readonly segments: WatchSegment[];
}

/** All events of one revision, in order. Their previous values are ignored. */
export interface CommittedRevision {
  readonly revision: number;
  readonly events: readonly mvccpb.Event[];
}

/**
 * A member's final log, or the events received by a recording watcher on all keys. Contains every
 * revision from `fromRevision` to `toRevision` inclusive, without gaps.
 */
export interface CommittedLog {
  readonly member: string;
  readonly fromRevision: number;
  readonly toRevision: number;
  readonly revisions: readonly CommittedRevision[];
}

/** A HashKV response. */
export interface MemberHash {
  readonly member: string;
  /** The hashed revision. */
  readonly revision: number;
  readonly compactRevision: number;
  readonly hash: number;
}

export interface History {
  /** All operations, in call order. */
  readonly operations: Operation[];
  readonly watches: Watch[];
  /** The logs that the harness could read at the end of the run. May be empty. */
  readonly committedLogs: CommittedLog[];
  readonly hashes: MemberHash[];
}

export function emptyHistory(): History {
  return { operations: [], watches: [], committedLogs: [], hashes: [] };
}
