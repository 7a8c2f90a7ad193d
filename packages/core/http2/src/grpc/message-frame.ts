/**
 * Framing of gRPC messages on a stream, in both directions. Each message has a prefix:
 *
 *   | offset | width | field                         |
 *   |--------|-------|-------------------------------|
 *   | 0      | 1     | 1 when compressed, else 0     |
 *   | 1      | 4     | message length, big-endian    |
 *   | 5      | ...   | message                       |
 */

import { uninitialized } from "../core/byte-copy.ts";
import type { Http2Stream } from "../core/stream.ts";
import type { StreamHost } from "../core/stream-host.ts";

export const PREFIX_BYTES = 5;
const FIRST_ASSEMBLY_BYTES = 512;

const prefix = new Uint8Array(PREFIX_BYTES);

/**
 * Returns a message prefix in a shared array that is valid only until the next call. Copy it
 * immediately.
 */
export function messagePrefix(isCompressed: boolean, messageBytes: number): Uint8Array {
  prefix[0] = isCompressed ? 1 : 0;
  prefix[1] = messageBytes >>> 24;
  prefix[2] = messageBytes >>> 16;
  prefix[3] = messageBytes >>> 8;
  prefix[4] = messageBytes;
  return prefix;
}

/** Whether `buffer[start, end)` is exactly one message without compression. */
export function isOneMessage(buffer: Uint8Array, start: number, end: number): boolean {
  const length = end - start - PREFIX_BYTES;
  return (
    length >= 0 &&
    buffer[start] === 0 &&
    ((buffer[start + 1]! << 24) |
      (buffer[start + 2]! << 16) |
      (buffer[start + 3]! << 8) |
      buffer[start + 4]!) ===
      length
  );
}

export interface MessageSink {
  readonly maxMessageBytes: number;
  /**
   * Whether a message is allocated at its declared length, so that it is copied only once. Only the
   * received bytes count against the memory limit, because the other pages are untouched.
   */
  readonly trustsLength?: boolean;
  /**
   * Receives one complete message, still compressed if `isCompressed` is true. Return false to stop
   * parsing. Unless `isOwned` is true, the view is valid only during the call.
   */
  onFramedMessage(view: Uint8Array, isCompressed: boolean, isOwned: boolean): boolean;
  /**
   * Called if the prefix declares an oversized message, or if its compression flag is neither 0 nor
   * 1.
   */
  onBadPrefix(flag: number, messageBytes: number): void;
}

/**
 * Splits a stream's data into messages. A message that fits in one DATA frame is delivered as a
 * view. A message that spans frames is assembled in an array that grows as data arrives, unless
 * the sink trusts the declared length.
 */
export class MessageReader {
  readonly #stream: Http2Stream;
  readonly #http: StreamHost;
  readonly #sink: MessageSink;
  #assembly: Uint8Array | null = null;
  #assembled = 0;
  #chargedBytes = 0;
  #isCompressed = false;
  /** If a message prefix spans frames, the number of its bytes received so far. */
  #prefixSeen = 0;

  constructor(stream: Http2Stream, http: StreamHost, sink: MessageSink) {
    this.#stream = stream;
    this.#http = http;
    this.#sink = sink;
  }

  /** Parses `buffer[start, end)`. */
  read(buffer: Uint8Array, start: number, end: number): void {
    while (start < end) {
      if (this.#stream.messageBytes < 0) {
        let head = buffer;
        let at = start;
        if (this.#prefixSeen === 0 && end - start >= PREFIX_BYTES) {
          start += PREFIX_BYTES;
        } else {
          this.#stream.isMidMessage = true;
          head = this.#assembly ??= new Uint8Array(PREFIX_BYTES);
          at = 0;
          while (start < end && this.#prefixSeen < PREFIX_BYTES) {
            head[this.#prefixSeen++] = buffer[start++]!;
          }
          if (this.#prefixSeen < PREFIX_BYTES) return;
          this.#prefixSeen = 0;
          this.#assembly = null;
          this.#stream.isMidMessage = false;
        }
        const flag = head[at]!;
        const length =
          head[at + 1]! * 0x100_0000 +
          ((head[at + 2]! << 16) | (head[at + 3]! << 8) | head[at + 4]!);
        if (flag > 1 || length > this.#sink.maxMessageBytes) {
          this.#sink.onBadPrefix(flag, length);
          return;
        }
        if (end - start >= length) {
          const view = buffer.subarray(start, start + length);
          start += length;
          if (!this.#sink.onFramedMessage(view, flag === 1, false)) return;
          continue;
        }
        this.#stream.messageBytes = length;
        this.#isCompressed = flag === 1;
        this.#assembled = 0;
        this.#stream.isMidMessage = true;
        if (start === end) {
          this.#http.credit.needs(this.#stream, length);
          return;
        }
      }
      const missing = this.#stream.messageBytes - this.#assembled;
      const part = Math.min(missing, end - start);
      if (!this.#collect(buffer, start, part)) return;
      start += part;
      if (part < missing) {
        this.#http.credit.needs(this.#stream, missing - part);
        return;
      }
      const message = this.#assembly!.subarray(0, this.#assembled);
      const isCompressed = this.#isCompressed;
      this.drop();
      if (!this.#sink.onFramedMessage(message, isCompressed, true)) return;
      this.#http.credit.completed(this.#stream, message.length);
    }
  }

  /**
   * Appends to the message being assembled. Returns false if memory ran out, in which case the call
   * has already failed.
   */
  #collect(buffer: Uint8Array, start: number, part: number): boolean {
    const need = this.#assembled + part;
    const old = this.#assembly;
    if (this.#sink.trustsLength === true) {
      this.#assembly ??= uninitialized(this.#stream.messageBytes);
      if (!this.#charge(need)) return false;
    } else if (old === null || need > old.length) {
      // Never allocate more than the peer can send within its window. If the window was promised
      // for this message, allocate that full amount now.
      const reachable = need + this.#http.credit.availableFor(this.#stream);
      const doubled = Math.max(need, 2 * (old?.length ?? 0), FIRST_ASSEMBLY_BYTES);
      const wanted = this.#stream.promisedBytes > 0 ? reachable : Math.min(doubled, reachable);
      const larger = uninitialized(Math.min(Math.max(need, wanted), this.#stream.messageBytes));
      if (old !== null) larger.set(old.subarray(0, this.#assembled));
      this.#assembly = larger;
      if (!this.#charge(larger.length)) return false;
    }
    this.#assembly!.set(buffer.subarray(start, start + part), this.#assembled);
    this.#assembled = need;
    return true;
  }

  /** Raises the memory that is charged for the message. Returns false if that has failed the call. */
  #charge(totalBytes: number): boolean {
    const addedBytes = totalBytes - this.#chargedBytes;
    this.#chargedBytes = totalBytes;
    this.#http.chargeInbound(this.#stream, addedBytes);
    return this.#assembly !== null;
  }

  /** Discards the partial message and releases its memory. */
  drop(): void {
    if (this.#stream.messageBytes >= 0) this.#http.credit.stopCollecting(this.#stream);
    const kept = this.#chargedBytes;
    this.#chargedBytes = 0;
    this.#assembly = null;
    this.#assembled = 0;
    this.#stream.messageBytes = -1;
    this.#prefixSeen = 0;
    this.#stream.isMidMessage = false;
    if (kept > 0) this.#http.chargeInbound(this.#stream, -kept);
  }
}
