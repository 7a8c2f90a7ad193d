/**
 * Simulates client calls to a member without sockets. Route handlers receive the same call objects
 * as with HTTP/2. Requests and responses cross the simulated network as bytes, and a call is lost
 * if the server process dies. Stream flow control limits the number of bytes that the client has
 * not yet consumed.
 */

import { concatBytes, GRPC_REQUESTER, HTTP_REQUESTER, type TimerHandle } from "@kvorum/base";
import type { CancelReason, Peer, Route, StreamCall, UnaryCall } from "@kvorum/http2";
import { GrpcStatus } from "@kvorum/proto";
import type { Process } from "../environment/process.ts";
import type { Scheduler } from "../environment/scheduler.ts";

/** The member incarnation that runs the server side of a call. */
export interface ServingIncarnation {
  readonly process: Process;
  readonly find: (path: string) => Route | undefined;
  /** Whether the incarnation accepts calls. */
  readonly isServing: boolean;
}

export interface CallFailure {
  readonly status: number;
  readonly message: string;
}

export interface UnaryReceiver {
  responded(message: Uint8Array): void;
  failed(error: CallFailure): void;
  /** Called when the connection is lost. The request may or may not have reached the server. */
  lost(reason: string): void;
}

export interface StreamReceiver {
  message(message: Uint8Array): void;
  /**
   * Called when the server closes the stream or the connection is lost. If the connection is lost,
   * `status` is null.
   */
  ended(end: { readonly status: number | null; readonly message: string }): void;
}

export interface WireOptions {
  readonly scheduler: Scheduler;
  readonly delayMs: () => number;
  /** Flow-control window: the maximum bytes in flight to the client on one stream. */
  readonly streamWindowBytes: number;
}

export type CallMetadata = Readonly<Record<string, string>>;

/**
 * When a client's cancellation reaches the member: `late` is a gRPC client whose link stalls, and `never`
 * is an HTTP client behind a proxy that keeps the request open.
 */
export type Departure = "prompt" | "late" | "never";

const LATE_DEPARTURE_MS = 3000;

export interface UnaryOptions {
  readonly timeoutMs: number | null;
  readonly metadata?: CallMetadata;
  readonly departure?: Departure;
}

/** Whether the client of a member's call has canceled it, even if the member does not know that. */
export function isAbandoned(call: unknown): boolean {
  return call instanceof ServerUnary && call.hasClientLeft;
}

let connectionsCount = 0;

/**
 * A connection from one client to one member incarnation. Delivery is ordered in both directions.
 */
export class ClientConnection {
  /** Until this time, a client with other endpoints does not use this one. */
  suspendedUntilMs = 0;
  readonly #life: ServingIncarnation;
  readonly #wire: WireOptions;
  readonly #peer: Peer = { address: `simulated:${++connectionsCount}`, tlsCommonName: null };
  #lastRequestMs = 0;
  #lastResponseMs = 0;
  readonly #open = new Set<{ lost(reason: string): void; readonly server: () => ServerCall }>();

  constructor(life: ServingIncarnation, wire: WireOptions) {
    this.#life = life;
    this.#wire = wire;
  }

  get life(): ServingIncarnation {
    return this.#life;
  }

