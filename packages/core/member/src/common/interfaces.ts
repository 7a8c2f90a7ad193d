/**
 * The interfaces of a member, grouped by concern. They are independent of gRPC, HTTP and sockets,
 * and are used by the server's services, the peer request handlers and the simulator. All calls
 * happen on the member's single thread, outside apply.
 */

import type { Requester } from "@kvorum/base";
import type { PeerLease, RenewalBatch } from "@kvorum/peer";
import type { etcdserverpb, RequestError, raftpb } from "@kvorum/proto";
import type {
  ApplyOutcome,
  Caller,
  KeyspaceOutcome,
  KeyspaceRequest,
  ReconfigurationView,
} from "@kvorum/store";

/** The client call that a request belongs to. */
export interface RequestOrigin {
  /** Identifies the connection. */
  readonly peer?: object;
  metadata(name: string): string | undefined;
  /** Called, possibly repeatedly, while the request is held. See `CallContext.markDeferred`. */
  markDeferred?(): void;
  readonly requester: Requester;
}

/** Selects the requests whose clients will retry on another member. */
export type RedirectFilter = (origin: RequestOrigin) => boolean;

/**
 * A member is *isolated* in every state except `connected`.
 * - `behind`: it reaches the leader, but is installing a snapshot, is far behind the leader's log,
 *   has a stalled disk, or falls behind because it is defragmenting.
 * - `cut off`: it has been out of contact with a leader for longer than a normal election.
 * - `lost`: it has been cut off for three election timeouts.
 */
export type IsolationState = "connected" | "behind" | "cut off" | "lost";

export interface IsolationView {
  readonly state: IsolationState;
  onChange(listener: () => void): void;
  /**
   * Calls `callback` once, on a tick in the state `lost`. Use it to end a wait for changes that this
   * member would not receive. Returns a function that unregisters the callback.
   */
  whenLost(callback: () => void): () => void;
}

/** Receives the result of a proposal. Exactly one of the two methods is called, once. */
export interface Waiter {
  /** False once the caller has canceled, in which case the request need not be proposed. */
  readonly isWanted?: boolean;
  readonly origin?: RequestOrigin | undefined;
  /** @param data - the data of the applied entry. */
  settled(outcome: ApplyOutcome, data?: Uint8Array | null): void;
  failed(error: RequestError): void;
}

export interface Proposing {
  /** False while overload or shutdown rejects new requests. */
  readonly isAccepting: boolean;
  /** Number of requests waiting for their entries to be applied. */
  readonly pendingCount: number;
  /**
   * Proposes a request, locally or through the leader. The request bytes are copied. The waiter is
   * called once, possibly synchronously. It receives the outcome after the entry is durable on a
   * majority and applied.
   * @param caller - the identity to authorize when the entry is applied; null while auth is off.
   */
  propose(
    field: number,
    request: Uint8Array,
    waiter: Waiter,
    nowMs?: number,
    caller?: Caller | null,
  ): void;
}

/** Writes of the v2 API. */
export interface KeyspaceWriting {
  /** Calls `settled` once. A request canceled while waiting for a leader is not proposed. */
  propose(
    request: KeyspaceRequest,
    settled: KeyspaceSettled,
    isWanted?: () => boolean,
    origin?: RequestOrigin,
  ): void;
}

/** Receives either the outcome of a v2 request or the error with which the proposal failed. */
export type KeyspaceSettled = (
  ...outcome: [error: RequestError, outcome: null] | [error: null, outcome: KeyspaceOutcome]
) => void;

export interface Reading {
  /**
   * True while a linearizable read may be served immediately: this member is the only voter and the
   * leader, and has applied all committed entries. Otherwise use `afterReadIndex`.
   */
  readonly canReadNow: boolean;
  /**
   * Calls `callback` once all entries that were committed at the time of the call have been
   * applied. If the read index request fails, `callback` receives the error instead. It is called
   * only once.
   */
  afterReadIndex(callback: (error: RequestError | null) => void, origin?: RequestOrigin): void;
}

export interface Leading {
  readonly isLeader: boolean;
  /** Whether this member knows of a leader. */
  readonly hasLeader: boolean;
  /** True if this member is a learner, which does not vote. */
  readonly isLearner: boolean;
  /**
   * Whether a leader is known, or was lost so recently that an election is probably in progress.
   * Requests that require a leader are accepted while this is true, and wait for the next leader.
   */
  readonly expectsLeader: boolean;
  /**
   * Time since the last contact with a leader, sampled at each tick. Infinity before the first
   * contact.
   */
  readonly leaderSilenceMs: number;
}

export interface Membership {
  list(): readonly etcdserverpb.Member[];
  /** --strict-reconfig-check. */
  readonly isStrict: boolean;
  /** The cluster state that strict reconfiguration checks use. */
  view(): ReconfigurationView;
  /**
   * Proposes a change and calls `settled` once with the result. A change succeeds when it is
   * applied and survives a crash of this member. There is no timeout. Returns a function that cancels
   * the wait.
   */
  propose(
    change: Pick<raftpb.ConfChange, "type" | "nodeId" | "context">,
    settled: (error: RequestError | null) => void,
  ): () => void;
}

/** Lease operations that only the leader can serve; forwarded to it if necessary. */
export interface Leases {
  /** Whether concurrent renewals share round trips. If not, each one occupies a peer connection. */
  readonly isBatching: boolean;
  /**
   * Renews a lease synchronously and returns its TTL in seconds, if this member is the only voter.
   * Returns null if the caller must use `renew`.
   */
  renewNow(id: bigint): number | null;
  /** Resolves with the granted TTL in seconds. */
  renew(id: bigint, isWanted: () => boolean): Promise<number>;
  timeToLive(
    query: { readonly id: bigint; readonly keys: boolean },
    isWanted: () => boolean,
  ): Promise<PeerLease>;
  /** Like `renew`, for a request forwarded by a peer that considers this member the leader. */
  renewHere(id: bigint): Promise<number>;
  renewBatchHere(batch: RenewalBatch): Promise<readonly number[]>;
  timeToLiveHere(query: { readonly id: bigint; readonly keys: boolean }): Promise<PeerLease>;
}
