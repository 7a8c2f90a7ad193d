/**
 * The interface that the gRPC services need from a member. Service tests may supply a fake. All
 * calls are made on the member's single thread, outside apply.
 */

import type { UnaryCall } from "@kvorum/http2";
import type { LargeReads, Leases, MemberStatus, StreamedDatabase } from "@kvorum/member";
import type { etcdserverpb, RequestError, raftpb } from "@kvorum/proto";
import type { Caller, ReconfigurationView, Store, StoreResponse } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { Callers } from "../auth/callers.ts";
import type { HeapBudget } from "../memory/heap-budget.ts";
import type { ClientRequests } from "../metrics/client-requests.ts";
import type { RequestTiming } from "../metrics/request-timing.ts";
import type { Redirects } from "../redirects/redirects.ts";
import type { RetryTimers } from "../redirects/retry-timers.ts";
import type { Withdrawals } from "../redirects/withdrawals.ts";
import type { ResponseHeaders } from "./response-header.ts";

export interface ServedMember {
  readonly id: bigint;
  readonly store: Store;
  readonly headers: ResponseHeaders;
  readonly clientRequests: ClientRequests;
  readonly redirects: Redirects;
  readonly retryTimers: Pick<RetryTimers, "after">;
  readonly withdrawals: Pick<Withdrawals, "withdraw">;
  readonly timing: RequestTiming;
  /** Serves ranges that are too large for `store.smallRange`. */
  readonly reads: Pick<LargeReads, "serve">;
  readonly logger: Pick<Logger, "error" | "warn" | "info">;
  /** Identifies and authorizes callers. */
  readonly callers: Callers;
  /**
   * The heap budget. Every request that adds long-lived state to the heap must pass this admission
   * check first.
   */
  readonly heap: Pick<HeapBudget, "admits" | "limitBytes">;
  /** The current monotonic time. */
  readonly nowMs: number;
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  readonly isLearner: boolean;
  readonly isLeader: boolean;
  readonly hasLeader: boolean;
  /** Whether calls that require a leader are accepted. Stays true during a short election. */
  readonly expectsLeader: boolean;

  /** Stops the member after an unexpected error, which is any error other than a request error. */
  fail(error: unknown): void;

  /** Term of the last applied entry. */
  readonly appliedTerm: number;

  /**
   * Proposes a copy of the client's request bytes, re-encoded if other etcd releases could decode them
   * differently. Responds to the call with the entry's outcome
   * once the entry is durable on a majority and applied.
   * @param caller - the caller against which the entry is authorized at apply time, or null if auth
   *   is disabled.
   * @throws DecodeError if Go etcd would reject the bytes as malformed.
   */
  proposeCall(field: number, request: Uint8Array, call: UnaryCall, caller: Caller | null): void;

  /**
   * Proposes an internal request and calls `settled` once. If the request has to wait for a leader,
   * it is proposed only if the caller still needs it when a leader is available.
   */
  propose(
    field: number,
    request: Uint8Array,
    settled: (
      ...outcome: [error: RequestError, response: null] | [error: null, response: StoreResponse]
    ) => void,
    isWanted?: () => boolean,
  ): void;

  /**
   * True if a linearizable read can be served immediately: this member is the leader and only
   * voter, and has applied all committed entries. Otherwise use `afterReadIndex`.
   */
  readonly canReadNow: boolean;
  /**
   * Calls back once everything that was committed at the time of the call has been applied. On
   * failure, calls back with the error instead. The callback runs exactly once.
   * @param call - a call without effects so far. An isolated member may redirect it instead of
   *   calling back.
   * @param request - see `Redirects.takes`.
   */
  afterReadIndex(
    callback: (error: RequestError | null) => void,
    call?: UnaryCall,
    request?: Uint8Array,
  ): void;

  /**
   * Returns whether the quota allows a write of `costBytes`. If it does not, raises the NOSPACE
   * alarm through the Raft log.
   */
  admitWrite(costBytes: number): boolean;

  /**
   * Signals that a watcher may have history to read, or that a blocked watcher can accept events
   * again.
   */
  wakeCatchUp(): void;

  nextLeaseId(): bigint;
  /**
   * Lease operations that only the leader can serve. They are forwarded if this member is not the
   * leader.
   */
  readonly leases: Pick<Leases, "isBatching" | "renewNow" | "renew" | "timeToLive">;

  /**
   * Proposes a membership change and calls back once with the result when it is applied. There is
   * no timeout. Returns a function that cancels the wait.
   */
  proposeChange(
    change: Pick<raftpb.ConfChange, "type" | "nodeId" | "context">,
    settled: (error: RequestError | null) => void,
  ): () => void;
  /** --strict-reconfig-check. */
  readonly isReconfigurationStrict: boolean;
  reconfigurationView(): ReconfigurationView;
  /**
   * Promotes a learner to voter, locally or through the leader. Resolves with the new member list.
   * @param credentials - provides a token that identifies the caller to the leader, or "" if there
   *   is none
   */
  promote(id: bigint, credentials?: () => Promise<string>): Promise<readonly etcdserverpb.Member[]>;
  /** Calls back once `target` is the leader. Returns a function that cancels the wait. */
  transferLeadership(target: bigint, done: () => void): () => void;
  /**
   * Exports the store as a bbolt file, which the caller must close. Rejects with a StorageError if
   * the file cannot be written. If `signal` is aborted, rejects with the signal's reason.
   */
  exportDatabase(signal: AbortSignal, withV2?: boolean): Promise<StreamedDatabase>;
  /** Unix time. */
  readonly wallMs: number;
  status(): MemberStatus;
  members(): readonly etcdserverpb.Member[];

  /** The server, cluster and storage versions. The cluster version may be null. */
  readonly versions: {
    readonly server: string;
    readonly cluster: string | null;
    readonly storage: string;
  };
  readonly quotaBackendBytes: number;
  /** Whether a member runs, or could be restarted with, Go etcd older than 3.7. */
  readonly mayHaveGoBefore37: boolean;
  /**
   * Defragments the store while requests continue to be served. On failure, rejects with a
   * RequestError and keeps the old file.
   */
  defragment(): Promise<void>;
  /**
   * Gives a pending compaction a short time to finish. Call it before `defragment`, which would
   * otherwise copy records that are about to be deleted.
   */
  drainCompaction(): Promise<void>;
}