  /** Notifies the client that the server process has died, as the server's kernel would. */
  broken(reason: string): void {
    const open = [...this.#open];
    this.#open.clear();
    for (const call of open) this.#back(() => call.lost(reason), true);
  }

  /** Closes the connection from the server side. Runs on the server's thread. */
  closeByServer(): void {
    const open = [...this.#open];
    this.#open.clear();
    for (const call of open) {
      call.server().cancel("closed");
      this.#back(() => call.lost("connection closed"), true);
    }
  }

  /**
   * Starts a unary call and returns a function that cancels it. The receiver is not called after
   * cancellation.
   */
  unary(
    path: string,
    request: Uint8Array,
    options: UnaryOptions,
    receiver: UnaryReceiver,
  ): () => void {
    let isOpen = true;
    const entry = {
      lost: (reason: string) => once(() => receiver.lost(reason)),
      server: () => server,
    };
    const once = (action: () => void): void => {
      if (!isOpen) return;
      isOpen = false;
      this.#open.delete(entry);
      action();
    };
    this.#open.add(entry);
    const { process } = this.#life;
    const server = new ServerUnary(process, this.#peer, path, options.timeoutMs, options.metadata, {
      responded: (message) => this.#back(() => once(() => receiver.responded(message))),
      failed: (error) => this.#back(() => once(() => receiver.failed(error))),
    });
    const { departure = "prompt" } = options;
    if (departure === "never") server.requester = HTTP_REQUESTER;
    this.#there(() => {
      if (!server.isOpen) return;
      const route = this.#life.find(path);
      if (route?.unaryHandler == null) {
        server.fail(GrpcStatus.Unimplemented, `unknown method ${path}`);
        return;
      }
      server.begin();
      const { unaryHandler } = route;
      lend(request, (view) => unaryHandler(view, server));
    });
    return () =>
      once(() => {
        server.hasClientLeft = true;
        const cancel = (): void => this.#there(() => server.cancel("canceled"));
        if (departure === "prompt") cancel();
        else if (departure === "late") this.#wire.scheduler.after(LATE_DEPARTURE_MS, cancel);
      });
  }

  /** @param request - the single request of a server-streaming call. */
  stream(
    path: string,
    receiver: StreamReceiver,
    metadata?: CallMetadata,
    request?: Uint8Array,
  ): ClientStream {
    let isOpen = true;
    const entry = {
      lost: (reason: string) => end({ status: null, message: reason }),
      server: () => server,
    };
    const end = (how: { readonly status: number | null; readonly message: string }): void => {
      if (!isOpen) return;
      isOpen = false;
      this.#open.delete(entry);
      receiver.ended(how);
    };
    this.#open.add(entry);
    const { process } = this.#life;
    const server = new ServerStream(
      process,
      this.#peer,
      path,
      this.#wire.streamWindowBytes,
      metadata,
      {
        message: (message) =>
          this.#back(() => {
            this.#there(() => server.taken(message.length));
            if (isOpen) receiver.message(message);
          }),
        ended: (how) => this.#back(() => end(how)),
      },
    );
    server.suspendClient = (durationMs) => {
      this.suspendedUntilMs = this.#wire.scheduler.nowMs + durationMs;
    };
    this.#there(() => {
      if (!server.isOpen) return;
      const route = this.#life.find(path);
      if (request !== undefined && route?.serverStreamHandler != null) {
        lend(request, (view) => route.serverStreamHandler!(view, server));
      } else if (request === undefined && route?.bidiStreamHandler != null) {
        route.bidiStreamHandler(server);
      } else server.fail(GrpcStatus.Unimplemented, `unknown method ${path}`);
    });
    return {
      send: (message) => {
        if (isOpen) this.#there(() => server.receive(message));
      },
      halfClose: () => {
        if (isOpen) this.#there(() => server.halfClose());
      },
      cancel: () => {
        if (!isOpen) return;
        isOpen = false;
        this.#open.delete(entry);
        this.#there(() => server.cancel("canceled"));
      },
    };
  }

  #there(action: () => void): void {
    const { scheduler, delayMs } = this.#wire;
    this.#lastRequestMs = Math.max(this.#lastRequestMs, scheduler.nowMs + delayMs());
    scheduler.at(this.#lastRequestMs, () => this.#life.process.deliver(action));
  }

  /** @param isAlways - deliver even if the server process has died. */
  #back(action: () => void, isAlways = false): void {
    const { scheduler, delayMs } = this.#wire;
    const { process } = this.#life;
    if (!process.isAlive && !isAlways) return;
    this.#lastResponseMs = Math.max(this.#lastResponseMs, process.nowMs + delayMs());
    scheduler.at(this.#lastResponseMs, action);
  }
}

export interface ClientStream {
  send(message: Uint8Array): void;
  halfClose(): void;
  cancel(): void;
}

abstract class ServerCall {
  readonly path: string;
  readonly deadlineMs: number | null;
  readonly peer: Peer;
  requester = GRPC_REQUESTER;
  isOpen = true;
  protected readonly process: Process;
  readonly #metadata: CallMetadata;
  #onCancel: ((reason: CancelReason) => void) | null = null;

  constructor(
    process: Process,
    peer: Peer,
    path: string,
    deadlineMs: number | null,
    metadata: CallMetadata = {},
  ) {
    this.process = process;
    this.peer = peer;
    this.#metadata = metadata;
    this.path = path;
    this.deadlineMs = deadlineMs;
  }

  metadata(name: string): string | undefined {
    return this.#metadata[name];
  }

  onCancel(callback: (reason: CancelReason) => void): void {
    this.#onCancel = callback;
  }

  cancel(reason: CancelReason): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.closed();
    this.#onCancel?.(reason);
  }

  /**
   * Closes the call. Returns false if the call is already closed or the process is dead. No
   * response is sent in those cases.
   */
  protected close(): boolean {
    if (!this.isOpen || !this.process.isAlive) return false;
    this.isOpen = false;
    this.closed();
    return true;
  }

  protected closed(): void {}
}

