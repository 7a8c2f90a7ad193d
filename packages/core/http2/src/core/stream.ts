/**
 * The state that a connection keeps for an HTTP/2 stream: whether each direction is closed, the
 * flow-control windows and the queued bytes. Subclasses interpret the frames as gRPC calls or plain
 * HTTP requests.
 */

import type { HeaderList } from "./hpack-decoder.ts";
import type { Outbox } from "./outbox.ts";
import { ErrorCode } from "./protocol.ts";

/**
 * Specifies when `requestStallTimeoutMs` applies to a peer that has not closed its side of the
 * stream but sends nothing. During shutdown, a server keeps waiting only for message streams.
 */
export type StallRule = "always" | "mid_message" | "never";

export abstract class Http2Stream {
  /** Assigned when the stream is opened; 0 until then. */
  id: number;
  readonly stallRule: StallRule;
  /** Whether END_STREAM was received (`remoteClosed`) or sent (`localClosed`). */
  remoteClosed = false;
  localClosed = false;
  /** True once the stream has been removed from the stream table. */
  isGone = false;
  /**
   * True once the stream has been dispatched to a handler. A protocol error on the stream then
   * closes the connection.
   */
  isHandedOn = false;
  /** True while a message is partially received. */
  isMidMessage = false;
  /**
   * The length of the partially received message, or -1 if there is none or the length is unknown.
   * While it is known, the stream is granted only enough window for the rest of that message.
   */
  messageBytes = -1;
  /** True while the reader is paused. The receive window is not replenished during that time. */
  isPaused = false;

  /**
   * The stream's send window minus the peer's initial window. It is stored as a delta so that it
   * need not be updated when the initial window changes.
   */
  sendDelta = 0;
  /** Bytes of the receive window that are used and not yet replenished. */
  receiveUsed = 0;
  /**
   * The part of `receiveUsed` that is buffered for a paused reader. The window for these bytes is
   * not replenished until the reader resumes.
   */
  receiveHeld = 0;
  /** Bytes of extra window that were granted for a large message and have not been used yet. */
  promisedBytes = 0;
  /** Memory held for received data. */
  inboundBytes = 0;
  /** Memory held for a large header list. */
  headBytes = 0;
  /** The tick at which the most recent byte was received. */
  receivedTick: number;
  outbox: Outbox | null = null;
  /** Whether `outputStallTimeoutMs` applies even before the response is complete. */
  resetsWhenUnread = false;
  /** True for a bidirectional gRPC stream, such as a watch, which the client can resume elsewhere. */
  isResumable = false;
  /** True after `abandon`. The stream no longer receives its frames. */
  isAbandoned = false;

  constructor(id: number, stallRule: StallRule, nowTick: number) {
    this.id = id;
    this.stallRule = stallRule;
    this.receivedTick = nowTick;
  }

  /**
   * Cancels a request whose RST_STREAM has arrived but has not been processed. The stream stays in
   * the table until then, so that flow control and the limits apply as usual. A bidirectional stream
   * continues, because a reset is the normal way to close it after its last message.
   */
  abandon(): void {
    if (this.isResumable) return;
    this.isAbandoned = true;
    this.onAborted(ErrorCode.CANCEL, null);
  }

  /** Receives headers on an open stream: trailers or response headers. */
  abstract onHeaderList(list: HeaderList, endStream: boolean): void;
  /** Receives a DATA payload without padding. The view is valid only during the call. */
  abstract onData(buffer: Uint8Array, start: number, end: number, endStream: boolean): void;
  /**
   * Called after the stream has been aborted and removed from the table. `reason` is null if the
   * peer reset the stream. Otherwise, either the connection closed or we reset the stream because
   * of a peer error. `abandon` also calls it, so it must be idempotent on a server.
   */
  abstract onAborted(code: number, reason: string | null): void;
  /** Backpressure has cleared, and the stream may send again. */
  abstract onRoom(): void;
  /**
   * Fails a call that has not been fully received. `shortOf` indicates whether the cause is memory
   * pressure or a timeout.
   */
  abstract giveUp(shortOf: "memory" | "time"): void;
}
