/**
 * Send-side flow control (RFC 9113 section 5.2). DATA that fits the peer's windows is copied
 * straight from the caller's arrays to the output. The remainder is queued in the stream's outbox
 * and sent, fairly across streams, when windows grow or the socket drains.
 *
 * A stream's window is stored as a delta from the peer's initial window, so changing the initial
 * window costs the same for any number of streams.
 */

import { copyBytes } from "./byte-copy.ts";
import { type FrameWriter, writeFrameHeader } from "./frame-writer.ts";
import type { Http2Limits } from "./limits.ts";
import { Outbox } from "./outbox.ts";
import {
  DEFAULT_WINDOW_BYTES,
  FLAG_END_STREAM,
  FRAME_DATA,
  FRAME_HEADER_BYTES,
  MAX_INT31,
} from "./protocol.ts";
import type { Http2Stream } from "./stream.ts";

export interface SendSink {
  readonly isEnded: boolean;
  readonly nowMs: number;
  /** The local side of the stream is now closed. */
  onSendingFinished(stream: Http2Stream): void;
  /** The total size of all outboxes changed by `bytes`. */
  outboxChanged(bytes: number): void;
  /** Called when the output has drained, so that work blocked by backpressure can resume. */
  onOutputRoom(): void;
}

export class SendFlow {
  /** The connection's window. */
  window = DEFAULT_WINDOW_BYTES;
  readonly #limits: Http2Limits;
  readonly #writer: FrameWriter;
  readonly #sink: SendSink;
  #initialWindow = DEFAULT_WINDOW_BYTES;
  /** Upper bound on the `sendDelta` of all open streams. */
  #largestDelta = 0;
  #outboxBytes = 0;
  /** The part of `#outboxBytes` that a client may leave unread indefinitely, as with a watch. */
  #parkedBytes = 0;
  /** Streams with an outbox, longest-waiting first. */
  readonly #blocked = new Set<Http2Stream>();
  /**
   * Blocked streams that still have stream-level window. They are waiting only for the connection
   * window or the socket.
   */
  readonly #sendable = new Set<Http2Stream>();
  /** Streams under backpressure that are waiting for `onRoom`. */
  readonly #wantsRoom = new Set<Http2Stream>();

  constructor(options: { limits: Http2Limits; writer: FrameWriter; sink: SendSink }) {
    this.#limits = options.limits;
    this.#writer = options.writer;
    this.#sink = options.sink;
  }

  get outboxBytes(): number {
    return this.#outboxBytes;
  }

  /** Whether the socket is backed up, so that no more output should be produced. */
  get isCongested(): boolean {
    return this.#writer.unflushedBytes >= this.#limits.maxQueuedOutputBytes;
  }

  /**
   * Whether so much output is queued that new requests should be delayed, because their responses
   * would add to it.
   */
  get isFull(): boolean {
    const bytes = this.#outboxBytes - this.#parkedBytes + this.#writer.unflushedBytes;
    return bytes > this.#limits.maxConnectionMemoryBytes / 2;
  }

  streamWindow(stream: Http2Stream): number {
    return this.#initialWindow + stream.sendDelta;
  }

  /** Streams with queued bytes. Used for the stall timeout. */
  get blocked(): ReadonlySet<Http2Stream> {
    return this.#blocked;
  }

  // ---- Windows.

  /** Applies a connection WINDOW_UPDATE. Returns false if the window exceeds 2^31-1. */
  growWindow(increment: number): boolean {
    this.window += increment;
    if (this.window > MAX_INT31) return false;
    this.pumpSendable();
    return true;
  }

