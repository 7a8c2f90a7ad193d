/**
 * Calls that one service makes to another on behalf of a client. These inner calls use the client's
 * identity and the regular handlers, and are canceled when the client's call is canceled. They skip
 * the admission checks (gates), metrics and interceptors, which the outer call has already passed.
 * Cleanup calls use the system identity, because the client's token may have expired or its
 * permissions may have been revoked.
 */

import { assert, MEMBER_REQUESTER } from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import type { CallContext, CancelReason, GrpcRoutes, Peer, Route } from "@kvorum/http2";
import type { RecipeCalls, WatchStart } from "@kvorum/locks";
import { GrpcStatus, type Init, etcdserverpb as pb, RequestError } from "@kvorum/proto";
import type { Waiter } from "../auth/callers.ts";
import type { GrpcMember } from "./grpc-member.ts";
import { INNER_RETRY_PAUSE_MS, REVOKE_ATTEMPTS } from "./limits.ts";
import { LocalCall, LocalCallError, type LocalCallOrigin } from "./local-call.ts";

const KV = "/etcdserverpb.KV";
/** The metadata that identifies the caller. */
const IDENTITY = ["token", "authorization", "grpcgateway-accept"] as const;

export interface LocalCallsOptions {
  /** If true, a read that finds no leader waits for the next leader instead of failing. */
  readonly waitsForLeader: boolean;
  /** Whether the outer call is a Lock or Campaign, whose first transaction enqueues a waiter. */
  readonly isQueuing: boolean;
  /** Grants every permission to calls from the given peer. */
  readonly trust: (peer: Peer) => void;
  readonly member: Pick<GrpcMember, "callers" | "nowMs" | "retryTimers" | "withdrawals">;
}

export class LocalCalls implements RecipeCalls {
  /** The client's call, on whose behalf the inner calls are made. */
  readonly outer: CallContext;
  readonly #routes: GrpcRoutes;
  readonly #options: LocalCallsOptions;
  readonly #identity = new Map<string, string>();
  readonly #metadata = (name: string): string | undefined => this.#identity.get(name);
  readonly #open = new Set<InnerCall>();
  #ended: RequestError | null = null;
  #endedMs: number | undefined;
  /** Undefined until the first transaction of a Lock or Campaign. */
  #waiter: Waiter | null | undefined;
  /** Called when the outer call is canceled. */
  onEnd: () => void = () => {};

  /** Registers a cancel callback on the outer call, which supports only one such callback. */
  constructor(routes: GrpcRoutes, outer: CallContext, options: LocalCallsOptions) {
    this.#routes = routes;
    this.outer = outer;
    this.#options = options;
    // Copy the metadata now, because it is unavailable once the outer call has finished.
    for (const name of IDENTITY) {
      const value = outer.metadata(name);
      if (value !== undefined) this.#identity.set(name, value);
    }
    outer.onCancel((reason) => this.end(reason));
  }

