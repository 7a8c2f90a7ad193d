/** Describes who waits for the result of a call. A call that wraps another passes this object on. */
export interface Requester {
  /**
   * - `grpc`: a gRPC client. Proxies pass on its cancellation and its deadline.
   * - `http`: a client of any HTTP API. A proxy may keep its request open after it has disconnected.
   * - `member`: this member, for its own work or to clean up after a client.
   */
  readonly via: "grpc" | "http" | "member";
  /**
   * Whether an HTTP client has disconnected, or has half-closed its HTTP/1 connection, which looks the
   * same. Queues serve other callers first.
   */
  readonly mayHaveLeft: boolean;
}

export const GRPC_REQUESTER: Requester = { via: "grpc", mayHaveLeft: false };
export const HTTP_REQUESTER: Requester = { via: "http", mayHaveLeft: false };
export const MEMBER_REQUESTER: Requester = { via: "member", mayHaveLeft: false };

/** A proxy sets this gRPC metadata to `http` on the calls that it makes for an HTTP client. */
export const VIA_METADATA = "kvorum-via";
