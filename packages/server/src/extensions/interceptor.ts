/** Interceptors see every client request before its handler does, and may observe or reject it. */

import type { Peer } from "@kvorum/http2";
import type { EntryPhases } from "@kvorum/member";
import type { Principal } from "../auth/callers.ts";

/** Called synchronously for each request. Returns an observer to follow the request to its end. */
export type Interceptor = (request: InterceptedRequest) => RequestObserver | undefined;

export interface InterceptedRequest {
  /** `grpc`, `gateway`, `v2`, or the name of the extension that made the call. */
  readonly api: string;
  /** The gRPC method, such as `/etcdserverpb.KV/Put`. For v2, such as `PUT /v2/keys/a`. */
  readonly method: string;
  /** For v2, the path and query as sent. The query may contain values. Otherwise empty. */
  readonly target: string;
  readonly peer: Peer;
  /** Returns a header or a gRPC metadata value. `name` is in lower case. Invalid after `finished`. */
  header(name: string): string | undefined;
  /**
   * Returns the verified sender, or null while that is undecided: for a token whose entry this
   * member has not applied yet, and for a v2 request until it has a response.
   */
  principal(): Principal | null;
  /**
   * Fails the request with a gRPC status before it has any effect; v2 clients receive the matching
   * HTTP status. Call it in the interceptor, which skips later interceptors, or in `received` of a
   * gRPC call, which closes the call before its handler sees the message.
   */
  reject(status: number, message: string): void;
}

/** Byte arrays are valid only during the callback. */
export interface RequestObserver {
  /** Receives each request message in protobuf encoding. For v2, each chunk of the body. */
  received?(message: Uint8Array): void;
  /**
   * Receives each response message, which is `head` followed by `body`. In a unary response, each
   * consists of whole fields. Large ranges, which are streamed, and v2 responses are not reported.
   */
  sent?(head: Uint8Array, body: Uint8Array): void;
  /** Called for each Raft entry that a v3 request proposed, when it is applied or has failed. */
  proposalSettled?(proposal: SettledProposal): void;
  /** Called when a streamed v2 response, such as a watch, sends its status. */
  responseStarted?(httpStatus: number): void;
  /** Called at most once. A request that is canceled before it has any effect may never finish. */
  finished?(outcome: RequestOutcome): void;
}

export interface SettledProposal {
  /** Monotonic time, like the times in `phases`. */
  readonly proposedMs: number;
  /** Null if the entry was not applied, or unless an interceptor was added with `needsPhases`. */
  readonly phases: EntryPhases | null;
  /** The Raft index of the applied entry, or 0 if it was rejected earlier or timed out. */
  readonly index: number;
  /** The revision in the response, or 0 if there is none. */
  readonly revision: number;
  readonly error: string | null;
}

export interface RequestOutcome {
  /** The gRPC status. For v2, it is OK whenever a response was sent; see `httpStatus`. */
  readonly status: number;
  readonly message: string;
  /** The total size of the gRPC response messages. */
  readonly responseBytes?: number;
  readonly httpStatus?: number;
  /** The `X-Etcd-Index` header of a v2 response. */
  readonly v2Index?: number;
}
