/**
 * Maps paths to handlers and defines the interfaces that handlers use. The JSON gateway implements
 * the same interfaces, so handlers are independent of the transport.
 */

import { assert, type Requester } from "@kvorum/base";
import { GRPC_STATUS_COUNT, GrpcStatus, quoted } from "./status.ts";

/** Call properties available to every handler. */
export interface CallContext {
  /**
   * The `/package.Service/Method` path that the call was routed by. Authorization must use only
   * this path.
   */
  readonly path: string;
  /** Returns the first value of a metadata key. `name` must be lowercase. */
  metadata(name: string): string | undefined;
  /**
   * The client's timeout in milliseconds, measured from the arrival of the request. Null if the
   * client set no timeout.
   */
  readonly deadlineMs: number | null;
  readonly peer: Peer;
  /**
   * Registers the cancellation callback. A call has only one such callback, and it runs at most
   * once. It runs if the client resets the call, the deadline expires or the connection closes
   * before the response is sent. The handler must then stop working on the call. A handler that
   * registers no callback must always respond. Otherwise its handler slot stays occupied for some
   * time.
   */
  onCancel(callback: (reason: CancelReason) => void): void;
  /**
   * False once the call has been responded to, canceled or closed. Responding then has no effect.
   */
  readonly isOpen: boolean;
  /**
   * Called if the call must wait before it runs. HTTP/1 cannot distinguish a half-close from a disconnect,
   * so from then on it treats both as a cancellation.
   */
  markDeferred?(): void;
  /** Whether the transport has the memory for a stream message now. If not, offer it again later. */
  hasCapacity?(messageBytes: number): boolean;
  /**
   * Returns true if the transport lacks the memory for the response to a read. The handler then discards
   * the response, and `retry` is called once it fits, unless the call has finished. The request's bytes
   * stay valid until then.
   */
  defersResponse?(messageBytes: number, retry: () => void): boolean;
  readonly requester: Requester;
  /** If true, the request must not start, but the caller needs the result if it has already started. */
  readonly isAbandoned?: boolean;
}

export type CancelReason = "canceled" | "deadline" | "closed";

export interface Peer {
  readonly address: string;
  /**
   * The common name of the verified client certificate. It is "" if the certificate has no common
   * name, and null if there is no certificate.
   */
  readonly tlsCommonName: string | null;
  /** Returns the connection's file descriptor, or -1 if it is closed or has none. */
  readonly descriptor?: () => number;
}

/** A call with one request and one response. Only one of the response methods takes effect. */
export interface UnaryCall extends CallContext {
  /**
   * Returns the size limit of the response, for a handler that enforces it before it writes. The
   * call then tolerates a larger response, because keys can grow before the write is applied.
   */
  claimResponseLimit?(): number;
  /** Responds with status OK. `message` is copied before returning. */
  respond(message: Uint8Array): void;
  /**
   * Responds with status OK and one message consisting of `head` followed by `body`. The caller
   * must not modify `body` afterwards, because a large body is sent in chunks as the client reads
   * it.
   */
  respondJoined(head: Uint8Array, body: Uint8Array): void;
  /** Whether `respondJoined` keeps no reference to a body of this size. */
  copiesBody?(sizeBytes: number): boolean;
  /**
   * Starts an OK response that consists of one message of `messageBytes` bytes. The handler
   * supplies the message in parts, so the whole message never has to be in memory. The call stays
   * open until `respondPart` has supplied all bytes. Until then, `fail` can finish the call with an
   * error, which signals to the client that the message is incomplete.
   */
  respondInParts(messageBytes: number): void;
  /**
   * Sends the next part of the message. If this method returns false, wait for `onDrain`, and do
   * not modify `part` until `onDrain` fires or the call finishes. The last part is copied, and the
   * method always returns false for it.
   */
  respondPart(part: Uint8Array): boolean;
  /**
   * Registers the callback that runs when sending may resume after `respondPart` returned false due
   * to backpressure.
   */
  onDrain(callback: () => void): void;
  /**
   * Responds with a non-OK status.
   * @param detail - explains an error whose message must stay fixed because clients compare it. It
   *   is sent in the trailer `kvorum-error-detail`.
   * @param code - identifies the error to observers and callers in this process. It is not sent.
   */
  fail(status: number, message: string, detail?: string, code?: string): void;
}

