/**
 * One HTTP/2 stream as the connection sees it: its two halves, its windows, and the bytes that wait.
 * What its frames mean is for the classes that extend it: gRPC calls and plain HTTP requests.
 */

import type { HeaderList } from "./hpack-decoder.ts";
import type { Outbox } from "./outbox.ts";

/**
 * When a peer that sends nothing on its open half is too slow: see `requestStallTimeoutMs`. A server that
 * is about to end waits for none but streams of messages.
 */
export type StallRule = "always" | "mid_message" | "never";

export abstract class Http2Stream {
  /** Given when the stream is opened; 0 before. */
  id: number;
  readonly stallRule: StallRule;
  /** The peer sent END_STREAM; we did. */
  remoteClosed = false;
  localClosed = false;
  /** It left the table of streams. */
  isGone = false;
  /** Work has begun for it: a protocol error on it ends the connection. */
  isHandedOn = false;
  /** Between the first byte of a message and its last. */
  isMidMessage = false;
  /** The length of that message is known: it gets credit for its rest, and the stream no other. */
  isCollecting = false;
  /** Its reader does not want more now: no credit. */
  isPaused = false;

  /** Window for sending, less the peer's initial window: a change of that one costs nothing. */
  sendDelta = 0;
  /** Received bytes for which the peer did not get its credit back. */
  receiveUsed = 0;
  /** Of these, bytes that lie here until the reader resumes: no credit for them. */
  receiveHeld = 0;
  /** Credit beyond the window that a large message got and that it has not used yet. */
  promisedBytes = 0;
  /** Memory that the stream holds for what it received. */
  inboundBytes = 0;
  /** Memory of a large header list that the stream keeps. */
  headBytes = 0;
  /** Tick of the headers, and of the last received byte. */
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

  /** Headers of the peer on the open stream: its trailers, or the head of an answer. */
  abstract onHeaderList(list: HeaderList, endStream: boolean): void;
  /** Payload without padding; the view lives until the return. */
  abstract onData(buffer: Uint8Array, start: number, end: number, endStream: boolean): void;
  /**
   * The stream ended before its time and is out of the table already. `reason` is null when the peer
   * reset it; otherwise the connection is gone, or we reset the stream for the peer's fault.
   */
  abstract onAborted(code: number, reason: string | null): void;
  /** There is room to send again, after the stream was told to wait. */
  abstract onRoom(): void;
  /** The peer's half is incomplete, and memory is short or it takes too long: end the call. */
  abstract giveUp(shortOf: "memory" | "time"): void;
}
