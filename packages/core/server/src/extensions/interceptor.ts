/** Interceptors see every client request before its handler does, and may observe or reject it. */

import type { Peer } from "@kvorum/http2";
import type { EntryPhases } from "@kvorum/member";
import type { ErrorCode } from "@kvorum/proto";
import type { Principal } from "../auth/identity.ts";
import type { KeyOperation } from "../v2/key-admission.ts";

/**
 * Called synchronously for each request. May return an observer, which receives events until the
 * request finishes.
 */
export type Interceptor = (request: InterceptedRequest) => RequestObserver | undefined;

export interface InterceptedRequest {
  /** `grpc`, `gateway`, `v2`, or the name of the extension that made the call. */
  readonly api: string;
  /**
   * The gRPC method, such as `/etcdserverpb.KV/Put`. For a v2 request, the HTTP method and path,
   * such as `PUT /v2/keys/a`.
   */
  readonly method: string;
  /**
   * For a v2 request, the path and query as sent. For any other request, an empty string. The query
   * may contain values.
   */
  readonly target: string;
  readonly peer: Peer;
  /** The client's timeout, measured from the arrival of the request, if it has sent one. */
  readonly deadlineMs: number | null;
  /**
   * Returns a header or a gRPC metadata value. `name` must be in lower case. Must not be called
   * after the request has finished.
   */
  header(name: string): string | undefined;
  /**
   * Returns the verified sender, or null if the sender is not known yet. The sender is unknown
   * until this member has applied the log entry that issued the request's token. For a v2 request,
   * the sender is unknown until `v2Operation` or the response.
   */
  principal(): Principal | null;
  /**
   * Fails the request with a gRPC status before the request has any effect. v2 clients receive the
   * matching HTTP status.
   *
   * If an interceptor calls this method, later interceptors are skipped. For a gRPC call, an
   * observer may also call it in `received`. The call is then closed before the handler sees the
   * message. So may an observer in `v2Operation`, and before it resumes a deferred request.
   *
   * @param detail - explains a `message` that must stay fixed because clients compare it.
   * @param code - must be passed if `message` is from etcd's error table.
   */
  reject(status: number, message: string, detail?: string, code?: ErrorCode): void;
  /**
   * Holds back the current message until the returned function is called. Only an observer may call
   * it, in `received` of a gRPC call or in `v2Operation`. A stream reads no further messages during
   * that time. If the request is already rejected, the rejection is delayed and the message is not kept.
   */
  defer(): () => void;
  /** False once the client has canceled the request or disconnected. */
  readonly isOpen: boolean;
}

/** Receives the events of one request. Byte arrays are valid only during the callback. */
export interface RequestObserver {
  /** Once true, the observer receives no more events. A call without observers runs faster. */
  readonly isDone?: boolean;
  /**
   * Receives each request message in protobuf encoding. For a v2 request, receives each chunk of
   * the body.
   */
  received?(message: Uint8Array): void;
  /**
   * Receives each response message, which is `head` followed by `body`. In a unary response, `head`
   * and `body` each consist of whole fields. Responses to v2 requests and to large, streamed ranges
   * are not reported.
   */
  sent?(head: Uint8Array, body: Uint8Array): void;
  /**
   * Called for each Raft entry that a v3 request proposed, when the entry is applied or the
   * proposal fails.
   */
  proposalSettled?(proposal: SettledProposal): void;
  /** Called when a request to the v2 store has been parsed and authorized. */
  v2Operation?(operation: KeyOperation): void;
  /**
   * Called before the call creates a watcher. On a Watch stream, rejecting the request here cancels
   * only that watcher.
   */
  watcherStarting?(): void;
  /** Called when watchers that were not rejected have been canceled. It may follow `finished`. */
  watchersEnded?(count: number): void;
  /**
   * Called before a Watch stream sends events that are older than their watcher. After false, the
   * events are offered again later.
   */
  admitsHistory?(sizeBytes: number): boolean;
  /** Called when a streamed v2 response, such as a watch, sends its status. */
  responseStarted?(httpStatus: number): void;
  /** Called at most once. A request that is canceled before it has any effect may never finish. */
  finished?(outcome: RequestOutcome): void;
  /**
   * Called after `finished`, before a response or an error is sent that is not streamed. It waits
   * for the returned promise, which must resolve soon.
   */
  responseHold?(): Promise<void> | null;
}

export interface SettledProposal {
  /** When the entry was proposed. Like the times in `phases`, this is monotonic time. */
  readonly proposedMs: number;
  /**
   * The timing of the entry's phases. Null if the entry was not applied, or if no interceptor was
   * added with `needsPhases`.
   */
  readonly phases: EntryPhases | null;
  /**
   * The Raft index of the applied entry, or 0 if the proposal was rejected before it was applied or
   * if it timed out.
   */
  readonly index: number;
  /** The revision in the response, or 0 if there is none. */
  readonly revision: number;
  /**
   * Set if the response is sent in parts, so that `sent` is not called. It is the response's body
   * without the results of large reads.
   */
  readonly summary?: Uint8Array | undefined;
  readonly error: string | null;
}

export interface RequestOutcome {
  /** The gRPC status. For v2, it is OK whenever a response was sent; see `httpStatus`. */
  readonly status: number;
  readonly message: string;
  readonly detail?: string | undefined;
  /** Set if the error is in etcd's error table. */
  readonly code?: ErrorCode | undefined;
  /** The total size of the gRPC response messages, or of the body of a v2 response. */
  readonly responseBytes?: number;
  readonly httpStatus?: number;
  /** The `X-Etcd-Index` header of a v2 response. */
  readonly v2Index?: number;
}