/** A call with any number of messages in both directions. */
export interface StreamCall extends CallContext {
  /** Registers the callback for messages; each view is valid only during the callback. */
  onMessage(callback: (message: Uint8Array) => void): void;
  onHalfClose(callback: () => void): void;
  /**
   * Sends a message, copying it before returning. Returns false if the output limit is exceeded, in
   * which case the caller should wait for `onDrain`.
   */
  send(message: Uint8Array): boolean;
  /** @param isHeadImmutable - `head` never changes, so it need not be copied if it is long. */
  sendJoined(head: Uint8Array, body: Uint8Array, isHeadImmutable?: boolean): boolean;
  /** Registers the callback that runs whenever sending may resume after `send` returned false. */
  onDrain(callback: () => void): void;
  /** Bytes queued because of the peer's flow control. */
  readonly bufferedBytes: number;
  /**
   * Reports that the message being delivered needs little work, so that the connection processes
   * many more such messages before it yields to the event loop.
   */
  markMessageCheap?(): void;
  /**
   * Takes this server out of the client's rotation for `durationMs`: sends GOAWAY, and delays the next
   * connection from the client's address. Open calls continue.
   */
  suspendClient?(durationMs: number): void;
  /** Pauses both message delivery and the replenishment of the flow-control window. */
  pauseReading(): void;
  resumeReading(): void;
  /** Finishes the call with status OK after all queued messages. */
  end(): void;
  /** Finishes the call with a non-OK status after all queued messages. */
  fail(status: number, message: string, detail?: string, code?: string): void;
}

export type UnaryHandler = (request: Uint8Array, call: UnaryCall) => void;
export type ServerStreamHandler = (request: Uint8Array, call: StreamCall) => void;
export type BidiStreamHandler = (call: StreamCall) => void;

export type RouteKind = "unary" | "server_stream" | "bidi_stream";

/** One method with its counters (plain numbers, for `grpc_server_*` metrics). */
export class Route {
  readonly path: string;
  readonly kind: RouteKind;
  readonly isUnary: boolean;
  readonly isBidi: boolean;
  readonly unaryHandler: UnaryHandler | null;
  readonly serverStreamHandler: ServerStreamHandler | null;
  readonly bidiStreamHandler: BidiStreamHandler | null;
  /** Counts of calls started, calls finished by status, and messages received and sent. */
  started = 0;
  readonly handled: number[] = new Array<number>(GRPC_STATUS_COUNT).fill(0);
  messagesReceived = 0;
  messagesSent = 0;

  constructor(
    path: string,
    handlers: {
      unary?: UnaryHandler;
      serverStream?: ServerStreamHandler;
      bidiStream?: BidiStreamHandler;
    },
  ) {
    this.path = path;
    this.unaryHandler = handlers.unary ?? null;
    this.serverStreamHandler = handlers.serverStream ?? null;
    this.bidiStreamHandler = handlers.bidiStream ?? null;
    this.isUnary = this.unaryHandler !== null;
    this.isBidi = this.bidiStreamHandler !== null;
    this.kind = this.isUnary ? "unary" : this.isBidi ? "bidi_stream" : "server_stream";
  }
}

/** A server's method table. Register all methods before the first connection. */
export class GrpcRoutes {
  readonly #routes = new Map<string, Route>();
  readonly #services = new Set<string>();

  /** Registers a unary method. The request view is valid only until the handler returns. */
  unary(path: string, handler: UnaryHandler): void {
    this.#add(new Route(path, { unary: handler }));
  }

  /**
   * Registers a server-streaming method. The request view is valid only until the handler returns.
   */
  serverStream(path: string, handler: ServerStreamHandler): void {
    this.#add(new Route(path, { serverStream: handler }));
  }

  bidiStream(path: string, handler: BidiStreamHandler): void {
    this.#add(new Route(path, { bidiStream: handler }));
  }

  find(path: string): Route | undefined {
    return this.#routes.get(path);
  }

  /** All methods in the order of their registration. */
  all(): Iterable<Route> {
    return this.#routes.values();
  }

  /**
   * Returns the failure for an unknown path: always Unimplemented, with grpc-go's error messages.
   */
  unknownPathFailure(path: string): { status: number; message: string } {
    const separator = path.lastIndexOf("/");
    if (!path.startsWith("/") || separator < 1) {
      return {
        status: GrpcStatus.Unimplemented,
        message: `malformed method name: ${quoted(path)}`,
      };
    }
    const service = path.slice(1, separator);
    const method = path.slice(separator + 1);
    return {
      status: GrpcStatus.Unimplemented,
      message: this.#services.has(service)
        ? `unknown method ${method} for service ${service}`
        : `unknown service ${service}`,
    };
  }

  #add(route: Route): void {
    assert(/^\/[^/]+\/[^/]+$/.test(route.path), `route ${route.path} is not /Service/Method`);
    assert(!this.#routes.has(route.path), `route ${route.path} is registered twice`);
    this.#routes.set(route.path, route);
    this.#services.add(route.path.slice(1, route.path.lastIndexOf("/")));
  }
}
