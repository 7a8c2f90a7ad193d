/**
 * One HTTP/2 connection (RFC 9113): open streams, output, memory accounting, timeouts and shutdown.
 * It is a pure state machine from bytes and time to bytes and events. It has no socket or clock,
 * and uses only the timer wheel passed to it.
 *
 * The owner feeds `receive`, calls `resume` on request and `tick` about once a second, calls
 * `takeOutput` when notified of output, and reports progress with `onWritten`. Once `isEnded` is
 * true, it sends the remaining output and closes the socket.
 *
 * Invariants:
 * - Nothing is parsed after the connection closes. Closed streams leave no entry. Only the highest
 *   stream ID is kept, plus a bounded set of streams that we closed while the peer was still
 *   sending.
 * - A stream error caused by the peer on an already dispatched call closes the connection, so the
 *   peer cannot provoke resets to leave work running. On other streams such errors count as
 *   glitches.
 * - Every retained byte is charged to the connection's memory account and the server's budget,
 *   except for output that the socket accepts immediately.
 *
 * See `ConnectionRole` for client/server differences, frame-rules.ts for incoming frame handling,
 * and `Http2Stream` for stream payloads.
 */

import { DelayedBdpAck } from "./bdp-ping.ts";
import { plainView } from "./byte-copy.ts";
import { FrameReader } from "./frame-reader.ts";
import { type FrameHost, FrameRules } from "./frame-rules.ts";
import { FrameWriter } from "./frame-writer.ts";
import type { HeaderList } from "./hpack-decoder.ts";
import { KEEPALIVE_PING, KeepAlive } from "./keep-alive.ts";
import type { Http2Limits } from "./limits.ts";
import { MemoryAccount, type MemoryBudget } from "./memory-account.ts";
import type { Http2Counters, LimitName } from "./observer.ts";
import type { BufferPool, OutputBuffer } from "./output-buffer.ts";
import { DEFAULT_WINDOW_BYTES, ErrorCode, SETTINGS_INITIAL_WINDOW_SIZE } from "./protocol.ts";
import { ReceiveWindow, type WindowUpdateSink } from "./receive-window.ts";
import type { ConnectionRole } from "./role.ts";
import { SendFlow, type SendSink } from "./send-flow.ts";
import type { Http2Stream } from "./stream.ts";
import type { StreamHost } from "./stream-host.ts";
import { StreamTable } from "./stream-table.ts";
import { tickAt, ticksOf } from "./ticks.ts";
import type { TimerWheel } from "./timer-wheel.ts";
import { TokenBucket } from "./token-bucket.ts";

/**
 * Callbacks from a connection to its owner. Any callback may fire synchronously during any call
 * into the connection.
 */
export interface ConnectionHost {
  /**
   * Called when output is available. If `isResponse` is true, the output completes a response, and
   * the owner must take it before the current event-loop iteration ends. The callback fires at most
   * once for each value of `isResponse` until the output is taken.
   */
  outputReady(isResponse: boolean): void;
  /**
   * The input budget for this event-loop iteration is used up. The owner must call `resume` in a
   * later iteration. This callback does not fire again until `resume` has been called.
   */
  resumeSoon(): void;
  /** `wantsRead` may have changed. */
  readingChanged(): void;
  /** The connection has closed: send the remaining output and close the socket. Called once. */
  ended(): void;
  limitReached(limit: LimitName): void;
  /** The combined memory of all connections exceeds its limit. */
  memoryExceeded(): void;
}

export interface ConnectionOptions {
  readonly host: ConnectionHost;
  readonly limits: Http2Limits;
  readonly counters: Http2Counters;
  readonly pool: BufferPool;
  readonly wheel: TimerWheel;
  readonly memory: MemoryBudget;
  readonly nowMs: number;
}

export class Http2Connection implements StreamHost, FrameHost, WindowUpdateSink, SendSink {
  readonly limits: Http2Limits;
  readonly counters: Http2Counters;
  readonly wheel: TimerWheel;
  readonly streams = new StreamTable();
  readonly writer: FrameWriter;
  readonly sending: SendFlow;
  readonly credit: ReceiveWindow;
  nowMs: number;
  nowTick: number;
  /** True while the server is shutting down. Stalled requests then time out sooner. */
  isLeaving = false;
  /** True once closed. Nothing more is parsed, and only already buffered output is sent. */
  isEnded = false;
  /** Why the connection closed. */
  endCode: ErrorCode = ErrorCode.NO_ERROR;
  endReason = "";
  endIsPeerFault = false;

