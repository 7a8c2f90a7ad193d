/**
 * The server role of a connection (RFC 9113 sections 5.1.1 and 6.8, gRPC over HTTP/2). Validates
 * new streams, turns request headers into calls, enforces reset and ping limits, and drains the
 * connection on shutdown.
 */

import { type ConnectionOptions, Http2Connection } from "../core/connection.ts";
import type { HeaderList } from "../core/hpack-decoder.ts";
import { DRAIN_PING } from "../core/keep-alive.ts";
import type { Http2Observer, SlowCall } from "../core/observer.ts";
import {
  DEFAULT_MAX_FRAME_BYTES,
  ErrorCode,
  MAX_INT31,
  SETTINGS_INITIAL_WINDOW_SIZE,
  SETTINGS_MAX_CONCURRENT_STREAMS,
  SETTINGS_MAX_FRAME_SIZE,
  SETTINGS_MAX_HEADER_LIST_SIZE,
} from "../core/protocol.ts";
import { ResetPingLimits } from "../core/reset-ping-limits.ts";
import type { ConnectionRole } from "../core/role.ts";
import type { Http2Stream } from "../core/stream.ts";
import { ticksOf } from "../core/ticks.ts";
import type { CallServer } from "./call-server.ts";
import type { Gzip } from "./compression.ts";
import { HandlerSlots } from "./handler-slots.ts";
import { type HttpHandler, HttpStream } from "./http-stream.ts";
import { type EarlyResponse, parseRequestHead, type RequestHead } from "./request-head.ts";
import { ResponseWriter } from "./response-writer.ts";
import type { GrpcRoutes, Peer, Route } from "./routes.ts";
import { ServerCall } from "./server-call.ts";
import { GrpcStatus } from "./status.ts";

export interface ServerConnectionOptions extends ConnectionOptions {
  readonly routes: GrpcRoutes;
  readonly peer: Peer;
  readonly gzip: Gzip | null;
  readonly observer: Http2Observer;
  /** Monotonic clock for timing calls. `nowMs` is only the time of the last input or tick. */
  readonly clockMs: () => number;
  /** Handles non-gRPC requests. If null, they get a 415 response, as in grpc-go. */
  readonly onHttpRequest: HttpHandler | null;
  /** Delays the next connection from the client's address. */
  readonly delayReconnect?: (durationMs: number) => void;
}

/**
 * A client that has not acknowledged the drain ping within this timeout is assumed to have received
 * the GOAWAY.
 */
const DRAIN_PING_TIMEOUT_MS = 1_000;

export class ServerConnection implements ConnectionRole, CallServer {
  readonly isServer = true;
  readonly mayKeepAlive = true;
  readonly http: Http2Connection;
  readonly peer: Peer;
  readonly gzip: Gzip | null;
  readonly responses: ResponseWriter;
  readonly handlers: HandlerSlots;
  readonly measuresCalls: boolean;
  readonly clockMs: () => number;
  /** True once either side has sent GOAWAY. */
  isDraining = false;

  readonly #routes: GrpcRoutes;
  readonly #observer: Http2Observer;
  readonly #onHttpRequest: HttpHandler | null;
  readonly #resetPingLimits: ResetPingLimits;
  /** Number of resets received for already closed streams. */
  #lateResets = 0;
  #hasExhaustedStreams = false;
  #highestId = -1;
  /** Every odd stream ID from this ID through `#highestId` has been opened. */
  #contiguousFrom = 1;
  /** Streams with a higher ID arrived after our final GOAWAY and are dropped. */
  #lastAcceptedId = MAX_INT31;
  readonly #delayReconnect: ServerConnectionOptions["delayReconnect"];
  #drainSinceMs = 0;
  #isFinalGoawaySent = false;

  constructor(options: ServerConnectionOptions) {
    const { limits, observer } = options;
    this.http = new Http2Connection(options, this);
    this.peer = options.peer;
    this.gzip = options.gzip;
    this.responses = new ResponseWriter(this.http);
    this.handlers = new HandlerSlots(this.http);
    this.clockMs = options.clockMs;
    this.measuresCalls = observer.callEnded !== undefined || observer.slowCalls !== undefined;
    this.#routes = options.routes;
    this.#delayReconnect = options.delayReconnect;
    this.#observer = observer;
    this.#onHttpRequest = options.onHttpRequest;
    this.#resetPingLimits = new ResetPingLimits(limits, options.nowMs);
    const settings: (readonly [number, number])[] = [
      [SETTINGS_MAX_CONCURRENT_STREAMS, limits.maxConcurrentStreams],
      [SETTINGS_INITIAL_WINDOW_SIZE, limits.streamWindowBytes],
      [SETTINGS_MAX_HEADER_LIST_SIZE, limits.maxHeaderListBytes],
    ];
    if (limits.maxFrameBytes !== DEFAULT_MAX_FRAME_BYTES) {
      settings.push([SETTINGS_MAX_FRAME_SIZE, limits.maxFrameBytes]);
    }
    this.http.open(settings);
  }

