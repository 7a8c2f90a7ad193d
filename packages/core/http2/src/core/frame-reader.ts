/**
 * Splits the byte stream into frames (RFC 9113 sections 3.4 and 4.1). Frames are delivered as
 * ranges of the input chunk and are copied only if they span chunks. Each event-loop iteration
 * handles a limited number of frames and bytes. The remaining input is buffered until `resume` is
 * called. Resets in that backlog are reported early, so that canceled requests need not run.
 *
 * The reader never buffers more than one frame, plus the byte budget of one iteration, plus one
 * chunk. The backlog's array may be twice as large as that.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import { copyBytes, uninitialized } from "./byte-copy.ts";
import type { Http2Limits } from "./limits.ts";
import type { BufferPool } from "./output-buffer.ts";
import { CLIENT_PREFACE, FRAME_HEADER_BYTES, FRAME_RST_STREAM } from "./protocol.ts";

export interface FrameSink {
  /** True once the connection has closed. Nothing more is parsed. */
  readonly isEnded: boolean;
  /**
   * Receives one complete frame. The payload `buffer[start, end)` is valid only during the call.
   */
  onFrame(
    type: number,
    flags: number,
    streamId: number,
    buffer: Uint8Array,
    start: number,
    end: number,
  ): void;
  /** A RST_STREAM has entered the backlog. `onFrame` still receives it in its turn. */
  onResetAhead(streamId: number): void;
  onBadPreface(): void;
  onFrameTooLarge(length: number): void;
  /**
   * The budget for this event-loop iteration is used up. `resume` must be called in a later
   * iteration.
   */
  onTurnEnded(): void;
}

/** The share of a frame that a cheap frame uses of `framesPerTurn`. */
const CHEAP_FRAME_COST = 1 / 32;

export class FrameReader {
  readonly #limits: Http2Limits;
  readonly #pool: BufferPool;
  readonly #sink: FrameSink;
  #prefaceSeen: number;
  /** The partial frame at the end of the previous chunk. */
  #tail: Uint8Array = EMPTY_BYTES;
  #tailLength = 0;
  /** Input left over when the per-iteration budget ran out. */
  #backlog: Uint8Array = EMPTY_BYTES;
  #backlogOffset = 0;
  #backlogEnd = 0;
  /** The offset of the first frame in the backlog that `#findResets` has not checked. */
  #scanOffset = 0;
  #framesLeft = 0;
  #mayDiscount = false;
  #turnEnded = false;

  constructor(options: {
    limits: Http2Limits;
    pool: BufferPool;
    sink: FrameSink;
    expectsPreface: boolean;
  }) {
    this.#limits = options.limits;
    this.#pool = options.pool;
    this.#sink = options.sink;
    this.#prefaceSeen = options.expectsPreface ? 0 : CLIENT_PREFACE.length;
  }

  get isPrefaceDone(): boolean {
    return this.#prefaceSeen === CLIENT_PREFACE.length;
  }

  get backlogBytes(): number {
    return this.#backlogEnd - this.#backlogOffset;
  }

  /** Bytes of buffer memory retained. */
  get keptBytes(): number {
    return this.#backlog.length + this.#tail.length;
  }

  /** Processes a chunk without retaining it. */
  receive(chunk: Uint8Array, maxFrames: number): void {
    const offset = this.backlogBytes > 0 ? 0 : this.#consume(chunk, 0, maxFrames);
    if (offset === chunk.length) return;
    this.#keepBacklog(offset === 0 ? chunk : chunk.subarray(offset));
    this.#findResets();
  }

