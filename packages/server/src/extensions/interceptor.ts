/** Interceptors see every client request before its handler does, and may observe or reject it. */

import type { Peer } from "@kvorum/http2";
import type { EntryPhases } from "@kvorum/member";

/** Called synchronously for each request. Returns an observer to follow the request to its end. */
export type Interceptor = (request: InterceptedRequest) => RequestObserver | undefined;

export interface InterceptedRequest {
  /** `grpc`, `gateway`, `v2`, or the name of the extension that made the call. */
  readonly api: string;
  /** The gRPC method, such as `/etcdserverpb.KV/Put`. For v2, such as `PUT /v2/keys/a`. */
  readonly method: string;
  readonly peer: Peer;
  /** Returns a header or a gRPC metadata value. `name` is in lower case. */
  header(name: string): string | undefined;
  /** Returns the authenticated v3 user, or null if there is none. Always null for v2. */
  user(): string | null;
  /**
   * Fails the request with a gRPC status before it has any effect; v2 clients receive the matching
   * HTTP status. Valid only while the interceptor runs. Later interceptors are skipped.
   */
  reject(status: number, message: string): void;
}

/** Byte arrays are valid only during the callback. */
export interface RequestObserver {
  /** Receives each request message in protobuf encoding. For v2, each chunk of the body. */
  received?(message: Uint8Array): void;
  /** Receives each response message, except large ranges, which are streamed, and v2 responses. */
  sent?(message: Uint8Array): void;
  /** Called for each Raft entry that a v3 request proposed, when it is applied or has failed. */
  proposalSettled?(proposal: SettledProposal): void;
  /** Called exactly once. */
  finished?(outcome: RequestOutcome): void;
}

export interface SettledProposal {
  /** Monotonic time, like the times in `phases`. */
  readonly proposedMs: number;
  /** Null if the entry was not applied, or if its times are no longer known. */
  readonly phases: EntryPhases | null;
  readonly error: string | null;
}

export interface RequestOutcome {
  /** The gRPC status. For v2, it is OK whenever a response was sent; see `httpStatus`. */
  readonly status: number;
  readonly message: string;
  readonly httpStatus?: number;
}