  /** Applies a stream WINDOW_UPDATE. Returns false if the window exceeds 2^31-1. */
  growStreamWindow(stream: Http2Stream, increment: number): boolean {
    stream.sendDelta += increment;
    if (stream.sendDelta > this.#largestDelta) this.#largestDelta = stream.sendDelta;
    if (this.streamWindow(stream) > MAX_INT31) return false;
    if (stream.outbox !== null) this.#pump(stream);
    return true;
  }

  /**
   * Applies SETTINGS_INITIAL_WINDOW_SIZE. After the SETTINGS are acknowledged, `pumpSendable` sends
   * the data that now fits. Returns false if any stream's window exceeds 2^31-1.
   */
  setInitialWindow(bytes: number, streams: Iterable<Http2Stream>): boolean {
    const grew = bytes > this.#initialWindow;
    this.#initialWindow = bytes;
    if (bytes + this.#largestDelta > MAX_INT31) {
      // Streams are scanned only if one of them has had a large WINDOW_UPDATE.
      this.#largestDelta = 0;
      for (const stream of streams) {
        this.#largestDelta = Math.max(this.#largestDelta, stream.sendDelta);
      }
      if (bytes + this.#largestDelta > MAX_INT31) return false;
    }
    if (grew) {
      for (const stream of this.#blocked) {
        if (this.streamWindow(stream) > 0) this.#sendable.add(stream);
      }
    }
    return true;
  }

  // ---- Bytes.

  /**
   * Sends one gRPC message, in frames that contain no other message. All three parts are copied
   * before returning. If `endsStream` is true, the local side is closed after the data.
   */
  joined(
    stream: Http2Stream,
    prefix: Uint8Array,
    head: Uint8Array,
    body: Uint8Array,
    endsStream: boolean,
  ): void {
    const total = prefix.length + head.length + body.length;
    if (
      stream.outbox === null &&
      !this.isCongested &&
      total <= this.window &&
      total <= this.#initialWindow + stream.sendDelta
    ) {
      stream.sendDelta -= total;
      this.window -= total;
      if (total <= this.#writer.peerMaxFrameBytes) {
        const output = this.#writer.output;
        output.reserve(FRAME_HEADER_BYTES + total);
        const bytes = output.bytes;
        let offset = output.length;
        const flags = endsStream ? FLAG_END_STREAM : 0;
        writeFrameHeader(bytes, offset, total, FRAME_DATA, flags, stream.id);
        offset = copyBytes(prefix, bytes, offset + FRAME_HEADER_BYTES);
        offset = copyBytes(head, bytes, offset);
        output.length = copyBytes(body, bytes, offset);
        this.#writer.dataFramesSent++;
      } else {
        this.#frames(stream.id, [prefix, head, body], total, endsStream);
      }
      this.#writer.announce(endsStream);
      if (endsStream) this.#sink.onSendingFinished(stream);
      return;
    }
    const outbox = this.#outboxOf(stream, true);
    const { target, offset } = outbox.reserve(total);
    copyBytes(body, target, copyBytes(head, target, copyBytes(prefix, target, offset)));
    outbox.advance(total);
    if (endsStream) outbox.ending = "end";
    this.#changeOutbox(stream, total);
    this.#pump(stream);
  }

  /** Like `joined`, but avoids a copy of `head`, which must never change. */
  shared(stream: Http2Stream, prefix: Uint8Array, head: Uint8Array, body: Uint8Array): void {
    const window = Math.min(this.window, this.streamWindow(stream));
    if (stream.outbox !== null || this.isCongested || window < prefix.length) {
      this.joined(stream, prefix, head, body, false);
      return;
    }
    this.#sendNow(stream, prefix);
    const outbox = this.#outboxOf(stream, true);
    outbox.share(head, body.length);
    const { target, offset } = outbox.reserve(body.length);
    copyBytes(body, target, offset);
    outbox.advance(body.length);
    this.#changeOutbox(stream, head.length + body.length);
    this.#pump(stream);
  }

  /** Writes a multi-frame payload directly from its parts. */
  #frames(
    streamId: number,
    parts: readonly Uint8Array[],
    total: number,
    endsStream: boolean,
  ): void {
    const max = this.#writer.peerMaxFrameBytes;
    const output = this.#writer.output;
    output.reserve(total + FRAME_HEADER_BYTES * Math.ceil(total / max));
    const bytes = output.bytes;
    let offset = output.length;
    let frameLeft = 0;
    let left = total;
    for (const part of parts) {
      for (let at = 0; at < part.length;) {
        if (frameLeft === 0) {
          frameLeft = Math.min(max, left);
          const flags = endsStream && frameLeft === left ? FLAG_END_STREAM : 0;
          writeFrameHeader(bytes, offset, frameLeft, FRAME_DATA, flags, streamId);
          offset += FRAME_HEADER_BYTES;
          this.#writer.dataFramesSent++;
        }
        const length = Math.min(frameLeft, part.length - at);
        offset = copyBytes(part.subarray(at, at + length), bytes, offset);
        at += length;
        frameLeft -= length;
        left -= length;
      }
    }
    output.length = offset;
  }

  /** Sends bytes that may be split across frames. They are copied before returning. */
  raw(stream: Http2Stream, bytes: Uint8Array): void {
    const sent = stream.outbox === null ? this.#sendNow(stream, bytes) : 0;
    const rest = bytes.length - sent;
    if (rest === 0) return;
    const outbox = this.#outboxOf(stream);
    const { target, offset } = outbox.reserve(rest);
    copyBytes(sent === 0 ? bytes : bytes.subarray(sent), target, offset);
    outbox.advance(rest);
    this.#changeOutbox(stream, rest);
    this.#pump(stream);
  }

  /**
   * Like `raw`, but does not copy `bytes`. The caller must not modify `bytes` until `hasCapacity`
   * returns true.
   */
  lend(stream: Http2Stream, bytes: Uint8Array): void {
    if (stream.outbox !== null) {
      this.raw(stream, bytes);
      return;
    }
    const sent = this.#sendNow(stream, bytes);
    if (sent === bytes.length) return;
    this.#outboxOf(stream).lend(bytes.subarray(sent));
    this.#changeOutbox(stream, bytes.length - sent);
    this.#pump(stream);
  }

  /** Writes as many bytes as the windows and the socket currently allow, and returns that count. */
  #sendNow(stream: Http2Stream, bytes: Uint8Array): number {
    const writer = this.#writer;
    let sent = 0;
    this.#reserveFrames(stream, bytes.length);
    while (sent < bytes.length && !this.isCongested) {
      const part = Math.min(
        bytes.length - sent,
        this.streamWindow(stream),
        this.window,
        writer.peerMaxFrameBytes,
      );
      if (part <= 0) break;
      writer.header(part, FRAME_DATA, 0, stream.id);
      const { output } = writer;
      output.length = copyBytes(bytes.subarray(sent, sent + part), output.bytes, output.length);
      stream.sendDelta -= part;
      this.window -= part;
      writer.dataFramesSent++;
      sent += part;
    }
    return sent;
  }

