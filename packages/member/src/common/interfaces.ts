/**
 * What others may ask of a member, by concern. None of it knows of gRPC, HTTP or sockets: the
 * server's services, the handlers of peers' requests and the simulator all come this way.
 * Everything is called on the one thread of the member, outside apply.
 */

import type { PeerLease } from "@kvorum/peer";
import type { etcdserverpb, RequestError, raftpb } from "@kvorum/proto";
import type {
  ApplyOutcome,
  Caller,
  KeyspaceOutcome,
  KeyspaceRequest,
  ReconfigurationView,
} from "@kvorum/store";

/** Receives the result of a proposal. Exactly one of the two methods is called, once. */
export interface Waiter {
  /** False once the caller has canceled, so that the request need not be proposed. */
  readonly isWanted?: boolean;
  settled(outcome: ApplyOutcome): void;
  failed(error: RequestError): void;
}

export interface Proposing {
  /** Requests that wait for their entries. */
  readonly pendingCount: number;
  /**
   * Proposes a request, here or through the leader; its bytes are copied. The waiter is called
   * once, perhaps at once: with the outcome, after the entry is durable on a majority and applied.
   * @param caller - whom the entry is checked for when it is applied; null while auth is off.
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
  /** Calls back once. One that is not wanted any more is not proposed after a wait for a leader. */
  propose(request: KeyspaceRequest, settled: KeyspaceSettled, isWanted?: () => boolean): void;
}

/** Gets what the v2 API answers, or why there is no answer. */
export type KeyspaceSettled = (
  ...outcome: [error: RequestError, outcome: null] | [error: null, outcome: KeyspaceOutcome]
) => void;

export interface Reading {
  /**
   * True while a linearizable read may be answered at once: this member is the only voter and the
   * leader, and has applied everything that is committed. Otherwise use `afterReadIndex`.
   */
  readonly canReadNow: boolean;
  /** Calls back once, when what was committed at the time of the call is applied, or with why not. */
  afterReadIndex(callback: (error: RequestError | null) => void): void;
}

export interface Leading {
  readonly isLeader: boolean;
  /** Some member leads, as far as this one knows. */
  readonly hasLeader: boolean;
  /** This member has no vote. */
  readonly isLearner: boolean;
  /**
   * False after a pause of the process: somebody else may lead by now, and what only a leader may
   * say needs a read index first.
   */
  readonly isTicking: boolean;
  /** Time since the last contact with a leader, sampled at each tick. Infinite before the first. */
  readonly leaderSilenceMs: number;
}

export interface Membership {
  list(): readonly etcdserverpb.Member[];
  /** --strict-reconfig-check. */
  readonly isStrict: boolean;
  /** What strict checks judge a change by. */
  view(): ReconfigurationView;
  /**
   * Proposes a change and calls back once with its verdict, when it is applied; there is no
   * timeout. Returns a function that gives up waiting.
   */
  propose(
    change: Pick<raftpb.ConfChange, "type" | "nodeId" | "context">,
    settled: (error: RequestError | null) => void,
  ): () => void;
}

/** What only the leader knows of leases, wherever it is. */
export interface Leases {
  /** Resolves with the granted TTL in seconds. */
  renew(id: bigint, isWanted: () => boolean): Promise<number>;
  timeToLive(
    question: { readonly id: bigint; readonly keys: boolean },
    isWanted: () => boolean,
  ): Promise<PeerLease>;
  /** As `renew`, for another member that takes this one for the leader. */
  renewHere(id: bigint): Promise<number>;
  timeToLiveHere(question: { readonly id: bigint; readonly keys: boolean }): Promise<PeerLease>;
}