  readonly #host: ConnectionHost;
  readonly #role: ConnectionRole;
  readonly #memory: MemoryAccount;
  readonly #keepAlive: KeepAlive;
  readonly #bdpAck: DelayedBdpAck;
  readonly #rules: FrameRules;
  readonly #reader: FrameReader;
  readonly #glitches: TokenBucket;
  readonly #startedMs: number;
  #controlReplies = 0;
  #wasReading = true;

  /** The connection does not call into `role` before the first call to `receive`. */
  constructor(options: ConnectionOptions, role: ConnectionRole) {
    const { limits, counters, pool, nowMs } = options;
    this.#host = options.host;
    this.#role = role;
    this.limits = limits;
    this.counters = counters;
    this.wheel = options.wheel;
    this.nowMs = nowMs;
    this.nowTick = tickAt(nowMs);
    this.#startedMs = nowMs;
    this.#memory = new MemoryAccount(options.memory, options.host);
    this.#keepAlive = new KeepAlive(limits, nowMs);
    this.credit = new ReceiveWindow(limits, this, options.memory);
    this.writer = new FrameWriter({
      pool,
      nowMs,
      onReady: (isResponse) => this.#host.outputReady(isResponse),
    });
    this.#bdpAck = new DelayedBdpAck(this.writer);
    this.sending = new SendFlow({ limits, writer: this.writer, sink: this });
    this.#glitches = new TokenBucket({
      burst: limits.glitchBurst,
      perSecond: limits.glitchesPerSecond,
      nowMs,
    });
    this.#rules = new FrameRules({
      limits,
      counters,
      role,
      nowMs,
      streams: this.streams,
      keepAlive: this.#keepAlive,
      bdpAck: this.#bdpAck,
      writer: this.writer,
      sending: this.sending,
      credit: this.credit,
      host: this,
    });
    this.#reader = new FrameReader({
      limits,
      pool,
      sink: this.#rules,
      expectsPreface: role.isServer,
    });
  }

  // ---- State for owners, roles and tests.

  /** Total bytes that this connection buffers for its peer. */
  get memoryBytes(): number {
    return (
      this.credit.inboundBytes +
      this.#memory.headBytes +
      this.sending.outboxBytes +
      this.writer.unflushedBytes +
      this.#inputBytes
    );
  }

  /** Unparsed bytes plus any incomplete header block. */
  get #inputBytes(): number {
    return this.#reader.keptBytes + this.#rules.headerBlock.keptBytes;
  }

  /**
   * True if this connection's requests or the whole server exceed their memory limit, so new streams
   * must be rejected. Queued output only delays new requests; see `SendFlow.isFull`.
   */
  get isOverMemory(): boolean {
    const requestBytes = this.credit.inboundBytes + this.#memory.headBytes;
    return requestBytes > this.credit.memoryLimitBytes || this.#memory.isBudgetExceeded;
  }

  /** Pending output. The owner only reads its length. */
  get output(): OutputBuffer {
    return this.writer.output;
  }

  /** If false, the owner should stop reading from the socket until `readingChanged` is called. */
  get wantsRead(): boolean {
    return (
      !this.isEnded &&
      this.#reader.backlogBytes < this.limits.bytesPerTurn &&
      this.#controlReplies < this.limits.controlRepliesPause &&
      this.writer.inFlightBytes < this.limits.maxQueuedOutputBytes
    );
  }

  /** Whether input is waiting for `resume`. */
  get hasBacklog(): boolean {
    return this.#reader.backlogBytes > 0;
  }

  get isPrefaceDone(): boolean {
    return this.#reader.isPrefaceDone;
  }

  /** Whether the buffered input contains a RST_STREAM for the stream. */
  isResetAhead(id: number): boolean {
    const { resetsAhead } = this.#rules;
    return resetsAhead.size > 0 && resetsAhead.has(id);
  }

  discountFrame(): void {
    this.#reader.discountFrame();
  }

  /** Whether the peer's first SETTINGS frame has been received. */
  get hasPeerSettings(): boolean {
    return this.#rules.hasPeerSettings;
  }

  /** SETTINGS_MAX_CONCURRENT_STREAMS of the peer. */
  get maxConcurrentStreams(): number {
    return this.#rules.peerSettings.maxConcurrentStreams;
  }

  setNow(nowMs: number): void {
    this.nowMs = nowMs;
    this.nowTick = tickAt(nowMs);
  }

  // ---- Input.

  /** Processes bytes from the peer. `chunk` is not retained. Frames after `maxFrames` wait. */
  receive(chunk: Uint8Array, nowMs: number, maxFrames: number = this.limits.framesPerTurn): void {
    if (this.isEnded) return;
    this.setNow(nowMs);
    this.#keepAlive.receivedMs = nowMs;
    this.#reader.receive(plainView(chunk), maxFrames);
    if (this.isEnded) return;
    this.#memory.setInput(this.#inputBytes);
    if (this.#reader.backlogBytes > 0) this.#updateReading();
  }

  /** Processes input left over from an earlier event-loop iteration. */
  resume(nowMs: number): void {
    if (this.isEnded) return;
    this.setNow(nowMs);
    this.#reader.resume();
    if (this.isEnded) return;
    this.#memory.setInput(this.#inputBytes);
    this.#updateReading();
  }

  onTurnEnded(): void {
    this.#host.resumeSoon();
  }

  // ---- Flow control and memory.

  chargeInbound(stream: Http2Stream, bytes: number): void {
    if (!this.isEnded) this.credit.charge(stream, bytes);
  }

  sendWindowUpdate(streamId: number, increment: number): void {
    if (!this.isEnded) this.writer.windowUpdate(streamId, increment);
  }

  sendInitialWindow(bytes: number): void {
    if (!this.isEnded) this.writer.settings([[SETTINGS_INITIAL_WINDOW_SIZE, bytes]]);
  }

  inboundChanged(bytes: number): void {
    this.#memory.charge(bytes);
  }

  inboundFull(): void {
    this.countLimit("connection_memory");
  }

  outboxChanged(bytes: number): void {
    this.#memory.charge(bytes);
  }

  // ---- Output.

  /**
   * Writes the initial frames: the preface (client only), SETTINGS, and the connection window
   * update.
   */
  open(settings: readonly (readonly [id: number, value: number])[]): void {
    if (!this.#role.isServer) this.writer.preface();
    this.writer.settings(settings);
    const extra = this.limits.connectionWindowBytes - DEFAULT_WINDOW_BYTES;
    if (extra > 0) this.writer.windowUpdate(0, extra);
  }

  /** Takes the pending output. The caller owns the array and must return it to the pool. */
  takeOutput(): { bytes: Uint8Array; length: number } {
    if (!this.isEnded) this.#bdpAck.beforeWrite();
    return this.writer.take();
  }

  /** Reports that the socket accepted `bytesCount` bytes. */
  onWritten(bytesCount: number, nowMs: number): void {
    const writer = this.writer;
    writer.inFlightBytes -= bytesCount;
    writer.progressMs = nowMs;
    this.#memory.returnOutput();
    if (this.isEnded) return;
    if (writer.inFlightBytes === 0) this.#controlReplies = 0;
    this.sending.onWritten();
    if (!this.#wasReading) this.#updateReading();
  }

  /**
   * Reports that the socket did not accept a write immediately. In-flight bytes are now charged as
   * memory.
   */
  onWriteDelayed(nowMs: number): void {
    // Do not charge memory to a closed connection, because the charge would never be released.
    if (this.isEnded) return;
    if (this.#memory.outputBytes === 0) this.writer.progressMs = nowMs;
    this.#memory.chargeOutput(this.writer.inFlightBytes);
    this.#updateReading();
  }

  onOutputRoom(): void {
    this.#role.onOutputRoom();
  }

  #updateReading(): void {
    const reads = this.wantsRead;
    if (reads === this.#wasReading) return;
    this.#wasReading = reads;
    this.#host.readingChanged();
  }

  /**
   * Counts a reply to a control frame. As unread replies accumulate, the connection first pauses
   * reading and then closes.
   */
  controlReply(): void {
    this.#controlReplies++;
    if (this.#controlReplies > this.limits.controlRepliesClose) {
      this.limit("control_replies", "unread replies to control frames");
    } else if (this.#controlReplies === this.limits.controlRepliesPause) {
      this.#updateReading();
    }
  }

  // ---- Streams.

  /** Registers an open stream. `list` is the header list that the stream retains. */
  addStream(stream: Http2Stream, list: HeaderList | null): void {
    this.streams.open.set(stream.id, stream);
    if (list !== null) this.#memory.chargeHead(stream, list.sizeBytes);
    this.streams.openedCount++;
    this.counters.streamsOpened++;
  }

  /** Removes the stream from the table and releases its resources on this connection. */
  closeStream(stream: Http2Stream): void {
    if (this.streams.open.take(stream.id) === undefined) return;
    stream.isGone = true;
    this.sending.forget(stream);
    this.#memory.returnHead(stream);
    this.credit.forget(stream);
    if (!stream.remoteClosed) this.streams.linger(stream.id);
    this.#role.onStreamClosed();
  }

  /** Marks the local side of the stream as closed. */
  onSendingFinished(stream: Http2Stream): void {
    stream.localClosed = true;
    if (!stream.remoteClosed) {
      // A client keeps reading. A server that has responded does not need the rest of the request
      // (RFC 9113, 8.1).
      if (!this.#role.isServer) return;
      this.writer.reset(stream.id, ErrorCode.NO_ERROR);
    }
    this.closeStream(stream);
  }

  resetStream(stream: Http2Stream, code: ErrorCode): void {
    if (this.isEnded || !this.streams.holds(stream)) return;
    this.writer.reset(stream.id, code);
    this.closeStream(stream);
  }

  streamError(stream: Http2Stream, code: ErrorCode, reason: string): void {
    const endsAll = stream.isHandedOn;
    this.counters.protocolErrors++;
    this.writer.reset(stream.id, code);
    this.closeStream(stream);
    stream.onAborted(code, reason);
    if (endsAll) this.fail(code, reason);
    else this.glitch();
  }

  // ---- Timeouts, limits and shutdown.

  /** Enforces all timeouts. Call about once a second. */
  tick(nowMs: number): void {
    if (this.isEnded) return;
    this.setNow(nowMs);
    const limits = this.limits;
    if (!this.isPrefaceDone) {
      if (nowMs - this.#startedMs >= limits.prefaceTimeoutMs) {
        this.limit("preface_time", "no connection preface");
      }
      return;
    }
    if (!this.hasPeerSettings && nowMs - this.#startedMs >= limits.settingsTimeoutMs) {
      this.#host.limitReached("settings_time");
      this.fail(ErrorCode.SETTINGS_TIMEOUT, "no SETTINGS");
      return;
    }
    const block = this.#rules.headerBlock;
    if (block.isOpen && nowMs - block.sinceMs >= limits.headerBlockTimeoutMs) {
      this.limit("header_block_time", "header block not finished");
      return;
    }
    if (
      this.writer.inFlightBytes > 0 &&
      nowMs - this.writer.progressMs >= limits.outputStallTimeoutMs
    ) {
      this.limit("output_stall", "output stalled");
      return;
    }
    const due = this.#keepAlive.check(nowMs, this.#role.mayKeepAlive);
    if (due === "give up") {
      this.#host.limitReached("keepalive_timeout");
      this.end(ErrorCode.NO_ERROR, "keepalive ping timed out", false);
      return;
    }
    if (due === "ping") this.writer.ping(0, KEEPALIVE_PING);
    this.#bdpAck.send();
    this.credit.tick();
    this.#giveUpSilent();
    this.#resetUnread(nowMs);
    if (this.isLeaving && this.#hasOnlyUnreadStreams(nowMs))
      this.end(ErrorCode.NO_ERROR, "shutdown", false);
    if (!this.isEnded) this.#role.onTick(nowMs);
  }

  /** Aborts streams on which the peer started sending and then stalled. */
  #giveUpSilent(): void {
    const { requestStallTimeoutMs, closeTimeoutMs } = this.limits;
    const stallTicks = ticksOf(this.isLeaving ? closeTimeoutMs : requestStallTimeoutMs);
    const isSilent = (stream: Http2Stream): boolean =>
      !stream.remoteClosed &&
      this.nowTick - stream.receivedTick >= stallTicks &&
      !stream.isPaused &&
      !this.credit.isWaiting(stream) &&
      (stream.stallRule === "always" ||
        (stream.stallRule === "never" && this.isLeaving) ||
        (stream.stallRule === "mid_message" && stream.isMidMessage));
    let silent: Http2Stream[] | null = null;
    for (const stream of this.streams.open.values()) {
      if (isSilent(stream)) (silent ??= []).push(stream);
    }
    if (silent === null) return;
    this.#host.limitReached("request_stall");
    for (const stream of silent) {
      if (this.isLeaving && stream.stallRule === "always") {
        // No handler has seen the request, so the client can safely retry it elsewhere.
        this.resetStream(stream, ErrorCode.REFUSED_STREAM);
        stream.onAborted(ErrorCode.REFUSED_STREAM, "the server is shutting down");
      } else stream.giveUp("time");
    }
  }

  /** Resets streams on which the peer has stopped reading the response. */
  #resetUnread(nowMs: number): void {
    for (const stream of [...this.sending.blocked]) {
      const outbox = stream.outbox;
      if (
        outbox !== null &&
        (outbox.ending !== null || stream.resetsWhenUnread) &&
        nowMs - outbox.progressMs >= this.limits.outputStallTimeoutMs
      ) {
        this.#host.limitReached("output_stall");
        this.resetStream(stream, ErrorCode.CANCEL);
        stream.onAborted(ErrorCode.CANCEL, "response stalled");
      }
    }
  }

  /**
   * Whether all remaining streams are finished resumable streams, such as watches, that the peer
   * has stopped reading. Clients resume those after a disconnect, but not after a canceled stream.
   */
  #hasOnlyUnreadStreams(nowMs: number): boolean {
    for (const { outbox, isResumable } of this.streams.open.values()) {
      if (outbox === null || outbox.ending === null || !isResumable) return false;
      const progressMs = Math.max(outbox.progressMs, this.writer.progressMs);
      if (nowMs - progressMs < this.limits.closeTimeoutMs) return false;
    }
    return this.streams.size > 0;
  }

  /** Counts a useless but harmless frame. Too many of them close the connection. */
  glitch(): void {
    if (!this.#glitches.take(this.nowMs)) this.limit("glitches", "useless frames");
  }

  /** Closes the connection with ENHANCE_YOUR_CALM because a limit was exceeded. */
  limit(name: LimitName, reason: string): void {
    if (this.isEnded) return;
    this.countLimit(name);
    this.fail(ErrorCode.ENHANCE_YOUR_CALM, reason);
  }

  /** Records that a limit was reached, without closing the connection. */
  countLimit(name: LimitName): void {
    this.counters.limitsReached++;
    this.#host.limitReached(name);
  }

  /** Closes the connection with a connection error caused by the peer. */
  fail(code: ErrorCode, reason: string): void {
    if (this.isEnded) return;
    this.counters.protocolErrors++;
    this.end(code, reason, true);
  }

  /** Closes the connection. GOAWAY is the last frame sent. */
  end(code: ErrorCode, reason: string, isPeerFault: boolean): void {
    if (this.isEnded) return;
    if (this.isPrefaceDone || !this.#role.isServer) {
      this.writer.goaway(this.#role.lastProcessedId, code, reason);
    }
    this.isEnded = true;
    this.endCode = code;
    this.endReason = reason;
    this.endIsPeerFault = isPeerFault;
    this.#release();
    this.#host.ended();
  }

  /** Handles loss of the socket. Nothing more can be sent. */
  lost(reason: string): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.endReason = reason;
    this.writer.output.discard();
    this.#release();
    this.#host.ended();
  }

  #release(): void {
    for (const stream of this.streams.clear()) {
      stream.isGone = true;
      this.#role.onStreamClosed();
      stream.onAborted(this.endCode, this.endReason);
      stream.outbox = null;
    }
    this.#role.onEnd();
    this.#reader.release();
    this.#rules.resetsAhead.clear();
    this.#rules.headerBlock.release();
    this.#memory.close(this.credit.clear() + this.sending.clear());
  }
}
