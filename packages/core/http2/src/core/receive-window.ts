/**
 * Receive-side flow control (RFC 9113 section 5.2) combined with memory accounting, because
 * granting window commits us to buffering that many bytes.
 *
 * - Every stream starts with the same small window. It is replenished in half-window steps as data
 *   is consumed, so small messages do not each cost a WINDOW_UPDATE.
 * - Once the length of a larger message is known, the message waits for admission in FIFO order.
 *   Its stream is then granted enough window for the rest of it. This grant is called a "promise".
 * - Clients interleave the frames of their messages, so every waiting message fills its initial
 *   window. Withholding the connection window would block the admitted messages too. The initial
 *   window shrinks instead; see window-growth.ts.
 * - If a peer fills the connection's memory regardless, its long messages borrow from the shared
 *   budget. If that is not enough, its newest messages are failed.
 */

import { assert } from "@kvorum/base";
import { AdmissionQueue } from "./admission-queue.ts";
import type { Http2Limits } from "./limits.ts";
import type { MemoryBudget } from "./memory-account.ts";
import type { Http2Stream } from "./stream.ts";
import type { StreamTable } from "./stream-table.ts";
import { ticksOf } from "./ticks.ts";
import { type GrowthSink, MIN_STREAM_WINDOW_BYTES, WindowGrowth } from "./window-growth.ts";

export interface WindowUpdateSink {
  readonly nowMs: number;
  readonly nowTick: number;
  readonly streams: Pick<StreamTable, "open" | "size">;
  readonly isEnded: boolean;
  /** Sends SETTINGS_INITIAL_WINDOW_SIZE. */
  sendInitialWindow(bytes: number): void;
  /** Sends WINDOW_UPDATE; stream 0 is the connection. */
  sendWindowUpdate(streamId: number, increment: number): void;
  /** The connection's memory use changed by `bytes`. */
  inboundChanged(bytes: number): void;
  /** The connection's memory is full, and some streams are about to be failed. */
  inboundFull(): void;
}

/** Keeps each promised window grant well below the maximum window size of 2^31-1. */
const MAX_PROMISE_BYTES = 2 ** 30;
/** Longer than a round trip, after which an admitted message should be arriving. */
const ADMISSION_STALL_MS = 500;

export class ReceiveWindow implements GrowthSink {
  readonly #growth: WindowGrowth;
  readonly #limits: Http2Limits;
  readonly #sink: WindowUpdateSink;
  readonly #halfConnection: number;
  /** Bytes of the connection window that are used and not yet replenished. */
  #used = 0;
  #inboundBytes = 0;
  /** Streams that have memory charged for received data, oldest first. */
  readonly #holders = new Set<Http2Stream>();
  /** Messages up to the usual initial window have a separate queue, which uploads cannot block. */
  readonly #short: AdmissionQueue;
  readonly #long: AdmissionQueue;
  /** Streams with an incomplete message, and the number of bytes that each one lacks. */
  readonly #incomplete = new Map<Http2Stream, number>();
  #isShedding = false;

  constructor(limits: Http2Limits, sink: WindowUpdateSink, budget: MemoryBudget) {
    this.#growth = new WindowGrowth(limits, budget, this, sink.nowMs);
    // Short messages never grow the windows, so their queue's limit would cap each round trip.
    this.#short = new AdmissionQueue(budget, limits.maxConnectionMemoryBytes);
    this.#long = new AdmissionQueue(budget, 0);
    this.#limits = limits;
    this.#sink = sink;
    this.#halfConnection = limits.connectionWindowBytes >>> 1;
  }

  /** Memory held for incomplete messages, paused readers and waiting requests. */
  get inboundBytes(): number {
    return this.#inboundBytes;
  }

  /** The number of messages that have been admitted and not released. */
  get admittedCount(): number {
    return this.#short.admitted.size + this.#long.admitted.size;
  }

  /** The limit on `inboundBytes`. Flow control keeps a correct peer below it. */
  get memoryLimitBytes(): number {
    const initialBytes = this.#sink.streams.size * MIN_STREAM_WINDOW_BYTES;
    const sharedBytes =
      this.#growth.reservedBytes + this.#short.borrowedBytes + this.#long.borrowedBytes;
    return 2 * this.#limits.maxConnectionMemoryBytes + sharedBytes + initialBytes;
  }

