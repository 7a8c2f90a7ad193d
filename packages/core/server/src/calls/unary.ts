/**
 * The steps around every handler: admission checks (gates) in etcd's order, decoding, and
 * mapping errors to statuses. docs/spec/api.md 1 notes and 10.
 */

import { messageOf } from "@kvorum/base";
import type { CallContext, GrpcRoutes, StreamCall, UnaryCall } from "@kvorum/http2";
import { DecodeError, GrpcStatus, RequestError } from "@kvorum/proto";
import { StorageError } from "@kvorum/storage";
import { HEAP_COSTS } from "../memory/heap-budget.ts";
import { failWith } from "../redirects/fail-with.ts";
import type { GrpcMember } from "./grpc-member.ts";
import { InnerCall } from "./local-calls.ts";

export interface Gate {
  readonly type: "unary" | "stream";
  /**
   * Whether a learner may serve the request. `"system"` allows only requests that the member itself
   * makes.
   */
  readonly learner: boolean | "system";
  /** Whether clients reopen this stream after a redirect. */
  readonly isResumable?: boolean;
}

export const unaryGate: Gate = { type: "unary", learner: false };
export const learnerGate: Gate = { type: "unary", learner: true };
/**
 * The gate for maintenance calls. A learner has a database and can raise NOSPACE, so automatic
 * maintenance must also work on learners.
 */
export const maintenanceGate: Gate = { type: "unary", learner: "system" };
export const streamGate: Gate = { type: "stream", learner: false };
export const resumableStreamGate: Gate = { ...streamGate, isResumable: true };
export const learnerStreamGate: Gate = { type: "stream", learner: true };

/**
 * Returns the error that rejects the call, or null if it may proceed. Each call passes the gate
 * once.
 */
export function gateError(member: GrpcMember, call: CallContext, gate: Gate): RequestError | null {
  if (call instanceof InnerCall) return null;
  if (member.replica.leadership.isLearner && gate.learner !== true) {
    const isAllowed = gate.learner === "system" && member.callers.isSystem(call);
    if (!isAllowed) return new RequestError("NotSupportedForLearner");
  }
  const rejection = member.clientRequests.count(gate.type, call.metadata("client-api-version"));
  if (rejection !== null) return rejection;
  if (!member.replica.leadership.expectsLeader && call.metadata("hasleader") === "true") {
    const isRetried = gate.type === "unary" || gate.isResumable === true;
    return new RequestError(
      isRetried && member.redirects.replacesNoLeader(call) ? "Redirected" : "NoLeader",
    );
  }
  if (gate.type === "stream" && !gate.learner && !member.heap.admits("stream", HEAP_COSTS.stream)) {
    return new RequestError("MemoryExhausted");
  }
  return null;
}

/** Returns a callback that fails the call if it receives an error or if `run` throws. */
export function orFail(
  member: GrpcMember,
  call: UnaryCall | StreamCall,
  run: () => void,
): (error: RequestError | null) => void {
  return (error) => {
    try {
      if (error !== null) throw error;
      run();
    } catch (cause) {
      failCall(member, call, cause);
    }
  };
}

/**
 * Runs the handler of a unary call. If the caller's token is not yet known locally, first waits
 * until this member has applied the entry that the token depends on. The bytes passed to `run` are
 * valid only until `run` returns.
 */
export function afterTokenApplied(
  member: GrpcMember,
  call: UnaryCall,
  bytes: Uint8Array,
  run: (bytes: Uint8Array, call: UnaryCall) => void,
): void {
  if (!member.callers.isTokenPending(call)) {
    run(bytes, call);
    return;
  }
  const kept = bytes.slice();
  member.afterReadIndex(
    orFail(member, call, () => run(kept, call)),
    call,
    kept,
  );
}