  // ---- Requests.

  isIdle(id: number): boolean {
    return (id & 1) === 0 || id > this.#highestId;
  }

  get lastProcessedId(): number {
    return Math.max(0, Math.min(this.#highestId, this.#lastAcceptedId));
  }

  onNewStream(id: number, list: HeaderList, endStream: boolean): void {
    if (!this.#isNextStream(id, endStream)) return;
    const http = this.http;
    if (list.isOverLimit) {
      http.countLimit("header_list");
      this.#respondEarly(id, endStream, {
        httpStatus: 431,
        grpcStatus: GrpcStatus.ResourceExhausted,
        message: "header list larger than max",
      });
      http.glitch();
      return;
    }
    let head = list.parsed as RequestHead | null;
    if (head === null) {
      head = parseRequestHead(list, this.#routes);
      list.parsed = head;
    }
    if (head.malformed !== null || (endStream && head.contentLength > 0)) {
      this.#reject(id, endStream, ErrorCode.PROTOCOL_ERROR);
      return;
    }
    const { limits } = http;
    const isOverMemory = http.isOverMemory;
    if (isOverMemory || http.streams.size >= limits.maxConcurrentStreams) {
      http.countLimit(isOverMemory ? "connection_memory" : "streams");
      this.#reject(id, endStream, ErrorCode.REFUSED_STREAM);
      return;
    }
    if (head.earlyResponse !== null) {
      http.counters.streamsOpened++;
      this.#respondEarly(id, endStream, head.earlyResponse);
      return;
    }
    if (http.isResetAhead(id) && head.route?.isBidi !== true) {
      this.#drop(head.route);
      if (endStream) this.onDroppedEnd();
    } else if (head.route !== null) {
      const call = new ServerCall(this, id, head, head.route);
      call.remoteClosed = endStream;
      http.addStream(call, list);
      call.begin();
    } else {
      const stream = new HttpStream(this, id, head, this.#onHttpRequest);
      stream.remoteClosed = endStream;
      http.addStream(stream, list);
      stream.begin();
    }
    if (http.streams.size >= limits.maxConcurrentStreams && !this.#hasExhaustedStreams) {
      this.#hasExhaustedStreams = true;
      const { address } = this.peer;
      this.#observer.streamsExhausted?.({ streamsCount: http.streams.size, address });
    }
    if (id >= limits.maxStreamId && !this.isDraining) this.drain();
  }

  /**
   * Checks that client stream IDs are odd and increasing (section 5.1.1). Returns false if these
   * headers do not open a stream.
   */
  #isNextStream(id: number, endStream: boolean): boolean {
    const http = this.http;
    if ((id & 1) === 0) {
      http.fail(ErrorCode.PROTOCOL_ERROR, `client opened even stream ${id}`);
      return false;
    }
    if (id <= this.#highestId) {
      if (http.isResetAhead(id) || http.streams.dropLingering(id, endStream)) return false;
      const wasOpen = id >= this.#contiguousFrom;
      http.fail(
        wasOpen ? ErrorCode.STREAM_CLOSED : ErrorCode.PROTOCOL_ERROR,
        `HEADERS on closed stream ${id}`,
      );
      return false;
    }
    if (id !== this.#highestId + 2) this.#contiguousFrom = id;
    this.#highestId = id;
    if (id <= this.#lastAcceptedId) return true;
    // The client sent this request before it received our GOAWAY. The GOAWAY already informs the
    // client that the request was not processed.
    if (!endStream) http.streams.linger(id);
    return false;
  }

  /** Counts a request whose reset has already arrived, without creating a stream object. */
  #drop(route: Route | null): void {
    const http = this.http;
    http.streams.openedCount++;
    http.counters.streamsOpened++;
    http.counters.streamsReset++;
    if (route !== null) {
      route.started++;
      route.handled[GrpcStatus.Canceled]!++;
    }
    this.#chargeReset(true);
  }

  /** Resets a new stream without processing it. */
  #reject(id: number, endStream: boolean, code: ErrorCode): void {
    const http = this.http;
    http.streams.openedCount++;
    http.counters.streamsRefused++;
    http.writer.reset(id, code);
    if (!endStream) http.streams.linger(id);
    http.glitch();
  }

  /** Responds to a request without creating a stream object. */
  #respondEarly(id: number, endStream: boolean, response: EarlyResponse): void {
    const http = this.http;
    http.streams.openedCount++;
    this.responses.early(id, response);
    if (endStream) return;
    http.writer.reset(id, ErrorCode.NO_ERROR);
    http.streams.linger(id);
  }

  onOutputRoom(): void {
    this.handlers.runWaiting();
  }

  reportHandlerError(path: string, error: unknown): void {
    this.#observer.handlerFailed?.({ path, error });
  }

  reportCallEnd(path: string, status: number, durationMs: number): void {
    this.#observer.callEnded?.({ path, status, durationMs });
  }

  get slowCallMs(): number {
    return this.#observer.slowCalls?.overMs ?? Number.POSITIVE_INFINITY;
  }

  reportSlowCall(call: Omit<SlowCall, "address">): void {
    this.#observer.slowCalls?.ended({ ...call, address: this.peer.address });
  }

  // ---- Resets and pings.

  onReset(stream: Http2Stream | null): void {
    if (stream === null) {
      // A client may reset a stream while the response is in flight. Netty and HAProxy then respond
      // to each frame of that response with another reset.
      const { streams, writer } = this.http;
      const allowed = streams.openedCount + writer.dataFramesSent + writer.headersSent;
      if (++this.#lateResets > allowed) this.http.glitch();
      return;
    }
    if (stream instanceof ServerCall && stream.endsByReset) return;
    this.#chargeReset(false);
  }

  onDroppedEnd(): void {
    this.#resetPingLimits.onDroppedEnd();
  }

  #chargeReset(isDropped: boolean): void {
    if (this.#resetPingLimits.onReset(this.http.nowMs, isDropped)) return;
    this.http.limit("resets", "streams reset");
  }

  onPing(): void {
    const { nowMs, writer } = this.http;
    const framesSent = writer.dataFramesSent + writer.headersSent;
    if (this.#resetPingLimits.onPing(nowMs, framesSent)) return;
    this.http.limit("ping_flood", "too_many_pings");
  }

  onSettings(): void {}

  // ---- Draining and shutdown.

  /**
   * Starts a graceful shutdown. Streams that the client opens before it receives the GOAWAY are
   * still served. The connection closes once they have finished. See `onDrainPingAcknowledged`.
   */
  drain(): void {
    const http = this.http;
    if (http.isEnded || this.isDraining) return;
    this.isDraining = true;
    this.#drainSinceMs = http.nowMs;
    if (!http.isPrefaceDone) {
      http.end(ErrorCode.NO_ERROR, "", false);
      return;
    }
    http.writer.goaway(MAX_INT31, ErrorCode.NO_ERROR, "");
    http.writer.ping(0, DRAIN_PING);
  }

  suspendClient(durationMs: number): void {
    if (!this.isDraining) this.#delayReconnect?.(durationMs);
    this.drain();
  }

  /**
   * Called once the client has received the first GOAWAY. Sends the second GOAWAY, which carries
   * the last accepted stream ID.
   */
  onDrainPingAcknowledged(): void {
    if (!this.isDraining || this.#isFinalGoawaySent) return;
    this.#isFinalGoawaySent = true;
    this.#lastAcceptedId = this.#highestId;
    this.http.writer.goaway(this.lastProcessedId, ErrorCode.NO_ERROR, "");
    this.#endIfDrained();
  }

  #endIfDrained(): void {
    const http = this.http;
    if (this.#isFinalGoawaySent && http.streams.size === 0) http.end(ErrorCode.NO_ERROR, "", false);
  }

  onGoaway(_lastStreamId: number, code: number, debug: string): void {
    // A client that sends GOAWAY opens no more streams. Open streams continue.
    this.isDraining = true;
    this.#isFinalGoawaySent = true;
    if (code !== ErrorCode.NO_ERROR) this.http.endReason = `peer: code ${code} ${debug}`;
    this.#endIfDrained();
  }

  onTick(nowMs: number): void {
    this.handlers.reclaim(this.http.limits.canceledHandlerHoldMs);
    this.#releaseLongCalls();
    if (this.isDraining && nowMs - this.#drainSinceMs >= DRAIN_PING_TIMEOUT_MS) {
      this.onDrainPingAcknowledged();
    }
  }

  /**
   * Releases the handler slots of blocked calls. Otherwise, blocked calls could occupy every slot
   * while the call that would unblock them stays queued.
   */
  #releaseLongCalls(): void {
    const { limits, nowTick, streams } = this.http;
    if (this.handlers.running < limits.maxRunningHandlers) return;
    const sinceTick = nowTick - ticksOf(limits.runningHandlerMs);
    const long = streams.open
      .values()
      .filter(
        (stream) =>
          stream instanceof ServerCall && stream.holdsSlot && stream.receivedTick <= sinceTick,
      );
    for (const call of long) (call as ServerCall).releaseSlot();
  }

  onStreamClosed(): void {
    if (this.isDraining) this.#endIfDrained();
  }

  onEnd(): void {
    this.handlers.clear();
  }
}
