/** The options of a client, and the options that all calls share. */

import type { ConnectionChange, FailedAttempt } from "@kvorum/transport";

/** Options for `new Etcd()`. */
export interface EtcdOptions {
  /**
   * The members to connect to, as an array or a comma-separated string. Each is `host:port` or an `http://`,
   * `https://`, `unix://` or `unixs://` URL; an HTTP URL may contain `user:password@`. Calls are spread over
   * the members that respond. Default `localhost:2379`.
   */
  readonly endpoints?: string | readonly string[];
  /**
   * Reads the member list at this interval in milliseconds, and also uses the client URLs that the voting members
   * advertise. `endpoints` stay in use. Default: the member list is not read.
   */
  readonly autoSyncIntervalMs?: number;
  /** The user to authenticate as. Requires `password`. */
  readonly user?: string;
  /** The password of `user`. */
  readonly password?: string;
  /** An authentication token to send instead of `user` and `password`. */
  readonly token?: string;
  /**
   * TLS settings. If they are set and no endpoint starts with `https://`, all endpoints use TLS,
   * including `http://` endpoints. If any endpoint starts with `https://`, each URL's scheme
   * determines whether it uses TLS.
   */
  readonly tls?: EtcdTls;
  /** A prefix that the client adds to every key that it sends and removes from every key that it returns. */
  readonly namespace?: string | Uint8Array;
  /** The default timeout of a call in milliseconds, including connecting; null disables it. Default 5,000. */
  readonly timeoutMs?: number | null;
  /** The timeout of each connection attempt in milliseconds. Default 2,000. */
  readonly connectTimeoutMs?: number;
  /**
   * Sends an HTTP/2 ping after this many milliseconds without data, while calls are open. The default and
   * minimum is 10,000.
   */
  readonly keepAliveMs?: number;
  /** Closes a connection if a ping gets no response within this many milliseconds. Default 5,000. */
  readonly keepAliveTimeoutMs?: number;
  /**
   * The largest request that the client sends, in bytes. Default 2 MiB. The server has its own limit,
   * `--max-request-bytes`.
   */
  readonly maxRequestBytes?: number;
  /** Called for each failed attempt of a call, including attempts that are retried. */
  readonly onFailedAttempt?: (failed: FailedAttempt) => void;
  /**
   * Called for each unary call, including calls made by leases and recipes. It is not called for
   * streams such as watches.
   */
  readonly onCall?: OnCall;
  /**
   * Called when an endpoint becomes connected, disconnected or unresponsive. The client connects on demand,
   * so an idle client does not reconnect until its next call.
   */
  readonly onConnectionChange?: (change: ConnectionChange) => void;
}

/**
 * TLS settings. Each new connection reads them again, so a getter can supply a renewed certificate:
 * `get cert() { return readFileSync("client.crt"); }`.
 */
export interface EtcdTls {
  /** The CA certificates to trust, as PEM or DER (not a path). Default: the CAs that Node.js trusts. */
  readonly ca?: string | Uint8Array;
  /** The client certificate in PEM format. Requires `key`. */
  readonly cert?: string | Uint8Array;
  /** The private key of `cert` in PEM format. */
  readonly key?: string | Uint8Array;
  /** The name that the server's certificate must match. Default: the host of the endpoint. */
  readonly serverName?: string;
  /** Set to false to accept any server certificate, which allows man-in-the-middle attacks. */
  readonly rejectUnauthorized?: boolean;
}

/**
 * A hook for metrics and tracing. It is called with the gRPC method when a call starts, and may return a
 * function that is called when the call finishes.
 */
export type OnCall = (call: { readonly method: string }) => ((end: CallEnd) => void) | undefined;

/** The outcome of a call, as reported to an `OnCall` hook. */
export interface CallEnd {
  /** The error of the call, or null if it succeeded. */
  readonly error: unknown;
}

/** Options that every call accepts. */
export interface CallOptions {
  /** Cancels the call, which then rejects with a `ClientError` whose code is `ContextCanceled`. */
  readonly signal?: AbortSignal;
  /** Overrides the client's timeout for this call, in milliseconds; null disables it. */
  readonly timeoutMs?: number | null;
}

/** Options for calls that wait for other clients, such as acquiring a lock. */
export interface WaitOptions {
  /** Cancels the wait, which then rejects with the signal's reason or with `ContextCanceled`. */
  readonly signal?: AbortSignal;
  /** Rejects with `ContextDeadlineExceeded` after this many milliseconds. Default: no timeout. */
  readonly timeoutMs?: number | null;
}

/**
 * Returns only `signal` and `timeoutMs`, for passing options on to another public call.
 *
 * @internal
 */
export function callOptions({ signal, timeoutMs }: CallOptions): CallOptions {
  return {
    ...(signal == null ? {} : { signal }),
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
  };
}