  settingsAcknowledged(): void {
    this.#growth.settingsAcknowledged(this.#sink.nowMs);
  }

  /** Call about once a second. */
  tick(): void {
    for (const queue of [this.#short, this.#long]) {
      queue.borrowIfStalled(this.#sink.nowTick - ticksOf(ADMISSION_STALL_MS));
      this.#admit(queue);
    }
    this.#resize();
  }

  #resize(): void {
    const waitingCount = this.#short.waiting.size + this.#long.waiting.size;
    this.#growth.review(this.#inboundBytes, waitingCount, this.#sink.nowMs);
  }

  streamWindowChanged(): void {
    this.#sink.sendInitialWindow(this.#growth.streamBytes);
    // The change also applies to open streams, which may now have no window left.
    for (const [stream, missingBytes] of this.#incomplete) this.needs(stream, missingBytes);
    for (const stream of this.#sink.streams.open.values()) this.grantStream(stream);
  }

  connectionWindowChanged(deltaBytes: number): void {
    // Granted window cannot be revoked, so a reduction is withheld from later updates.
    if (deltaBytes > 0) this.#sink.sendWindowUpdate(0, deltaBytes);
    else this.#used += deltaBytes;
  }

  /**
   * Charges a DATA frame, including padding, to the connection window. Returns false if it exceeds
   * the window.
   */
  receiveOnConnection(frameBytes: number): boolean {
    this.#used += frameBytes;
    return this.#used <= this.#growth.connectionBytes;
  }

  /**
   * Charges a DATA frame, including padding, to the stream window. Returns false if it exceeds the
   * window.
   */
  receiveOnStream(stream: Http2Stream, frameBytes: number): boolean {
    stream.receiveUsed += frameBytes;
    if (stream.promisedBytes > 0)
      stream.promisedBytes = Math.max(0, stream.promisedBytes - frameBytes);
    // An empty frame is allowed even if the window has become negative.
    return frameBytes === 0 || stream.receiveUsed <= this.#growth.toleratedStreamBytes;
  }

  /** Replenishes the windows for consumed bytes. Call after handling each DATA frame. */
  settle(stream: Http2Stream | null): void {
    this.#resize();
    if (stream !== null) this.grantStream(stream);
    if (this.#used < this.#halfConnection) return;
    this.#sink.sendWindowUpdate(0, this.#used);
    this.#used = 0;
  }

  /** Replenishes an open stream's window for the bytes consumed. */
  grantStream(stream: Http2Stream): void {
    if (stream.remoteClosed || stream.isPaused || stream.messageBytes >= 0) return;
    const usualBytes = this.#limits.streamWindowBytes;
    const initialBytes = Math.min(usualBytes, this.#growth.streamBytes);
    // A stream whose data is consumed as it arrives, such as keep-alives, keeps the usual window.
    const isFlowing = stream.stallRule !== "always" && stream.receiveHeld === 0;
    const windowBytes = isFlowing ? usualBytes : initialBytes;
    const grant = stream.receiveUsed - stream.receiveHeld + windowBytes - initialBytes;
    if (grant < windowBytes >>> 1) return;
    stream.receiveUsed -= grant;
    this.#sink.sendWindowUpdate(stream.id, grant);
    this.#growth.consumed(grant, this.#inboundBytes, this.#sink.nowMs);
  }

  /** Call when a message no longer needs window, before releasing its memory. */
  stopCollecting(stream: Http2Stream): void {
    this.#incomplete.delete(stream);
    stream.promisedBytes = 0;
    // A single request still occupies memory until its handler starts.
    if (stream.stallRule !== "always" || this.isWaiting(stream)) this.release(stream);
  }

  /** Call after delivering a message that spanned several frames. */
  completed(stream: Http2Stream, messageBytes: number): void {
    if (this.#sink.isEnded) return;
    if (messageBytes >= this.#limits.streamWindowBytes) {
      this.#growth.consumed(messageBytes, this.#inboundBytes, this.#sink.nowMs);
    }
    // The next message may start in the same frame, and would then suspend the updates again.
    if (!stream.isGone) this.grantStream(stream);
  }

  /** Returns how many bytes the peer may still send on the stream. */
  availableFor(stream: Http2Stream): number {
    const { streamBytes, toleratedStreamBytes } = this.#growth;
    const usesEarlierWindow = stream.receiveUsed > streamBytes;
    return (usesEarlierWindow ? toleratedStreamBytes : streamBytes) - stream.receiveUsed;
  }

  /**
   * Ensures that the peer is eventually allowed to send the `missingBytes` that complete a message.
   */
  needs(stream: Http2Stream, missingBytes: number): void {
    this.#incomplete.set(stream, missingBytes);
    const available = this.#growth.streamBytes - stream.receiveUsed;
    if (missingBytes <= available || stream.remoteClosed || this.isWaiting(stream)) return;
    const bytes = stream.messageBytes;
    const isAdmitted = this.#short.admitted.has(stream) || this.#long.admitted.has(stream);
    if (isAdmitted || bytes <= MIN_STREAM_WINDOW_BYTES) this.#promise(stream);
    else {
      const queue = bytes <= this.#limits.streamWindowBytes ? this.#short : this.#long;
      queue.waiting.set(stream, bytes);
      this.#admit(queue);
    }
  }

  /** Whether the stream's message is waiting for admission. */
  isWaiting(stream: Http2Stream): boolean {
    return this.#short.waiting.has(stream) || this.#long.waiting.has(stream);
  }

  /** Removes the stream's message from its queue, and admits the next messages. */
  release(stream: Http2Stream): void {
    if (this.#short.remove(stream)) this.#admit(this.#short);
    else if (this.#long.remove(stream)) this.#admit(this.#long);
  }

  #admit(queue: AdmissionQueue): void {
    const memoryBytes = this.#limits.maxConnectionMemoryBytes + this.#growth.reservedBytes;
    const limit = memoryBytes / (queue === this.#long ? 4 : 8);
    for (let next = queue.next(limit); next !== null; next = queue.next(limit)) this.#promise(next);
  }

  #promise(stream: Http2Stream): void {
    // The peer could not send while it waited, so the stall timeout starts again.
    stream.receivedTick = this.#sink.nowTick;
    const available = this.#growth.streamBytes - stream.receiveUsed;
    const bytes = Math.min(this.#incomplete.get(stream)! - available, MAX_PROMISE_BYTES);
    if (bytes <= 0) return;
    stream.promisedBytes += bytes;
    stream.receiveUsed -= bytes;
    this.#sink.sendWindowUpdate(stream.id, bytes);
  }

  /** Charges memory for a stream's received data. A negative value releases it. */
  charge(stream: Http2Stream, bytes: number): void {
    stream.inboundBytes += bytes;
    this.#inboundBytes += bytes;
    assert(stream.inboundBytes >= 0, "stream memory released twice");
    if (stream.inboundBytes > 0) this.#holders.add(stream);
    else this.#holders.delete(stream);
    this.#sink.inboundChanged(bytes);
    if (bytes <= 0 || this.#isShedding || this.#inboundBytes <= this.memoryLimitBytes) return;
    // The waiting messages may have claimed their windows before those shrank.
    this.#long.borrow();
    this.#admit(this.#long);
    if (this.#inboundBytes > this.memoryLimitBytes) this.#shed();
  }

  /** Fails the newest streams that hold memory until enough memory is free again. */
  #shed(): void {
    this.#isShedding = true;
    this.#sink.inboundFull();
    for (const stream of [...this.#holders].reverse()) {
      if (this.#inboundBytes <= (this.memoryLimitBytes * 15) / 16) break;
      stream.giveUp("memory");
    }
    this.#isShedding = false;
  }

  /** Removes a stream that has closed or needs no more window. */
  forget(stream: Http2Stream): void {
    if (this.#incomplete.size > 0) this.#incomplete.delete(stream);
    this.release(stream);
  }

  /** Clears all state on connection close. Returns the bytes that were still charged. */
  clear(): number {
    const rest = this.#inboundBytes;
    this.#inboundBytes = 0;
    this.#holders.clear();
    this.#incomplete.clear();
    this.#growth.release();
    this.#short.repay();
    this.#long.repay();
    return rest;
  }
}