  /**
   * Reserves output space for all bytes that can be sent now. Growing the buffer for each frame
   * would copy its contents repeatedly.
   */
  #reserveFrames(stream: Http2Stream, bytesCount: number): void {
    const writer = this.#writer;
    const max = writer.peerMaxFrameBytes;
    if (bytesCount <= max) return;
    const room = this.#limits.maxQueuedOutputBytes - writer.unflushedBytes;
    const sendable = Math.min(bytesCount, this.streamWindow(stream), this.window, room + max);
    if (room <= 0 || sendable <= max) return;
    writer.output.reserve(sendable + FRAME_HEADER_BYTES * Math.ceil(sendable / max));
  }

  /**
   * Closes the local side of the stream after all queued data has been sent, by sending trailers or
   * an empty DATA frame.
   */
  finish(stream: Http2Stream, trailers: Uint8Array | null): void {
    if (stream.outbox === null) this.#end(stream, trailers);
    else stream.outbox.ending = trailers === null ? "end" : { trailers };
  }

  #end(stream: Http2Stream, trailers: Uint8Array | null): void {
    if (trailers === null) this.#writer.header(0, FRAME_DATA, FLAG_END_STREAM, stream.id);
    else this.#writer.headers(stream.id, trailers, true);
    this.#sink.onSendingFinished(stream);
  }

  // ---- Queued data.

  #outboxOf(stream: Http2Stream, holdsMessages = false): Outbox {
    if (stream.outbox === null) {
      stream.outbox = new Outbox(holdsMessages);
      stream.outbox.progressMs = this.#sink.nowMs;
      this.#blocked.add(stream);
    }
    return stream.outbox;
  }

  #changeOutbox(stream: Http2Stream, bytes: number): void {
    if (!stream.resetsWhenUnread) this.#parkedBytes += bytes;
    this.#outboxBytes += bytes;
    this.#sink.outboxChanged(bytes);
  }

  /** Moves a stream's queued bytes to the output, as far as the windows and the socket allow. */
  #pump(stream: Http2Stream): void {
    const outbox = stream.outbox;
    if (outbox === null) return;
    const writer = this.#writer;
    let endSent = false;
    this.#reserveFrames(stream, outbox.length);
    while (outbox.length > 0) {
      const streamWindow = this.streamWindow(stream);
      if (streamWindow <= 0) {
        this.#sendable.delete(stream);
        return;
      }
      if (this.window <= 0 || this.isCongested) {
        this.#sendable.add(stream);
        return;
      }
      const part = Math.min(
        outbox.nextFrameBytes(),
        streamWindow,
        this.window,
        writer.peerMaxFrameBytes,
      );
      const isLast = part === outbox.length && outbox.ending === "end";
      writer.header(part, FRAME_DATA, isLast ? FLAG_END_STREAM : 0, stream.id);
      outbox.moveTo(writer.output.bytes, writer.output.length, part);
      writer.output.length += part;
      outbox.progressMs = this.#sink.nowMs;
      stream.sendDelta -= part;
      this.window -= part;
      writer.dataFramesSent++;
      this.#changeOutbox(stream, -part);
      endSent = isLast;
    }
    stream.outbox = null;
    this.#blocked.delete(stream);
    this.#sendable.delete(stream);
    const ending = outbox.ending;
    if (endSent) this.#sink.onSendingFinished(stream);
    else if (ending !== null) this.#end(stream, ending === "end" ? null : ending.trailers);
    else if (this.#wantsRoom.size > 0) this.notifyDrained();
    if (!this.isFull) this.#sink.onOutputRoom();
  }

  /**
   * Sends the queued data of streams that still have stream-level window, starting with the stream
   * that has waited longest.
   */
  pumpSendable(): void {
    let visits = this.#sendable.size;
    for (const stream of this.#sendable) {
      if (visits-- <= 0 || this.window <= 0 || this.isCongested || this.#sink.isEnded) return;
      // If the stream cannot send all its data, it moves to the back of the queue.
      this.#sendable.delete(stream);
      this.#pump(stream);
    }
  }

  /** Called after the socket has accepted output. */
  onWritten(): void {
    if (this.#sendable.size > 0) this.pumpSendable();
    if (this.#wantsRoom.size > 0) this.notifyDrained();
    if (!this.isFull) this.#sink.onOutputRoom();
  }

  /**
   * Returns false if the stream is over the output limit. The stream's `onRoom` is then called once
   * capacity is available.
   */
  hasCapacity(stream: Http2Stream): boolean {
    const waiting = stream.outbox === null ? 0 : stream.outbox.length;
    if (
      stream.outbox?.isLent !== true &&
      waiting < this.#limits.maxQueuedOutputBytes &&
      !this.isCongested &&
      (waiting === 0 || this.#outboxBytes < this.#limits.maxConnectionMemoryBytes / 2)
    ) {
      return true;
    }
    this.#wantsRoom.add(stream);
    return false;
  }

  /** Notifies streams under backpressure once half of the output limit is free. */
  notifyDrained(): void {
    const half = this.#limits.maxQueuedOutputBytes / 2;
    let visits = this.#wantsRoom.size;
    for (const stream of this.#wantsRoom) {
      if (visits-- <= 0 || this.#writer.unflushedBytes >= half || this.#sink.isEnded) return;
      const { outbox } = stream;
      if (outbox !== null && (outbox.isLent || outbox.length > half)) continue;
      this.#wantsRoom.delete(stream);
      stream.onRoom();
    }
  }

  /** Drops the queued data of a closed stream. */
  forget(stream: Http2Stream): void {
    if (stream.outbox !== null) {
      this.#changeOutbox(stream, -stream.outbox.length);
      stream.outbox = null;
      this.#blocked.delete(stream);
      this.#sendable.delete(stream);
    }
    if (this.#wantsRoom.size > 0) this.#wantsRoom.delete(stream);
  }

  /** Clears all state on connection close. Returns the bytes that were still charged. */
  clear(): number {
    const rest = this.#outboxBytes;
    this.#outboxBytes = 0;
    this.#parkedBytes = 0;
    this.#blocked.clear();
    this.#sendable.clear();
    this.#wantsRoom.clear();
    return rest;
  }
}