class ServerUnary extends ServerCall implements UnaryCall {
  hasClientLeft = false;
  readonly #client: {
    responded(message: Uint8Array): void;
    failed(error: CallFailure): void;
  };

  constructor(
    process: Process,
    peer: Peer,
    path: string,
    timeoutMs: number | null,
    metadata: CallMetadata | undefined,
    client: { responded(message: Uint8Array): void; failed(error: CallFailure): void },
  ) {
    super(process, peer, path, timeoutMs, metadata);
    this.#client = client;
  }

  #timer: TimerHandle | null = null;
  readonly #parts: Uint8Array[] = [];
  #awaitedBytes = 0;

  begin(): void {
    if (this.deadlineMs === null) return;
    this.#timer = this.process.complete(this.deadlineMs, () => this.cancel("deadline"));
  }

  protected override closed(): void {
    this.#timer?.cancel();
  }

  respond(message: Uint8Array): void {
    if (this.close()) this.#client.responded(message.slice());
  }

  respondJoined(head: Uint8Array, body: Uint8Array): void {
    if (this.close()) this.#client.responded(joined(head, body));
  }

  respondInParts(messageBytes: number): void {
    this.#awaitedBytes = messageBytes;
  }

  /**
   * Buffers a part of the response. Once the last part is buffered, the client receives all parts
   * together.
   */
  respondPart(part: Uint8Array): boolean {
    if (!this.isOpen) return false;
    this.#parts.push(part.slice());
    this.#awaitedBytes -= part.length;
    if (this.#awaitedBytes > 0) return true;
    this.respond(concatBytes(this.#parts));
    return false;
  }

  onDrain(): void {}

  fail(status: number, message: string): void {
    if (this.close()) this.#client.failed({ status, message });
  }
}

export class ServerStream extends ServerCall implements StreamCall {
  suspendClient: (durationMs: number) => void = () => {};
  readonly #windowBytes: number;
  readonly #client: {
    message(message: Uint8Array): void;
    ended(end: { readonly status: number | null; readonly message: string }): void;
  };
  bufferedBytes = 0;
  #isBlocked = false;
  #isReading = true;
  readonly #unread: Uint8Array[] = [];
  #onMessage: (message: Uint8Array) => void = () => {};
  #onHalfClose: () => void = () => {};
  #onDrain: () => void = () => {};

  constructor(
    process: Process,
    peer: Peer,
    path: string,
    windowBytes: number,
    metadata: CallMetadata | undefined,
    client: {
      message(message: Uint8Array): void;
      ended(end: { readonly status: number | null; readonly message: string }): void;
    },
  ) {
    super(process, peer, path, null, metadata);
    this.#windowBytes = windowBytes;
    this.#client = client;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.#onMessage = callback;
  }
  onHalfClose(callback: () => void): void {
    this.#onHalfClose = callback;
  }
  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  send(message: Uint8Array): boolean {
    return this.sendJoined(message, new Uint8Array(0));
  }

  sendJoined(head: Uint8Array, body: Uint8Array): boolean {
    if (!this.isOpen || !this.process.isAlive) return true;
    const message = joined(head, body);
    this.bufferedBytes += message.length;
    this.#client.message(message);
    if (this.bufferedBytes <= this.#windowBytes) return true;
    this.#isBlocked = true;
    return false;
  }

  pauseReading(): void {
    this.#isReading = false;
  }

  resumeReading(): void {
    this.#isReading = true;
    while (this.#isReading && this.isOpen) {
      const message = this.#unread.shift();
      if (message === undefined) return;
      this.#handOver(message);
    }
  }

  end(): void {
    if (this.close()) this.#client.ended({ status: GrpcStatus.OK, message: "" });
  }

  fail(status: number, message: string): void {
    if (this.close()) this.#client.ended({ status, message });
  }

  /** Receives a message from the client. */
  receive(message: Uint8Array): void {
    if (!this.isOpen) return;
    if (this.#isReading && this.#unread.length === 0) this.#handOver(message);
    else this.#unread.push(message);
  }

  halfClose(): void {
    if (this.isOpen) this.#onHalfClose();
  }

  /** Records that the client has consumed `bytes` bytes. */
  taken(bytes: number): void {
    this.bufferedBytes -= bytes;
    if (!this.isOpen || !this.#isBlocked || this.bufferedBytes > this.#windowBytes / 2) return;
    this.#isBlocked = false;
    this.#onDrain();
  }

  #handOver(message: Uint8Array): void {
    lend(message, this.#onMessage);
  }
}

/**
 * Passes a copy of `message` to `use` and then overwrites the copy, to expose handlers that keep
 * the view after the call.
 */
function lend(message: Uint8Array, use: (view: Uint8Array) => void): void {
  const view = message.slice();
  use(view);
  view.fill(0xee);
}

function joined(head: Uint8Array, body: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(head.length + body.length);
  bytes.set(head);
  bytes.set(body, head.length);
  return bytes;
}
