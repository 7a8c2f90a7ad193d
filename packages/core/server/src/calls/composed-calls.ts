/**
 * Shared code of the Lock and Election services, which are composed of calls to other services on
 * the caller's behalf. Errors from those calls reach the client with status Unknown and the plain
 * error message, except that a waiting call may be retried if its member stops. docs/spec/api.md 9.
 */

import type { CallContext, GrpcRoutes, Peer, StreamCall, UnaryCall } from "@kvorum/http2";
import { type ErrorCode, GrpcStatus, etcdserverpb as pb, RequestError } from "@kvorum/proto";
import { callerOf } from "../redirects/redirects.ts";
import type { GrpcMember } from "./grpc-member.ts";
import { OWN_LEASE_TTL_SECONDS } from "./limits.ts";
import { LocalCallError } from "./local-call.ts";
import { LocalCalls, type LocalCallsOptions } from "./local-calls.ts";
import { failCall, GatedRoutes } from "./unary.ts";

export class ComposedCalls {
  readonly #routes: GrpcRoutes;
  readonly #member: GrpcMember;

  constructor(routes: GrpcRoutes, member: GrpcMember) {
    this.#routes = routes;
    this.#member = member;
  }

  /**
   * Registers a unary method. The request bytes are copied, so the handler may retain them.
   * @param options.isQueuing - the call waits in a queue. It keeps its position across leader
   *   changes, and after its token has expired.
   */
  unary<Request>(
    path: string,
    decode: (bytes: Uint8Array) => Request,
    handle: (request: Request, calls: LocalCalls) => Promise<Uint8Array>,
    { isQueuing = false } = {},
  ): void {
    const parse = (bytes: Uint8Array): Request => decode(bytes.slice());
    new GatedRoutes(this.#routes, this.#member).unary(path, parse, (request, call, bytes) => {
      const { redirects } = this.#member;
      // Inner calls are never redirected, because an earlier one may have had an effect.
      if (redirects.takes(call, "read", bytes)) return;
      const calls = this.callsOf(call, { waitsForLeader: isQueuing, isQueuing });
      const code = isQueuing ? errorWhenLost(call) : null;
      const work = handle(request, calls).then((response) => call.respond(response));
      const guarded = code === null ? work : work.finally(this.failWhenLost(call, calls, code));
      this.settle(call, guarded, { isRetryable: isQueuing });
    });
  }

  /** Fails a waiting call once the leader is lost. Returns a function that cancels this. */
  failWhenLost(call: UnaryCall | StreamCall, calls: LocalCalls, code: ErrorCode): () => void {
    return this.#member.redirects.whenLost(() => {
      if (code === "Redirected") this.#member.redirects.redirectNow(call);
      else failCall(this.#member, call, new RequestError(code));
      calls.end("canceled");
    });
  }

  callsOf(
    call: CallContext,
    options: Pick<LocalCallsOptions, "waitsForLeader" | "isQueuing">,
  ): LocalCalls {
    const trust = (peer: Peer): void => this.#member.callers.assign(peer, "system");
    return new LocalCalls(this.#routes, call, {
      ...options,
      trust,
      member: this.#member,
    });
  }

  /**
   * Fails the call if `work` rejects.
   * @param isRetryable - the call fails with Unavailable if the member stops, so that its client
   *   retries on another member. A retried Unlock could release a later acquisition of the lock.
   */
  settle(
    call: UnaryCall | StreamCall,
    work: Promise<void>,
    { isRetryable }: { isRetryable: boolean },
  ): void {
    work.catch((error: unknown) => {
      if (error instanceof LocalCallError || error instanceof RequestError) {
        call.fail(statusOf(error, isRetryable), error.message, undefined, error.code);
        return;
      }
      failCall(this.#member, call, error);
    });
  }
}

/** The error that ends a Lock or Campaign once the leader is lost. Null if it waits, as in etcd. */
function errorWhenLost(call: CallContext): ErrorCode | null {
  const { requiresLeader, hasOptedIn } = callerOf(call);
  if (requiresLeader) return "TimeoutDueToConnectionLost";
  // The retry is safe, because it claims the waiter's key.
  return hasOptedIn ? "Redirected" : null;
}

function statusOf({ status, code }: LocalCallError | RequestError, isRetryable: boolean): number {
  if (isRetryable && code === "Stopped") return GrpcStatus.Unavailable;
  const isOfContext = status === GrpcStatus.Canceled || status === GrpcStatus.DeadlineExceeded;
  return isOfContext ? status : GrpcStatus.Unknown;
}

/**
 * Runs work that needs a lease. If the caller supplies no lease, a one-minute lease is granted.
 * That lease is never renewed, and is revoked immediately if the work fails.
 */
export async function withLease<Result>(
  calls: LocalCalls,
  leaseId: bigint,
  work: (leaseId: bigint) => Promise<Result>,
): Promise<Result> {
  if (leaseId !== 0n) return await work(leaseId);
  const request = pb.encodeLeaseGrantRequest({ TTL: OWN_LEASE_TTL_SECONDS });
  const path = "/etcdserverpb.Lease/LeaseGrant";
  const { ID } = await calls.unary(path, request, pb.decodeLeaseGrantResponse);
  try {
    return await work(ID);
  } catch (error) {
    await calls.revoke(ID);
    throw error;
  }
}
