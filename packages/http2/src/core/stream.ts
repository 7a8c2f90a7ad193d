/**
 * The connection-level state of an HTTP/2 stream: both halves, the flow-control windows and queued
 * bytes. Subclasses interpret the frames as gRPC calls or plain HTTP requests.
 */

import type { HeaderList } from "./hpack-decoder.ts";
import type { Outbox } from "./outbox.ts";

/**
 * When `requestStallTimeoutMs` applies to a peer that sends nothing on its open half. During
 * shutdown, a server keeps waiting only for message streams.
 */
export type StallRule = "always" | "mid_message" | "never";

export abstract class Http2Stream {
  /** Assigned when the stream is opened; 0 until then. */
  id: number;
  readonly stallRule: StallRule;
  /** Whether END_STREAM was received (`remoteClosed`) or sent (`localClosed`). */
  remoteClosed = false;
  localClosed = false;
  /** True once removed from the stream table. */
  isGone = false;
  /** True once dispatched. A protocol error on the stream then closes the connection. */
  isHandedOn = false;
  /** True while a message is partially received. */
  isMidMessage = false;
  /**
   * True if the partial message's length is known. The stream is then granted window only for its
   * remainder.
   */
  isCollecting = false;
  /** True if the reader is paused. The window is not replenished. */
  isPaused = false;

  /**
   * Send window minus the peer's initial window, so that changing the initial window needs no
   * update here.
   */
  sendDelta = 0;
  /** Bytes of the receive window that are used and not yet replenished. */
  receiveUsed = 0;
  /**
   * The part of `receiveUsed` that is buffered until the reader resumes, and is not replenished
   * before then.
   */
  receiveHeld = 0;
  /** Unused extra window granted to a large message. */
  promisedBytes = 0;
  /** Memory held for received data. */
  inboundBytes = 0;
  /** Memory held for a large header list. */
  headBytes = 0;
  /** Ticks at which the headers and the most recent byte were received. */
  readonly openedTick: number;
  receivedTick: number;
  outbox: Outbox | null = null;
  /** Whether `outputStallTimeoutMs` applies even before the response is complete. */
  resetsWhenUnread = false;

  constructor(id: number, stallRule: StallRule, nowTick: number) {
    this.id = id;
    this.stallRule = stallRule;
    this.openedTick = nowTick;
    this.receivedTick = nowTick;
  }

  /** Receives headers on an open stream: trailers or response headers. */
  abstract onHeaderList(list: HeaderList, endStream: boolean): void;
  /** Receives a DATA payload without padding. The view is valid only during the call. */
  abstract onData(buffer: Uint8Array, start: number, end: number, endStream: boolean): void;
  /**
   * The stream was aborted and has already been removed from the table. `reason` is null if the
   * peer reset it. Otherwise the connection closed, or we reset the stream because of a peer error.
   */
  abstract onAborted(code: number, reason: string | null): void;
  /** Backpressure has cleared, and the stream may send again. */
  abstract onRoom(): void;
  /** Fails a call whose incoming half is incomplete, because of memory pressure or a timeout. */
  abstract giveUp(shortOf: "memory" | "time"): void;
}
