/**
 * Sizes the receive windows of a connection. They start small, and grow if a distant peer sends
 * enough data to be limited by them. The round trip is measured by the first SETTINGS frame.
 *
 * Large stream windows let the peer interleave many incomplete messages. A connection therefore
 * grows only if it can reserve memory for them in the shared budget.
 *
 * While received data piles up, the stream window is minimal. Each further stream then holds only
 * the start of its message until receive-window.ts admits it, which costs one round trip.
 */

import type { Http2Limits } from "./limits.ts";
import type { MemoryBudget } from "./memory-account.ts";
import { TokenBucket } from "./token-bucket.ts";

/** Holds a message of 1 KiB with its gRPC prefix. */
export const MIN_STREAM_WINDOW_BYTES = 1024 + 5;
/** On faster links, waiting for a WINDOW_UPDATE costs too little to justify the memory. */
const MIN_ROUND_TRIP_MS = 2;
/** A window grows if the peer fills it within this time. */
const SAMPLE_MS = 1000;
/**
 * The rate at which the stream window may increase. Each increase and the following decrease take
 * a SETTINGS frame, and peers limit the rate of those.
 */
const INCREASES = { burst: 4, perSecond: 0.4 };
/** The windows shrink after this time without demand. */
export const IDLE_WINDOW_MS = 30_000;
/**
 * The reserved memory, in connection windows. One window may be buffered when the stream window
 * shrinks, and one more in flight. A message's array may be twice as large as its contents.
 */
const RESERVED_WINDOWS = 4;

export interface GrowthSink {
  /** Must send SETTINGS with the new `streamBytes`. */
  streamWindowChanged(): void;
  connectionWindowChanged(deltaBytes: number): void;
}

export class WindowGrowth {
  streamBytes: number;
  /**
   * The largest stream window announced so far. .NET and Go's net/http deduct from the window first
   * and write later, so their DATA can follow their acknowledgement of a smaller window.
   */
  toleratedStreamBytes: number;
  connectionBytes: number;
  /** Memory that the connection may use in addition to `maxConnectionMemoryBytes`. */
  reservedBytes = 0;
  readonly #limits: Http2Limits;
  readonly #budget: MemoryBudget;
  readonly #sink: GrowthSink;
  readonly #openedMs: number;
  readonly #increases: TokenBucket;
  #roundTripMs: number | null = null;
  #unacknowledgedSettings = 1;
  #sampleStartMs = 0;
  #sampleBytes = 0;
  #demandMs = 0;

  constructor(limits: Http2Limits, budget: MemoryBudget, sink: GrowthSink, nowMs: number) {
    this.#limits = limits;
    this.#budget = budget;
    this.#sink = sink;
    this.#openedMs = nowMs;
    this.#increases = new TokenBucket({ ...INCREASES, nowMs });
    this.streamBytes = limits.streamWindowBytes;
    this.toleratedStreamBytes = limits.streamWindowBytes;
    this.connectionBytes = limits.connectionWindowBytes;
  }

  settingsAcknowledged(nowMs: number): void {
    this.#roundTripMs ??= nowMs - this.#openedMs;
    if (this.#unacknowledgedSettings > 0) this.#unacknowledgedSettings--;
  }

  /** Records consumed bytes that would have needed a WINDOW_UPDATE with the initial window. */
  consumed(bytes: number, inboundBytes: number, nowMs: number): void {
    if ((this.#roundTripMs ?? 0) < MIN_ROUND_TRIP_MS) return;
    const limits = this.#limits;
    if (nowMs - this.#sampleStartMs > SAMPLE_MS) {
      this.#sampleStartMs = nowMs;
      this.#sampleBytes = 0;
    }
    this.#sampleBytes += bytes;
    if (this.#sampleBytes < limits.streamWindowBytes) return;
    this.#demandMs = nowMs;
    this.#growConnectionWindow(this.#sampleBytes);
    if (this.streamBytes !== limits.streamWindowBytes || inboundBytes > this.#backlogLimit) return;
    if (this.#reserve(this.connectionBytes) && this.#increases.take(nowMs)) {
      this.#setStreamWindow(Math.max(limits.streamWindowBytes, limits.maxStreamWindowBytes));
    }
  }

  /**
   * Shrinks the windows if memory is filling up or the demand has ceased, and restores the stream
   * window once the `waitingCount` messages that await admission can safely fill it.
   */
  review(inboundBytes: number, waitingCount: number, nowMs: number): void {
    const { streamWindowBytes, connectionWindowBytes } = this.#limits;
    const isIdle = this.reservedBytes > 0 && nowMs - this.#demandMs >= IDLE_WINDOW_MS;
    if (this.reservedBytes > 0 && !isIdle) this.#growConnectionWindow(inboundBytes);
    if (inboundBytes > this.#backlogLimit) this.#setStreamWindow(MIN_STREAM_WINDOW_BYTES);
    else if (this.streamBytes < streamWindowBytes) {
      const fits = inboundBytes + waitingCount * streamWindowBytes <= this.#backlogLimit / 2;
      if (fits && this.#increases.take(nowMs)) this.#setStreamWindow(streamWindowBytes);
    } else if (isIdle) this.#setStreamWindow(streamWindowBytes);
    if (isIdle && inboundBytes === 0 && this.#unacknowledgedSettings === 0) {
      this.release();
      this.#setConnectionWindow(connectionWindowBytes);
    }
  }

  release(): void {
    this.#reserve(0);
  }

  /** Doubles the connection window if `demandBytes` fill half of it. */
  #growConnectionWindow(demandBytes: number): void {
    if (demandBytes < this.connectionBytes / 2) return;
    const doubled = Math.min(2 * this.connectionBytes, this.#limits.maxConnectionWindowBytes);
    if (doubled > this.connectionBytes && this.#reserve(doubled))
      this.#setConnectionWindow(doubled);
  }

  /** Above this many buffered bytes, the stream window is minimal. */
  get #backlogLimit(): number {
    return this.#limits.maxConnectionMemoryBytes / 2 + this.reservedBytes / RESERVED_WINDOWS;
  }

  #reserve(windowBytes: number): boolean {
    const bytes = RESERVED_WINDOWS * windowBytes;
    if (!this.#budget.reserve(bytes - this.reservedBytes)) return false;
    this.reservedBytes = bytes;
    return true;
  }

  #setConnectionWindow(bytes: number): void {
    const deltaBytes = bytes - this.connectionBytes;
    this.connectionBytes = bytes;
    this.#sink.connectionWindowChanged(deltaBytes);
  }

  #setStreamWindow(bytes: number): void {
    if (bytes === this.streamBytes) return;
    this.streamBytes = bytes;
    this.toleratedStreamBytes = Math.max(this.toleratedStreamBytes, bytes);
    this.#unacknowledgedSettings++;
    this.#sink.streamWindowChanged();
  }
}
