/**
 * Behavior that differs between client and server: which side opens streams, and how the peer's
 * resets, pings and GOAWAY are handled. A connection has one role for its lifetime and calls into
 * it. The role owns the connection.
 */

import type { HeaderList } from "./hpack-decoder.ts";
import type { Http2Stream } from "./stream.ts";

export interface ConnectionRole {
  readonly isServer: boolean;
  /** ID of the last peer-initiated stream that was processed, for GOAWAY. */
  readonly lastProcessedId: number;
  /** Whether a keepalive ping is currently allowed. */
  readonly mayKeepAlive: boolean;
  /** Returns true if the stream was never opened. Only HEADERS may refer to such a stream. */
  isIdle(streamId: number): boolean;
  /** Called when a complete header block arrives for a stream that is not open. */
  onNewStream(streamId: number, list: HeaderList, endStream: boolean): void;
  /**
   * Called when the peer resets a stream, after the stream itself has been notified. `stream` is
   * null if both sides had already closed it.
   */
  onReset(stream: Http2Stream | null): void;
  /** The peer has completed a request that was dropped because its reset had already arrived. */
  onDroppedEnd?(): void;
  /** A stream was removed from the stream table. */
  onStreamClosed(): void;
  /** SETTINGS were applied. */
  onSettings(): void;
  onPing(): void;
  onDrainPingAcknowledged(): void;
  onGoaway(lastStreamId: number, code: number, debug: string): void;
  /** Called when the output has drained, so that work blocked by backpressure can resume. */
  onOutputRoom(): void;
  /** Called about once a second. */
  onTick(nowMs: number): void;
  /** The connection has closed. Its open streams have already been notified. */
  onEnd(): void;
}
