/**
 * Instrumentation for a server or channel. Counters are plain numbers read at scrape time; events
 * report rare occurrences. Observers must not throw.
 */

import type { ErrorCode } from "./protocol.ts";

/**
 * The limit that aborted a connection or stream. The set is fixed, so it is suitable as a metric
 * label.
 */
export type LimitName =
  | "connection_memory"
  | "connections"
  | "continuation_frames"
  | "control_replies"
  | "empty_data_frames"
  | "glitches"
  | "header_block_time"
  | "header_list"
  | "http_body"
  | "keepalive_timeout"
  | "message_size"
  | "output_stall"
  | "ping_flood"
  | "preface_time"
  | "priority_frames"
  | "request_stall"
  | "resets"
  | "settings_frames"
  | "settings_time"
  | "streams"
  | "total_memory"
  | "window_updates";

export interface ConnectionClosedEvent {
  readonly address: string;
  /** NO_ERROR for a graceful close. */
  readonly code: ErrorCode;
  readonly reason: string;
  /**
   * True if the peer violated the protocol or a limit; false if either side simply disconnected.
   */
  readonly isPeerFault: boolean;
}

export interface Http2Observer {
  connectionOpened?(event: { readonly address: string }): void;
  connectionClosed?(event: ConnectionClosedEvent): void;
  /** A limit was reached, and the stream or connection was rejected, failed or closed. */
  limitReached?(event: { readonly limit: LimitName; readonly address: string }): void;
  /** A client has opened all the streams that it may, so its further calls wait. Reported once. */
  streamsExhausted?(event: { readonly streamsCount: number; readonly address: string }): void;
  /** A bug in this package closed the connection. Other connections are unaffected. */
  connectionFailed?(event: { readonly address: string; readonly error: unknown }): void;
  /** A handler or one of its callbacks threw; its call was failed with Internal. */
  handlerFailed?(event: { readonly path: string; readonly error: unknown }): void;
  /**
   * A call to a known route finished, `durationMs` after its headers arrived. Defining this hook
   * adds the cost of reading the clock to every call, whereas the route's counters are nearly free.
   */
  callEnded?(event: {
    readonly path: string;
    readonly status: number;
    readonly durationMs: number;
  }): void;
  /**
   * Reports unary calls that took longer than `overMs` from headers to response. Setting this
   * property makes every call read the clock. Calls that do not respond synchronously also copy the
   * first KiB of their request. `overMs` may change at run time.
   */
  readonly slowCalls?: {
    readonly overMs: number;
    ended(call: SlowCall): void;
  };
}

export interface SlowCall {
  readonly path: string;
  readonly address: string;
  readonly durationMs: number;
  /**
   * `requestBytes` is the request's length. `request` is the retained prefix of the request, or
   * null if no handler received the request.
   */
  readonly requestBytes: number;
  readonly request: Uint8Array | null;
  /** The response without its first part (see respondJoined), or null if the call failed. */
  readonly response: Uint8Array | null;
  readonly responseBytes: number;
}

/**
 * Totals over all connections of one server or channel. Other code must treat them as read-only.
 */
export class Http2Counters {
  connectionsOpened = 0;
  connectionsClosed = 0;
  framesReceived = 0;
  streamsOpened = 0;
  streamsReset = 0;
  streamsRefused = 0;
  /** Uncompressed message bytes, excluding framing and headers. */
  messageBytesReceived = 0;
  messageBytesSent = 0;
  messagesReceived = 0;
  messagesSent = 0;
  pingsReceived = 0;
  protocolErrors = 0;
  limitsReached = 0;
}
