/**
 * Admits requests to the Raft log, handling backpressure, IDs and timeouts. Client requests and
 * internal requests take the same path.
 */

import type { Clock } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { Backend } from "@kvorum/storage";
import { type Caller, RequestField, wrapRequest } from "@kvorum/store";
import type { Proposing, Waiter } from "../common/interfaces.ts";
import type { FlowLimits } from "../common/limits.ts";
import type { MemberMetrics } from "../common/member-metrics.ts";
import type { AppliedLog } from "./applied-log.ts";
import type { EffectLoop } from "./effect-loop.ts";
import type { PendingRequests, ProposalKind } from "./pending-requests.ts";
import { type RequestIds, requestIdOf } from "./request-ids.ts";

/** Encodes an entry with the given request ID. */
export type EntryEncoder = (id: { readonly prefix: number; readonly low: number }) => Uint8Array;

export interface ProposerOptions {
  readonly ids: RequestIds;
  readonly proposals: PendingRequests;
  readonly loop: EffectLoop;
  readonly appliedLog: Pick<AppliedLog, "markAutomatic">;
  readonly backend: Backend;
  readonly clock: Clock;
  readonly metrics: Pick<MemberMetrics, "proposalsFailed">;
  readonly maxRequestBytes: number;
  readonly limits: Pick<FlowLimits, "pendingBackendBytes" | "unappliedEntries">;
}

export class Proposer implements Proposing {
  readonly #options: ProposerOptions;

  constructor(options: ProposerOptions) {
    this.#options = options;
  }

  get isAccepting(): boolean {
    return this.#rejection() === null;
  }

  get pendingCount(): number {
    return this.#options.proposals.count;
  }

  /**
   * Proposes a request, locally or through the leader. The waiter is called once, possibly
   * synchronously.
   * @param caller - the identity to authorize when the entry is applied; null while auth is off.
   */
  propose(
    field: number,
    request: Uint8Array,
    waiter: Waiter,
    nowMs: number = this.#options.clock.monotonicMs(),
    caller: Caller | null = null,
  ): void {
    const { ids } = this.#options;
    const idLow = ids.nextLow();
    this.#add(idLow, wrapRequest(field, request, ids, idLow, caller), waiter, nowMs, field);
  }

  /**
   * Like `propose`, for entries with a different encoding.
   * @param maxBytes - overrides the request size limit.
   */
  proposeEntry(encode: EntryEncoder, waiter: Waiter, maxBytes?: number): void {
    const { ids, clock } = this.#options;
    const low = ids.nextLow();
    this.#add(
      low,
      encode({ prefix: ids.prefix, low }),
      waiter,
      clock.monotonicMs(),
      null,
      maxBytes,
    );
  }

  /**
   * Proposes an internal request and ignores the outcome. The caller retries later if necessary.
   * @param done - called when the request has been applied or has failed.
   */
  proposeQuietly(field: number, request: Uint8Array, done: () => void = () => {}): void {
    const encode: EntryEncoder = (id) => wrapRequest(field, request, id, id.low, null);
    this.proposeEntry(this.#automatic(encode), { settled: done, failed: done });
  }

  /**
   * Proposes only if this member is the leader, without forwarding or waiting for the outcome.
   * Urgent entries bypass the overload limits. Returns true if the entry is in the local log.
   */
  proposeAsLeader(encode: EntryEncoder, options: { readonly isUrgent?: boolean } = {}): boolean {
    return this.proposeAllAsLeader([encode], options);
  }

  /** Like `proposeAsLeader`, for several entries that are written together: all or none. */
  proposeAllAsLeader(
    encoders: readonly EntryEncoder[],
    { isUrgent = false }: { readonly isUrgent?: boolean } = {},
  ): boolean {
    const { ids, loop } = this.#options;
    const rejection = this.#rejection();
    if (rejection !== null && !(isUrgent && rejection.code === "TooManyRequests")) return false;
    return loop.proposeAsLeader(
      encoders.map((encode) => this.#automatic(encode)({ prefix: ids.prefix, low: ids.nextLow() })),
    );
  }

  /** Fails requests that the leader rejected because of overload. */
  rejected(requestIds: readonly bigint[]): void {
    const { proposals, metrics } = this.#options;
    for (const id of requestIds) {
      const waiter = proposals.takeRejected(id);
      if (waiter === null) continue;
      metrics.proposalsFailed.increment();
      waiter.failed(new RequestError("TooManyRequests"));
    }
  }

  /** Times out the requests proposed before `beforeMs`. These requests may still take effect. */
  expire(beforeMs: number, errorOf: (proposedMs: number, isQueued: boolean) => RequestError): void {
    const { proposals, metrics } = this.#options;
    metrics.proposalsFailed.add(proposals.expire(beforeMs, errorOf));
  }

  #automatic(encode: EntryEncoder): EntryEncoder {
    return (id) => {
      this.#options.appliedLog.markAutomatic(requestIdOf(id));
      return encode(id);
    };
  }

  #add(
    idLow: number,
    data: Uint8Array,
    waiter: Waiter,
    nowMs: number,
    field: number | null,
    maxBytes = this.#options.maxRequestBytes,
  ): void {
    const { proposals, loop, metrics } = this.#options;
    const rejection = this.#rejection();
    if (rejection !== null) {
      metrics.proposalsFailed.increment();
      waiter.failed(rejection);
      return;
    }
    if (data.length > maxBytes) {
      waiter.failed(new RequestError("RequestTooLarge"));
      return;
    }
    proposals.add(idLow, waiter, nowMs, kindOf(field, waiter));
    loop.propose(idLow, data);
  }

  #rejection(): RequestError | null {
    const { loop, backend, limits } = this.#options;
    if (loop.hasStopped) return new RequestError("Stopped");
    // Unflushed batches would accumulate in memory if the disk is too slow.
    if (backend.pendingBytes > limits.pendingBackendBytes) {
      return new RequestError("TooManyRequests");
    }
    const unapplied = loop.committedIndex - loop.appliedIndex;
    return unapplied > limits.unappliedEntries ? new RequestError("TooManyRequests") : null;
  }
}

function kindOf(field: number | null, { origin }: Waiter): ProposalKind {
  // A late alarm request could raise or clear an alarm after its cause has changed.
  return origin === undefined || field === RequestField.ALARM ? "unbindable" : "write";
}
