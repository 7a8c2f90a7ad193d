/**
 * What the gRPC services need of a member. The member implements it; service tests may bring
 * their own. Everything is called on the one thread of the member, outside apply.
 */

import type { UnaryCall } from "@kvorum/http2";
import type { ExportedDatabase, LargeReads, Leases, MemberStatus } from "@kvorum/member";
import type { etcdserverpb, RequestError, raftpb } from "@kvorum/proto";
import type { Answer, Caller, ReconfigurationView, Store } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { Callers } from "../auth/callers.ts";
import type { HeapBudget } from "../memory/heap-budget.ts";
import type { ClientRequests } from "./client-requests.ts";
import type { RequestTiming } from "./request-timing.ts";
import type { ResponseHeaders } from "./response-header.ts";

export interface ServedMember {
  readonly id: bigint;
  readonly store: Store;
  readonly headers: ResponseHeaders;
  readonly clientRequests: ClientRequests;
  readonly timing: RequestTiming;
  /** For ranges that `store.smallRange` refuses. */
  readonly reads: Pick<LargeReads, "serve">;
  readonly logger: Pick<Logger, "error" | "warn" | "info">;
  /** Who calls, and what they may do here. */
  readonly callers: Callers;
  /** Must admit every request that adds long-lived state to the heap. */
  readonly heap: Pick<HeapBudget, "admits" | "limitBytes">;
  /** Monotonic now. */
  readonly nowMs: number;
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  readonly isLearner: boolean;
  readonly hasLeader: boolean;
  /**
   * False after a pause of the process: somebody else may lead by now, and what only a leader may
   * say needs a read index first.
   */
  readonly isTicking: boolean;

  /** Ends the member: something was thrown that is no request's error. */
  fail(error: unknown): void;

  /** Term of the last applied entry. */
  readonly appliedTerm: number;

  /**
   * Proposes the client's own request bytes, which are copied, and answers the call with the
   * outcome of the entry: after it is durable on a majority and applied.
   * @param caller - whom the call comes from, for whom the entry is checked when it is applied;
   *   null while auth is off.
   */
  proposeCall(field: number, request: Uint8Array, call: UnaryCall, caller: Caller | null): void;

  /**
   * Proposes a request of the member's own, and calls back once. One that is not wanted any more is
   * not proposed after a wait for a leader.
   */
  propose(
    field: number,
    request: Uint8Array,
    settled: (
      ...outcome: [error: RequestError, answer: null] | [error: null, answer: Answer]
    ) => void,
    isWanted?: () => boolean,
  ): void;

  /**
   * True while a linearizable read may be answered at once: this member is the only voter and the
   * leader, and has applied everything that is committed. Otherwise use `afterReadIndex`.
   */
  readonly canReadNow: boolean;
  /** Calls back once, when what was committed at the time of the call is applied, or with why not. */
  afterReadIndex(callback: (error: RequestError | null) => void): void;

  /** Is there room for a write of this cost? Raises the NOSPACE alarm through the log if not. */
  admitWrite(costBytes: number): boolean;

  /** A watcher may have history to read, or a blocked one has room again. */
  wakeCatchUp(): void;

  nextLeaseId(): bigint;
  /** What only the leader knows of leases, wherever it is. */
  readonly leases: Pick<Leases, "renew" | "timeToLive">;

  /**
   * Proposes a change of the membership and calls back once with its verdict, when it is applied;
   * there is no timeout. Returns a function that gives up waiting.
   */
  proposeChange(
    change: Pick<raftpb.ConfChange, "type" | "nodeId" | "context">,
    settled: (error: RequestError | null) => void,
  ): () => void;
  /** --strict-reconfig-check. */
  readonly isReconfigurationStrict: boolean;
  reconfigurationView(): ReconfigurationView;
  /**
   * Makes a voter of a learner, here or through the leader; resolves with the new list.
   * @param credentials - a token that tells the leader who asks for it, "" for none
   */
  promote(id: bigint, credentials?: () => Promise<string>): Promise<readonly etcdserverpb.Member[]>;
  /** Calls back once `target` leads. Returns a function that gives up waiting. */
  transferLeadership(target: bigint, done: () => void): () => void;
  /**
   * The store as a bbolt file; to be closed. Rejects with a StorageError where it cannot be
   * written, and with the signal's reason once that is aborted.
   */
  exportDatabase(signal: AbortSignal): Promise<ExportedDatabase>;
  /** Unix time. */
  readonly wallMs: number;
  status(): MemberStatus;
  members(): readonly etcdserverpb.Member[];

  /** Server version, cluster version or null, storage version. */
  readonly versions: {
    readonly server: string;
    readonly cluster: string | null;
    readonly storage: string;
  };
  readonly quotaBackendBytes: number;
  /** Requests are served meanwhile. Rejects with a RequestError; the old file is then kept. */
  defragment(): Promise<void>;
}
