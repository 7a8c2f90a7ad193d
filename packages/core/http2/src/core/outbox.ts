/**
 * Growable buffer for a stream's outgoing bytes that are blocked by flow control or socket
 * backpressure.
 */

import { EMPTY_BYTES, readUint32 } from "@kvorum/base";
import { copyBytes, uninitialized } from "./byte-copy.ts";

/** A message starts with a flag byte and its length in 32 bits. */
const MESSAGE_PREFIX_BYTES = 5;

export class Outbox {
  readonly #holdsMessages: boolean;
  /** The unsent bytes of the first message, or 0 if its prefix has not been read. */
  #messageBytes = 0;
  /** Immutable bytes that are sent before `#bytes`; see `share`. */
  #shared: Uint8Array = EMPTY_BYTES;
  #bytes: Uint8Array = EMPTY_BYTES;
  #start = 0;
  #end = 0;
  /** How to close the local side of the stream once the buffer is drained. */
  ending: OutboxEnding = null;
  /** When bytes were last sent or first queued. Used for the stall timeout. */
  progressMs = 0;

  /** @param holdsMessages - the bytes are gRPC messages, and start with the prefix of one. */
  constructor(holdsMessages: boolean) {
    this.#holdsMessages = holdsMessages;
  }

  get length(): number {
    return this.#shared.length + this.#end - this.#start;
  }

  /**
   * Queues the rest of a message without copying `bytes`, which must never change. The outbox must be
   * empty, and the message's last `followingBytes` must be written next.
   */
  share(bytes: Uint8Array, followingBytes: number): void {
    this.#shared = bytes;
    this.#messageBytes = followingBytes;
  }

  /** True if the bytes are borrowed from a caller that is waiting for them to be sent. */
  isLent = false;

  /**
   * Borrows `bytes` without copying. The outbox must be empty, and the caller must not modify
   * `bytes` until they have been sent.
   */
  lend(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#start = 0;
    this.#end = bytes.length;
    this.isLent = true;
  }

  /** Copies the unsent borrowed bytes, so that their owner no longer has to wait. */
  endLoan(): void {
    if (this.isLent) this.reserve(0);
  }

  /**
   * Reserves space and returns the write position, `target[offset...]`. Call `advance` after
   * writing.
   */
  reserve(extraBytes: number): { target: Uint8Array; offset: number } {
    const need = this.#end - this.#start + extraBytes;
    if (this.isLent || this.#end + extraBytes > this.#bytes.length) {
      if (!this.isLent && need <= this.#bytes.length && this.#start >= this.#bytes.length >>> 1) {
        this.#bytes.copyWithin(0, this.#start, this.#end);
      } else {
        const larger = uninitialized(Math.max(need, Math.min(2 * need, need + 65_536)));
        larger.set(this.#bytes.subarray(this.#start, this.#end));
        this.#bytes = larger;
        this.isLent = false;
      }
      this.#end -= this.#start;
      this.#start = 0;
    }
    return { target: this.#bytes, offset: this.#end };
  }

  advance(bytesCount: number): void {
    this.#end += bytesCount;
  }

  /**
   * Returns how many bytes the next DATA frame may take from a non-empty outbox. Each message starts
   * a new frame, as in grpc-go, because Erlang's eetcd decodes only one message per frame. The
   * boundaries are read from the queued prefixes, so they take no memory.
   */
  nextFrameBytes(): number {
    if (this.#shared.length > 0) return this.#shared.length;
    if (!this.#holdsMessages) return this.length;
    this.#messageBytes ||= MESSAGE_PREFIX_BYTES + readUint32(this.#bytes, this.#start + 1);
    return Math.min(this.#messageBytes, this.length);
  }

  /** Moves the first `bytesCount` bytes, at most `nextFrameBytes()`, to `target[offset...]`. */
  moveTo(target: Uint8Array, offset: number, bytesCount: number): void {
    const shared = this.#shared;
    if (shared.length > 0) {
      copyBytes(shared.subarray(0, bytesCount), target, offset);
      this.#shared = bytesCount < shared.length ? shared.subarray(bytesCount) : EMPTY_BYTES;
      return;
    }
    copyBytes(this.#bytes.subarray(this.#start, this.#start + bytesCount), target, offset);
    this.#start += bytesCount;
    if (this.#holdsMessages) this.#messageBytes -= bytesCount;
  }
}

/** How the stream closes: with trailers, with END_STREAM on DATA ("end"), or not yet (null). */
export type OutboxEnding = { readonly trailers: Uint8Array } | "end" | null;