/** Like `afterTokenApplied`, for a call with a streaming response. */
export function afterTokenAppliedStream(
  member: GrpcMember,
  call: StreamCall,
  bytes: Uint8Array,
  run: (bytes: Uint8Array) => void,
): void {
  if (!member.callers.isTokenPending(call)) {
    run(bytes);
    return;
  }
  const kept = bytes.slice();
  member.afterReadIndex((error) => {
    if (!call.isOpen) return;
    try {
      if (error !== null) throw error;
      run(kept);
    } catch (cause) {
      failStream(member, call, cause);
    }
  });
}

/**
 * Fails a call with the status for `error`. Any error other than a request error indicates a bug or
 * corrupt data, and stops the member. This applies to errors from handlers, callbacks and promises
 * alike.
 */
export function failCall(
  member: Pick<GrpcMember, "fail" | "redirects">,
  call: UnaryCall | StreamCall,
  error: unknown,
): void {
  if (error instanceof RequestError) {
    if (error.code === "Redirected") member.redirects.redirect(call);
    else failWith(call, error);
  } else if (error instanceof DecodeError) {
    call.fail(GrpcStatus.Internal, `grpc: error unmarshalling request: proto: ${error.message}`);
  } else if (error instanceof StorageError && error.code === "in-use") {
    call.fail(GrpcStatus.FailedPrecondition, `etcdserver: ${messageOf(error.cause)}`);
  } else if (error instanceof StorageError && error.code === "defragmentation-failed") {
    call.fail(GrpcStatus.Unknown, `etcdserver: defragmentation failed: ${messageOf(error.cause)}`);
  } else if (error instanceof StorageError && error.code === "interrupted") {
    call.fail(GrpcStatus.Unavailable, `etcdserver: ${messageOf(error.cause)}`);
  } else {
    member.fail(error);
    call.fail(GrpcStatus.Internal, "internal error");
  }
}

/**
 * Like `failCall`, but for client-streaming calls. grpc-go reports a malformed message differently
 * on those calls.
 */
export function failStream(
  member: Pick<GrpcMember, "fail" | "redirects">,
  call: StreamCall,
  error: unknown,
): void {
  if (error instanceof DecodeError) {
    const text = `grpc: failed to unmarshal the received message: proto: ${error.message}`;
    call.fail(GrpcStatus.Internal, text);
  } else {
    failCall(member, call, error);
  }
}

/** Registers methods behind their gates. An exception in a handler becomes the call's status. */
export class GatedRoutes {
  readonly #routes: GrpcRoutes;
  readonly #member: GrpcMember;
  readonly #prefix: string;

  /** @param service - the service's path. If it is omitted, method names are full paths. */
  constructor(routes: GrpcRoutes, member: GrpcMember, service?: string) {
    this.#routes = routes;
    this.#member = member;
    this.#prefix = service === undefined ? "" : `${service}/`;
  }

  /** Registers a handler that receives the decoded request. */
  unary<Request>(
    method: string,
    decode: (bytes: Uint8Array) => Request,
    handle: (request: Request, call: UnaryCall, bytes: Uint8Array) => void,
    gate: Gate = unaryGate,
  ): void {
    const member = this.#member;
    const run = (bytes: Uint8Array, call: UnaryCall): void => handle(decode(bytes), call, bytes);
    this.#routes.unary(this.#prefix + method, (bytes, call) => {
      try {
        const rejection = gateError(member, call, gate);
        if (rejection !== null) throw rejection;
        afterTokenApplied(member, call, bytes, run);
      } catch (error) {
        failCall(member, call, error);
      }
    });
  }

  serverStream(
    method: string,
    gate: Gate,
    handle: (bytes: Uint8Array, call: StreamCall) => void,
  ): void {
    this.#routes.serverStream(this.#prefix + method, (bytes, call) => {
      try {
        const rejection = gateError(this.#member, call, gate);
        if (rejection !== null) throw rejection;
        handle(bytes, call);
      } catch (error) {
        failStream(this.#member, call, error);
      }
    });
  }
}