  /**
   * Cancels the calls in progress and rejects new ones. A transaction that Raft has already seen still
   * returns its result, so that a key that it created can be withdrawn.
   */
  end(reason: CancelReason): void {
    this.#ended ??= new RequestError(
      reason === "deadline" ? "ContextDeadlineExceeded" : "ContextCanceled",
    );
    this.#endedMs ??= this.#options.member.nowMs;
    for (const call of this.#open) {
      if (call.path === `${KV}/Txn`) call.isAbandoned = true;
      else call.cancel(reason);
    }
    this.onEnd();
  }

  throwIfCanceled(): void {
    if (this.#ended !== null) throw this.#ended;
  }

  async range(request: Init<pb.RangeRequest>): Promise<pb.RangeResponse> {
    const bytes = pb.encodeRangeRequest(request);
    for (;;) {
      try {
        return await this.unary(`${KV}/Range`, bytes, pb.decodeRangeResponse);
      } catch (error) {
        if (!this.#options.waitsForLeader || !isRetryable(error)) throw error;
      }
      await this.#pause();
    }
  }

  txn(request: Init<pb.TxnRequest>): Promise<pb.TxnResponse> {
    const bytes = pb.encodeTxnRequest(request);
    const { isQueuing, member } = this.#options;
    if (isQueuing && this.#waiter === undefined) {
      const origin = { peer: this.outer.peer, metadata: this.#metadata };
      this.#waiter = member.callers.waiterOf(origin, pb.decodeTxnRequest(bytes.slice()));
    }
    return this.unary(`${KV}/Txn`, bytes, pb.decodeTxnResponse);
  }

  deleteRange(request: Init<pb.DeleteRangeRequest>): Promise<pb.DeleteRangeResponse> {
    const bytes = pb.encodeDeleteRangeRequest(request);
    return this.unary(`${KV}/DeleteRange`, bytes, pb.decodeDeleteRangeResponse);
  }

  /** Calls a unary method. @throws LocalCallError, or RequestError if the outer call was canceled. */
  async unary<Response>(
    path: string,
    request: Uint8Array,
    decode: (bytes: Uint8Array) => Response,
  ): Promise<Response> {
    this.throwIfCanceled();
    return await this.#run(path, request, decode, this.#open);
  }

  async *watch(start: WatchStart): AsyncGenerator<pb.WatchResponse, void, void> {
    this.throwIfCanceled();
    const call = this.#createCall("/etcdserverpb.Watch/Watch", this.outer);
    this.#open.add(call);
    try {
      call.write(pb.encodeWatchRequest({ createRequest: start }));
      for await (const message of call.responses()) {
        const response = pb.decodeWatchResponse(message);
        if (!response.created || response.canceled) yield response;
        if (response.canceled) return;
      }
      this.throwIfCanceled();
    } finally {
      this.#open.delete(call);
      call.cancel("canceled");
    }
  }

  withdraw(request: Init<pb.TxnRequest>): Promise<void> {
    return this.#options.member.withdrawals.withdraw(request, this.#endedMs);
  }

  /**
   * Revokes a lease even if the outer call was canceled. If the revocation fails, the lease is left
   * to expire.
   */
  async revoke(leaseId: bigint): Promise<void> {
    const request = pb.encodeLeaseRevokeRequest({ ID: leaseId });
    for (let attempt = 0; attempt < REVOKE_ATTEMPTS; attempt++) {
      try {
        await this.#run("/etcdserverpb.Lease/LeaseRevoke", request, () => {}, null);
        return;
      } catch (error) {
        if (!(error instanceof LocalCallError)) throw error;
        // AuthOldRevision means that users or roles changed after the request was proposed and
        // before it was applied.
        const isOutdated = error.code === "AuthOldRevision";
        if (!isOutdated && !isRetryable(error)) return;
      }
      await this.#pause();
    }
  }

  #createCall(
    path: string,
    { peer, requester }: Pick<CallContext, "peer" | "requester">,
  ): InnerCall {
    const route = this.#routes.find(path);
    assert(route !== undefined, `no method ${path}`);
    const call = new InnerCall(route, this.outer, { peer, requester, metadata: this.#metadata });
    call.isQueuing = this.#options.isQueuing;
    call.waiter = this.#waiter ?? null;
    return call;
  }

  /**
   * @param open - the set of calls to cancel with the outer call. Null for a system call, which is
   *   not canceled.
   */
  async #run<Response>(
    path: string,
    request: Uint8Array,
    decode: (bytes: Uint8Array) => Response,
    open: Set<InnerCall> | null,
  ): Promise<Response> {
    // Identities are assigned per peer object, so a system call needs its own copy of the peer.
    const origin =
      open === null ? { peer: { ...this.outer.peer }, requester: MEMBER_REQUESTER } : this.outer;
    const call = this.#createCall(path, origin);
    if (open === null) this.#options.trust(call.peer);
    else open.add(call);
    try {
      return decode(await call.unary(request));
    } catch (error) {
      throw this.#ended !== null && open !== null ? this.#ended : error;
    } finally {
      open?.delete(call);
    }
  }

  #pause(): Promise<void> {
    return pause(INNER_RETRY_PAUSE_MS, undefined, this.#options.member.retryTimers);
  }
}

function isRetryable(error: unknown): boolean {
  return (
    error instanceof LocalCallError &&
    error.status === GrpcStatus.Unavailable &&
    error.code !== "Stopped"
  );
}

/**
 * A local call that skips the admission checks (gates), because its outer call has already passed
 * them.
 */
export class InnerCall extends LocalCall {
  readonly outer: CallContext;
  isAbandoned = false;
  /** Whether the outer call is a Lock or Campaign. */
  isQueuing = false;
  /** The user as whom the call continues if its token has expired. */
  waiter: Waiter | null = null;

  constructor(route: Route, outer: CallContext, origin: LocalCallOrigin) {
    super(route, origin);
    this.outer = outer;
  }

  override markDeferred(): void {
    if (this.outer.isOpen) this.outer.markDeferred?.();
  }
}