  /** Processes input left over from an earlier event-loop iteration. */
  resume(): void {
    if (this.backlogBytes === 0) return;
    const backlog = this.#backlog.subarray(0, this.#backlogEnd);
    this.#backlogOffset = this.#consume(backlog, this.#backlogOffset, this.#limits.framesPerTurn);
    if (this.#backlogOffset === backlog.length) this.#clearBacklog();
  }

  /** Discards all buffered input. */
  release(): void {
    if (this.#tail.length > 0) this.#pool.give(this.#tail);
    this.#tail = EMPTY_BYTES;
    this.#tailLength = 0;
    this.#clearBacklog();
  }

  #clearBacklog(): void {
    this.#backlog = EMPTY_BYTES;
    this.#backlogOffset = 0;
    this.#backlogEnd = 0;
    this.#scanOffset = 0;
  }

  /** Counts the frame that is being processed as a cheap one. */
  discountFrame(): void {
    if (this.#mayDiscount) this.#framesLeft += 1 - CHEAP_FRAME_COST;
    this.#mayDiscount = false;
  }

  /** Processes up to `maxFrames`, and returns the offset of the input that has to wait. */
  #consume(chunk: Uint8Array, offset: number, maxFrames: number): number {
    // A partial frame is always completed, because the backlog must start at a frame boundary.
    this.#framesLeft = this.#tailLength > 0 ? Math.max(1, maxFrames) : maxFrames;
    this.#turnEnded = false;
    if (!this.isPrefaceDone) {
      offset = this.#consumePreface(chunk, offset);
      if (!this.isPrefaceDone || this.#sink.isEnded) return chunk.length;
    }
    if (this.#tailLength > 0) offset = this.#completeTail(chunk, offset);
    offset = this.#parse(chunk, offset);
    if (this.#sink.isEnded || offset >= chunk.length) return chunk.length;
    if (this.#turnEnded) {
      this.#sink.onTurnEnded();
      return offset;
    }
    this.#keepTail(chunk, offset);
    return chunk.length;
  }

  #consumePreface(chunk: Uint8Array, offset: number): number {
    while (offset < chunk.length && !this.isPrefaceDone) {
      if (chunk[offset] !== CLIENT_PREFACE[this.#prefaceSeen]) {
        this.#sink.onBadPreface();
        return chunk.length;
      }
      offset++;
      this.#prefaceSeen++;
    }
    return offset;
  }

  /** Processes complete frames starting at `offset` and returns the offset at which it stopped. */
  #parse(buffer: Uint8Array, offset: number): number {
    const end = buffer.length;
    const limit = offset + this.#limits.bytesPerTurn;
    while (end - offset >= FRAME_HEADER_BYTES) {
      const length = (buffer[offset]! << 16) | (buffer[offset + 1]! << 8) | buffer[offset + 2]!;
      if (length > this.#limits.maxFrameBytes) {
        this.#sink.onFrameTooLarge(length);
        return end;
      }
      const start = offset + FRAME_HEADER_BYTES;
      const next = start + length;
      if (next > end) return offset;
      if (this.#framesLeft <= 0 || offset >= limit) {
        this.#turnEnded = true;
        return offset;
      }
      this.#framesLeft--;
      this.#mayDiscount = true;
      const streamId =
        ((buffer[offset + 5]! & 0x7f) << 24) |
        (buffer[offset + 6]! << 16) |
        (buffer[offset + 7]! << 8) |
        buffer[offset + 8]!;
      this.#sink.onFrame(buffer[offset + 3]!, buffer[offset + 4]!, streamId, buffer, start, next);
      if (this.#sink.isEnded) return end;
      offset = next;
    }
    return offset;
  }

  /** Completes and processes the partial frame from the previous chunk. */
  #completeTail(chunk: Uint8Array, offset: number): number {
    if (this.#tailLength < FRAME_HEADER_BYTES) {
      offset = this.#fillTail(chunk, offset, FRAME_HEADER_BYTES);
      if (this.#tailLength < FRAME_HEADER_BYTES) return offset;
    }
    const tail = this.#tail;
    const length = (tail[0]! << 16) | (tail[1]! << 8) | tail[2]!;
    if (length <= this.#limits.maxFrameBytes) {
      const need = FRAME_HEADER_BYTES + length;
      if (tail.length < need) this.#growTail(need);
      offset = this.#fillTail(chunk, offset, need);
      if (this.#tailLength < need) return offset;
    }
    const complete = this.#tail;
    const completeBytes = this.#tailLength;
    this.#tail = EMPTY_BYTES;
    this.#tailLength = 0;
    this.#parse(complete.subarray(0, completeBytes), 0);
    this.#pool.give(complete);
    return offset;
  }

  #fillTail(chunk: Uint8Array, offset: number, need: number): number {
    const part = Math.min(need - this.#tailLength, chunk.length - offset);
    copyBytes(chunk.subarray(offset, offset + part), this.#tail, this.#tailLength);
    this.#tailLength += part;
    return offset + part;
  }

  #keepTail(chunk: Uint8Array, offset: number): void {
    const length = chunk.length - offset;
    let need = FRAME_HEADER_BYTES;
    if (length >= FRAME_HEADER_BYTES) {
      need += (chunk[offset]! << 16) | (chunk[offset + 1]! << 8) | chunk[offset + 2]!;
    }
    this.#tail = this.#pool.take(need);
    this.#tailLength = copyBytes(chunk.subarray(offset), this.#tail, 0);
  }

  #growTail(need: number): void {
    const larger = this.#pool.take(need);
    copyBytes(this.#tail.subarray(0, this.#tailLength), larger, 0);
    this.#pool.give(this.#tail);
    this.#tail = larger;
  }

  #keepBacklog(bytes: Uint8Array): void {
    if (this.#backlogEnd + bytes.length > this.#backlog.length) {
      // The spare capacity is at least half of the bytes that are moved, so the copying is linear.
      const rest = this.#backlog.subarray(this.#backlogOffset, this.#backlogEnd);
      if (this.#backlog.length < 1.5 * rest.length + bytes.length) {
        this.#backlog = uninitialized(2 * rest.length + bytes.length);
      }
      this.#backlog.set(rest);
      this.#scanOffset -= this.#backlogOffset;
      this.#backlogOffset = 0;
      this.#backlogEnd = rest.length;
    }
    this.#backlog.set(bytes, this.#backlogEnd);
    this.#backlogEnd += bytes.length;
  }

  /** Checks each complete frame of the backlog once. */
  #findResets(): void {
    const bytes = this.#backlog;
    const ids: number[] = [];
    while (this.#backlogEnd - this.#scanOffset >= FRAME_HEADER_BYTES) {
      const at = this.#scanOffset;
      const length = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
      const next = at + FRAME_HEADER_BYTES + length;
      if (next > this.#backlogEnd) break;
      this.#scanOffset = next;
      if (bytes[at + 3] === FRAME_RST_STREAM) ids.push(readInt31(bytes, at + 5));
    }
    // Newest first, because canceling a running call can start a queued one.
    if (ids.length > 1) ids.sort((a, b) => b - a);
    for (const id of ids) this.#sink.onResetAhead(id);
  }
}

/**
 * Reads a big-endian 32-bit integer, ignoring the top bit, which is reserved in stream IDs and
 * window increments.
 */
export function readInt31(bytes: Uint8Array, offset: number): number {
  return (
    ((bytes[offset]! & 0x7f) << 24) |
    (bytes[offset + 1]! << 16) |
    (bytes[offset + 2]! << 8) |
    bytes[offset + 3]!
  );
}
