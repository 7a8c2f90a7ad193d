/**
 * Serializes frames into a connection's output buffer. It also tracks how much output is waiting
 * for the socket, and how long it has been waiting. The writer copies all data and never rejects a
 * write.
 */

import { writeUint32 } from "@kvorum/base";
import { type BufferPool, OutputBuffer } from "./output-buffer.ts";
import {
  CLIENT_PREFACE,
  DEFAULT_MAX_FRAME_BYTES,
  type ErrorCode,
  FLAG_END_HEADERS,
  FLAG_END_STREAM,
  FRAME_CONTINUATION,
  FRAME_GOAWAY,
  FRAME_HEADER_BYTES,
  FRAME_HEADERS,
  FRAME_PING,
  FRAME_RST_STREAM,
  FRAME_SETTINGS,
  FRAME_WINDOW_UPDATE,
} from "./protocol.ts";

export class FrameWriter {
  readonly output: OutputBuffer;
  /** The peer's SETTINGS_MAX_FRAME_SIZE, capped at the largest size we use. */
  peerMaxFrameBytes = DEFAULT_MAX_FRAME_BYTES;
  /** Numbers of DATA and HEADERS frames sent. */
  dataFramesSent = 0;
  headersSent = 0;
  /** Bytes taken by the owner but not yet accepted by the socket. */
  inFlightBytes = 0;
  /** When the socket last accepted data or started to block. */
  progressMs: number;
  readonly #onReady: (isResponse: boolean) => void;
  #isAnnounced = false;
  #isResponseAnnounced = false;

  /**
   * `onReady` is called when output becomes available, and when the output completes a response.
   * Each of these two notifications fires at most once until the output is taken.
   */
  constructor(options: {
    pool: BufferPool;
    onReady: (isResponse: boolean) => void;
    nowMs: number;
  }) {
    this.output = new OutputBuffer(options.pool);
    this.progressMs = options.nowMs;
    this.#onReady = options.onReady;
  }

  /** Bytes of output that the socket has not accepted yet. */
  get unflushedBytes(): number {
    return this.output.length + this.inFlightBytes;
  }

  /** Takes the pending output. The caller owns the array and must return it to the pool. */
  take(): { bytes: Uint8Array; length: number } {
    const length = this.output.length;
    this.#isAnnounced = this.#isResponseAnnounced = false;
    this.inFlightBytes += length;
    return { bytes: this.output.take(), length };
  }

  /** Call after appending to the output. `isResponse` is true if the bytes complete a response. */
  announce(isResponse: boolean): void {
    if (isResponse ? this.#isResponseAnnounced : this.#isAnnounced) return;
    this.#isAnnounced = true;
    if (isResponse) this.#isResponseAnnounced = true;
    this.#onReady(isResponse);
  }

  /** Writes a frame header and reserves space for the payload, which must be written next. */
  header(length: number, type: number, flags: number, streamId: number): void {
    const output = this.output;
    output.reserve(FRAME_HEADER_BYTES + length);
    writeFrameHeader(output.bytes, output.length, length, type, flags, streamId);
    output.length += FRAME_HEADER_BYTES;
    // ACK uses the same flag bit as END_STREAM and is just as urgent.
    this.announce((flags & FLAG_END_STREAM) !== 0);
  }

  preface(): void {
    this.output.append(CLIENT_PREFACE);
    this.announce(false);
  }

  settings(entries: readonly (readonly [id: number, value: number])[]): void {
    this.header(entries.length * 6, FRAME_SETTINGS, 0, 0);
    for (const [id, value] of entries) {
      this.output.bytes[this.output.length++] = id >>> 8;
      this.output.bytes[this.output.length++] = id & 0xff;
      this.#uint32(value);
    }
  }

  /** Writes HEADERS, followed by CONTINUATION frames if the block is too long for one frame. */
  headers(streamId: number, block: Uint8Array, endStream: boolean): void {
    const max = this.peerMaxFrameBytes;
    const endFlag = endStream ? FLAG_END_STREAM : 0;
    this.headersSent++;
    if (block.length <= max) {
      this.header(block.length, FRAME_HEADERS, FLAG_END_HEADERS | endFlag, streamId);
      this.output.append(block);
      return;
    }
    for (let at = 0; at < block.length; at += max) {
      const part = block.subarray(at, at + max);
      const flags = at + max >= block.length ? FLAG_END_HEADERS : 0;
      if (at === 0) this.header(part.length, FRAME_HEADERS, flags | endFlag, streamId);
      else this.header(part.length, FRAME_CONTINUATION, flags, streamId);
      this.output.append(part);
    }
  }

  reset(streamId: number, code: ErrorCode): void {
    this.header(4, FRAME_RST_STREAM, 0, streamId);
    this.#uint32(code);
  }

  windowUpdate(streamId: number, increment: number): void {
    this.header(4, FRAME_WINDOW_UPDATE, 0, streamId);
    this.#uint32(increment);
  }

  /** `payload` must have eight bytes. */
  ping(flags: number, payload: Uint8Array): void {
    this.header(8, FRAME_PING, flags, 0);
    this.output.append(payload);
  }

  goaway(lastStreamId: number, code: ErrorCode, debug: string): void {
    this.header(8 + debug.length, FRAME_GOAWAY, 0, 0);
    this.#uint32(lastStreamId);
    this.#uint32(code);
    for (let i = 0; i < debug.length; i++) {
      this.output.bytes[this.output.length++] = debug.charCodeAt(i) & 0x7f;
    }
  }

  #uint32(value: number): void {
    this.output.reserve(4);
    this.output.length = writeUint32(this.output.bytes, this.output.length, value);
  }
}

/** Writes the nine bytes of a frame header at `offset`. */
export function writeFrameHeader(
  bytes: Uint8Array,
  offset: number,
  length: number,
  type: number,
  flags: number,
  streamId: number,
): void {
  bytes[offset] = length >>> 16;
  bytes[offset + 1] = length >>> 8;
  bytes[offset + 2] = length;
  bytes[offset + 3] = type;
  bytes[offset + 4] = flags;
  bytes[offset + 5] = streamId >>> 24;
  bytes[offset + 6] = streamId >>> 16;
  bytes[offset + 7] = streamId >>> 8;
  bytes[offset + 8] = streamId;
}
