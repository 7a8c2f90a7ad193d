/**
 * The gRPC client: one connection to one server. The channel's owner handles failover, retries and
 * reconnection, based on `closed` and `isUsable`.
 *
 * All calls made in one event-loop iteration are sent in a single write.
 */

import { type LookupFunction, connect as netConnect, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { type Clock, Scheduler, type TimerHandle, type Timers } from "@kvorum/base";
import { queueMicrotask } from "@kvorum/base/microtask";
import { systemClock, unreferencedTimers } from "@kvorum/base/system";
import { connectTls, type TlsSettings } from "@kvorum/net";
import { SlabCopier, uninitialized } from "../core/byte-copy.ts";
import { completeLimits, type Http2Limits } from "../core/limits.ts";
import { MemoryBudget } from "../core/memory-account.ts";
import { Http2Counters } from "../core/observer.ts";
import { BufferPool } from "../core/output-buffer.ts";
import { ErrorCode } from "../core/protocol.ts";
import { TimerWheel } from "../core/timer-wheel.ts";
import type { CallListener, CallOptions, ClientCall } from "../grpc/client-call.ts";
import { ClientConnection } from "../grpc/client-connection.ts";
import type { Gzip } from "../grpc/compression.ts";
import { GrpcError } from "../grpc/error.ts";
import type { Metadata } from "../grpc/metadata.ts";
import { GrpcStatus } from "../grpc/status.ts";
import { type LinkOwner, LinkTick, SocketLink, TICK_MS } from "./socket-link.ts";
import { zlibGzip } from "./zlib-gzip.ts";

export interface ChannelOptions {
  /** Either host and port, or the path of a Unix socket. */
  readonly host?: string;
  readonly port?: number;
  readonly path?: string;
  /** An open connection to that host and port, such as a tunnel through a proxy. */
  readonly socket?: Socket;
  /** Resolves the host name. Defaults to Node's resolver. */
  readonly lookup?: LookupFunction;
  /** Absent for a plaintext connection. */
  readonly tls?: TlsSettings;
  /** The `:authority` header; by default host and port. */
  readonly authority?: string;
  /** Time allowed until the server's first SETTINGS. Defaults to 5000; 0 disables the timeout. */
  readonly connectTimeoutMs?: number;
  /** Sends a ping if no data has been received for this long. By default, no pings are sent. */
  readonly keepaliveIntervalMs?: number;
  /** The connection is closed if a ping gets no response within this time. Defaults to 20,000. */
  readonly keepaliveTimeoutMs?: number;
  /** Whether to ping even if no call is open, which servers may reject. Defaults to false. */
  readonly keepaliveWithoutCalls?: boolean;
  readonly userAgent?: string;
  readonly limits?: Partial<Http2Limits>;
  readonly signal?: AbortSignal;
  readonly clock?: Clock;
  readonly timers?: Timers;
  readonly gzip?: Gzip | null;
}

export interface UnaryOptions extends CallOptions {
  readonly signal?: AbortSignal | undefined;
}

/** Why a channel closed. */
export interface ChannelEnd {
  readonly reason: string;
  readonly code: ErrorCode;
}

/**
 * Client overrides of the default limits. A client trusts the server not to exhaust its memory, and
 * sends pings only if configured to.
 */
const CHANNEL_LIMITS: Partial<Http2Limits> = {
  maxReceiveMessageBytes: 0x7fff_ffff,
  maxConnectionMemoryBytes: 2 ** 33,
  maxTotalMemoryBytes: 2 ** 33,
  streamWindowBytes: 1024 * 1024,
  connectionWindowBytes: 16 * 1024 * 1024,
  maxStreamWindowBytes: 16 * 1024 * 1024,
  maxConnectionWindowBytes: 32 * 1024 * 1024,
  maxHeaderListBytes: 1024 * 1024,
  maxHeaderFields: 1024,
  keepaliveIntervalMs: Number.POSITIVE_INFINITY,
  framesPerTurn: 1024,
  bytesPerTurn: 1024 * 1024,
  requestStallTimeoutMs: Number.POSITIVE_INFINITY,
};

const READ_BUFFER_BYTES = 65_536;
const DEFAULT_CONNECT_TIMEOUT_MS = 5_000;

export class GrpcChannel {
  readonly counters = new Http2Counters();
  /** Resolves when the connection has closed and all its calls have finished. Never rejects. */
  readonly closed: Promise<ChannelEnd>;
  readonly #link: SocketLink;
  readonly #connection: ClientConnection;
  readonly #clock: Clock;
  readonly #copier = new SlabCopier();
  #settleClosed!: (end: ChannelEnd) => void;
  #receivedCount = 0;

  private constructor(socket: Socket, options: ChannelOptions, onReady: () => void) {
    this.#clock = options.clock ?? systemClock;
    const timers = options.timers ?? unreferencedTimers;
    const limits = completeLimits({
      ...CHANNEL_LIMITS,
      ...(options.keepaliveIntervalMs === undefined
        ? {}
        : { keepaliveIntervalMs: options.keepaliveIntervalMs }),
      ...(options.keepaliveTimeoutMs === undefined
        ? {}
        : { keepaliveTimeoutMs: options.keepaliveTimeoutMs }),
      ...options.limits,
    });
    const wheel = new TimerWheel({ clock: this.#clock, timers });
    this.closed = new Promise((resolve) => {
      this.#settleClosed = resolve;
    });
    const owner: LinkOwner = {
      clock: this.#clock,
      timers,
      pool: new BufferPool(),
      scheduler: Scheduler.of({ clock: this.#clock, timers }),
      isServer: false,
      readBuffer: uninitialized(READ_BUFFER_BYTES),
      closeTimeoutMs: limits.closeTimeoutMs,
      flushLater: (link) => queueMicrotask(() => link.flush()),
      onLimit: () => {},
      onFailure: () => {},
      onMemoryExceeded: () => {},
      onEnded: () => {},
      onClosed: () => {
        wheel.close();
        const { endReason, endCode } = this.#connection.http;
        this.#settleClosed({ reason: endReason, code: endCode });
      },
      onReceived: () => {
        this.#receivedCount++;
      },
    };
    this.#link = new SocketLink(socket, owner, options.host ?? options.path ?? "");
    const nowMs = this.#clock.monotonicMs();
    this.#connection = new ClientConnection({
      host: this.#link,
      limits,
      counters: this.counters,
      pool: owner.pool,
      wheel,
      memory: new MemoryBudget(limits.maxTotalMemoryBytes),
      nowMs,
      authority: authorityOf(options),
      scheme: options.tls === undefined ? "http" : "https",
      userAgent: options.userAgent ?? "kvorum",
      gzip: options.gzip === undefined ? zlibGzip : options.gzip,
      keepaliveWithoutCalls: options.keepaliveWithoutCalls ?? false,
      onReady,
    });
    this.#link.start(this.#connection.http, null);
    wheel.start(new LinkTick(wheel, this.#link), nowMs + TICK_MS);
  }

  /**
   * Connects and waits for the server's first SETTINGS. Rejects with a GrpcError: Unavailable,
   * DeadlineExceeded on timeout, or Canceled if the signal aborts.
   */
  static connect(options: ChannelOptions): Promise<GrpcChannel> {
    return new Promise((resolve, reject) => new ConnectAttempt(options, resolve, reject));
  }

  /** Wraps a connected socket in a channel. Used by ConnectAttempt. */
  static over(socket: Socket, options: ChannelOptions, onReady: () => void): GrpcChannel {
    return new GrpcChannel(socket, options, onReady);
  }

  /** Whether new calls can be started. False after GOAWAY or close. */
  get isUsable(): boolean {
    return this.#connection.isUsable;
  }

  /** Increases whenever any data arrives from the server. Useful as a liveness signal. */
  get receivedCount(): number {
    return this.#receivedCount;
  }

  /** Number of open or queued calls. */
  get callsCount(): number {
    return this.#connection.http.streams.size + this.#connection.waitingCallsCount;
  }

  /**
   * Makes a unary call. The request is copied before returning, and the caller owns the response.
   */
  unary(path: string, request: Uint8Array, options: UnaryOptions = {}): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const exchange = new UnaryExchange(this.#copier, resolve, reject);
      const signal = options.signal;
      if (signal?.aborted) {
        reject(new GrpcError(GrpcStatus.Canceled, "context canceled", { isUnprocessed: true }));
        return;
      }
      const call = this.#begin(path, options, exchange);
      exchange.begin(call, signal);
      call.sendLast(request);
    });
  }

  /** Starts a client-streaming, server-streaming or bidirectional call. */
  stream(path: string, options: UnaryOptions = {}): ClientStream {
    const stream = new ClientStream(this.#copier);
    const call = this.#begin(path, options, stream.listener);
    stream.begin(call, options.signal);
    return stream;
  }

  #begin(path: string, options: CallOptions, listener: CallListener): ClientCall {
    this.#connection.http.setNow(this.#clock.monotonicMs());
    return this.#connection.call(path, options, listener);
  }

  /**
   * Fails all calls with Canceled and closes the connection. Resolves when the socket is closed.
   */
  async close(): Promise<void> {
    this.#connection.closeCalls("grpc: the client connection is closing");
    this.#connection.http.end(ErrorCode.NO_ERROR, "closed", false);
    await this.closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Establishes a channel: dial, handshake and first SETTINGS, all under one timeout. */
class ConnectAttempt {
  readonly #options: ChannelOptions;
  readonly #resolve: (channel: GrpcChannel) => void;
  readonly #reject: (error: GrpcError) => void;
  readonly #socket: Socket;
  #channel: GrpcChannel | null = null;
  #timer: TimerHandle | null = null;
  #isSettled = false;
  readonly #onAbort = (): void =>
    this.#fail(new GrpcError(GrpcStatus.Canceled, "context canceled", { isUnprocessed: true }));
  readonly #onError = (error: Error): void => this.#fail(dialError(this.#options, error));

  constructor(
    options: ChannelOptions,
    resolve: (channel: GrpcChannel) => void,
    reject: (error: GrpcError) => void,
  ) {
    this.#options = options;
    this.#resolve = resolve;
    this.#reject = reject;
    const target =
      options.path === undefined
        ? {
            host: options.host ?? "127.0.0.1",
            port: options.port ?? 0,
            ...(options.lookup === undefined ? {} : { lookup: options.lookup }),
          }
        : { path: options.path };
    const onConnected = (): void => this.#connected();
    const { socket, tls } = options;
    if (tls !== undefined) {
      const route = socket === undefined ? target : { ...target, socket };
      this.#socket = connectTls({ ...route, ALPNProtocols: ["h2"] }, tls, onConnected);
    } else {
      this.#socket = socket ?? netConnect({ ...target, noDelay: true }, onConnected);
      if (socket !== undefined) queueMicrotask(onConnected);
    }
    this.#socket.on("error", this.#onError);
    this.#socket.on("close", () => {
      const reason = new Error(this.#channel === null ? "closed" : "closed before SETTINGS");
      this.#fail(dialError(this.#options, reason));
    });
    const timeoutMs = options.connectTimeoutMs ?? DEFAULT_CONNECT_TIMEOUT_MS;
    if (timeoutMs > 0) {
      this.#timer = (options.timers ?? unreferencedTimers).after(timeoutMs, () => {
        this.#fail(
          new GrpcError(GrpcStatus.DeadlineExceeded, "context deadline exceeded", {
            isUnprocessed: true,
            cause: dialError(this.#options, new Error("i/o timeout")),
          }),
        );
      });
    }
    if (options.signal?.aborted) this.#onAbort();
    else options.signal?.addEventListener("abort", this.#onAbort, { once: true });
  }

  #connected(): void {
    if (this.#isSettled) return;
    if (this.#options.tls !== undefined && (this.#socket as TLSSocket).alpnProtocol !== "h2") {
      this.#fail(
        dialError(
          this.#options,
          new Error("credentials: cannot check peer: missing selected ALPN property"),
        ),
      );
      return;
    }
    // A tunnel may already hold the server's SETTINGS, which the constructor then reads.
    const onReady = (): void => queueMicrotask(() => this.#ready());
    this.#channel = GrpcChannel.over(this.#socket, this.#options, onReady);
  }

  #ready(): void {
    if (this.#isSettled || this.#channel === null) return;
    this.#settle();
    this.#resolve(this.#channel);
  }

  #fail(error: GrpcError): void {
    if (this.#isSettled) return;
    this.#settle();
    this.#socket.destroy();
    this.#reject(error);
  }

  #settle(): void {
    this.#isSettled = true;
    this.#timer?.cancel();
    this.#options.signal?.removeEventListener("abort", this.#onAbort);
  }
}

/** Collects the single response of a unary call. */
class UnaryExchange implements CallListener {
  readonly #resolve: (response: Uint8Array) => void;
  readonly #reject: (error: GrpcError) => void;
  readonly #copier: SlabCopier;
  #response: Uint8Array | null = null;
  #isEnded = false;
  #call: ClientCall | null = null;
  #signal: AbortSignal | undefined;
  #onAbort: (() => void) | null = null;

  constructor(
    copier: SlabCopier,
    resolve: (response: Uint8Array) => void,
    reject: (error: GrpcError) => void,
  ) {
    this.#copier = copier;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  begin(call: ClientCall, signal: AbortSignal | undefined): void {
    this.#call = call;
    if (signal === undefined || this.#isEnded) return;
    this.#signal = signal;
    this.#onAbort = () => call.cancel();
    signal.addEventListener("abort", this.#onAbort, { once: true });
  }

  onMessage(message: Uint8Array, isOwned: boolean): void {
    if (this.#response !== null) {
      this.#call?.abort(
        GrpcStatus.Internal,
        "cardinality violation: expected <EOF> for non server-streaming RPCs, but received another message",
      );
      return;
    }
    this.#response = isOwned ? message : this.#copier.copy(message);
  }

  onEnd(error: GrpcError | null): void {
    this.#isEnded = true;
    if (this.#onAbort !== null) this.#signal?.removeEventListener("abort", this.#onAbort);
    if (error !== null) this.#reject(error);
    else if (this.#response !== null) this.#resolve(this.#response);
    else {
      this.#reject(
        new GrpcError(
          GrpcStatus.Internal,
          "cardinality violation: received no response message from non-server-streaming RPC",
        ),
      );
    }
  }

  onRoom(): void {}
}

/**
 * A streaming call. Read it either with `for await` or with `onMessage` and `onEnd`, not both.
 *
 * The iterator's buffer is bounded by the stream's flow-control window, which is not replenished
 * for unread bytes. Leaving the loop early cancels the call. A failed call throws GrpcError.
 */
export class ClientStream implements AsyncIterable<Uint8Array> {
  #call!: ClientCall;
  readonly #copier: SlabCopier;
  #signal: AbortSignal | undefined;
  #onAbort: (() => void) | null = null;
  #inbox: Uint8Array[] = [];
  #inboxStart = 0;
  #error: GrpcError | null = null;
  #isEnded = false;
  #messageCallback: ((message: Uint8Array) => void) | null = null;
  #endCallback: ((error: GrpcError | null) => void) | null = null;
  #drainCallback: (() => void) | null = null;
  #wake: (() => void) | null = null;

  /** @internal Receives events from the connection core. */
  readonly listener: CallListener = {
    onMessage: (message, isOwned) => this.#onMessage(message, isOwned),
    onEnd: (error) => this.#onEnd(error),
    onRoom: () => this.#drainCallback?.(),
  };

  /** @internal Made by GrpcChannel.stream. */
  constructor(copier: SlabCopier) {
    this.#copier = copier;
  }

  /** @internal */
  begin(call: ClientCall, signal: AbortSignal | undefined): void {
    this.#call = call;
    if (signal === undefined || this.#isEnded) return;
    if (signal.aborted) {
      call.cancel();
      return;
    }
    this.#signal = signal;
    this.#onAbort = () => call.cancel();
    signal.addEventListener("abort", this.#onAbort, { once: true });
  }

  /** False once the call has finished. */
  get isOpen(): boolean {
    return !this.#isEnded;
  }

  /** Bytes queued because of the server's flow control. */
  get bufferedBytes(): number {
    return this.#call.bufferedBytes;
  }

  /** Metadata from the response headers, or null until they arrive. */
  get headers(): Metadata | null {
    return this.#call.responseHead?.metadata ?? null;
  }

  /** Metadata from the trailers, available once the call has finished. */
  get trailers(): Metadata {
    return this.#call.trailers;
  }

  /**
   * Sends a message, copying it before returning. Returns false if the output limit is exceeded or
   * the call has finished. See `onDrain`.
   */
  send(message: Uint8Array): boolean {
    return this.#call.send(message);
  }

  /** Sends the last message together with the half-close. */
  sendLast(message: Uint8Array): void {
    this.#call.sendLast(message);
  }

  halfClose(): void {
    this.#call.halfClose();
  }

  cancel(): void {
    this.#call.cancel();
  }

  onDrain(callback: () => void): void {
    this.#drainCallback = callback;
  }

  /** Registers the message callback. Each view is valid only during the callback. */
  onMessage(callback: (message: Uint8Array) => void): void {
    this.#messageCallback = callback;
    while (this.#inboxStart < this.#inbox.length) callback(this.#take());
  }

  /**
   * Registers a callback that runs once on completion, with null for status OK. It runs immediately
   * if the call has already finished.
   */
  onEnd(callback: (error: GrpcError | null) => void): void {
    this.#endCallback = callback;
    if (this.#isEnded) callback(this.#error);
  }

  /** Stops replenishing the flow-control window. Data in flight still arrives. */
  pauseReading(): void {
    this.#call.pauseReading();
  }

  resumeReading(): void {
    this.#call.resumeReading();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      for (;;) {
        if (this.#inboxStart < this.#inbox.length) {
          yield this.#take();
        } else if (this.#isEnded) {
          if (this.#error !== null) throw this.#error;
          return;
        } else {
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
        }
      }
    } finally {
      this.cancel();
    }
  }

  #take(): Uint8Array {
    const message = this.#inbox[this.#inboxStart++]!;
    if (this.#inboxStart === this.#inbox.length) {
      this.#inbox = [];
      this.#inboxStart = 0;
    } else if (this.#inboxStart >= 1024) {
      this.#inbox.splice(0, this.#inboxStart);
      this.#inboxStart = 0;
    }
    this.#call.released(message.length);
    return message;
  }

  #onMessage(message: Uint8Array, isOwned: boolean): void {
    if (this.#messageCallback !== null) {
      this.#messageCallback(message);
      return;
    }
    this.#inbox.push(isOwned ? message : this.#copier.copy(message));
    this.#call.hold(message.length);
    this.#wakeUp();
  }

  #onEnd(error: GrpcError | null): void {
    this.#isEnded = true;
    this.#error = error;
    if (this.#onAbort !== null) this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#endCallback?.(error);
    this.#wakeUp();
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = null;
    wake?.();
  }
}

function authorityOf(options: ChannelOptions): string {
  if (options.authority !== undefined) return options.authority;
  if (options.path !== undefined) return "localhost";
  const host = options.host ?? "127.0.0.1";
  return `${host.includes(":") ? `[${host}]` : host}:${options.port ?? 0}`;
}

const GO_SYSTEM_ERRORS: ReadonlyMap<string, string> = new Map([
  ["ECONNREFUSED", "connect: connection refused"],
  ["ECONNRESET", "read: connection reset by peer"],
  ["ETIMEDOUT", "i/o timeout"],
  ["EHOSTUNREACH", "connect: no route to host"],
  ["ENETUNREACH", "connect: network is unreachable"],
  ["ENOENT", "connect: no such file or directory"],
]);

/** Builds a dial error with the Go client's message, because scripts match on it. */
function dialError(options: ChannelOptions, error: Error): GrpcError {
  const code = (error as NodeJS.ErrnoException).code ?? "";
  const reason = GO_SYSTEM_ERRORS.get(code) ?? error.message;
  const isLookup = reason.startsWith("lookup ");
  const target = isLookup
    ? "tcp"
    : options.path === undefined
      ? `tcp ${(options.host ?? "127.0.0.1").includes(":") ? `[${options.host}]` : (options.host ?? "127.0.0.1")}:${options.port ?? 0}`
      : `unix ${options.path}`;
  return new GrpcError(
    GrpcStatus.Unavailable,
    `connection error: desc = "transport: Error while dialing: dial ${target}: ${reason}"`,
    { isUnprocessed: true, cause: error },
  );
}
