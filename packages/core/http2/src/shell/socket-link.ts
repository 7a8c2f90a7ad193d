/**
 * Connects one HTTP/2 connection to one socket: reads into a buffer that all connections share, performs
 * one write at a time, and closes the socket gracefully.
 *
 * For a `net.Socket`, reads and writes bypass Node's streams, which cost more than processing the frames.
 * So do those of a `DirectSocket`. Any other duplex stream is used through its public methods.
 */

import { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { Clock, Scheduler, TimerHandle, Timers } from "@kvorum/base";
import { readIntoBuffer, writeUnqueued } from "@kvorum/base/node-internals";
import type { ConnectionHost, Http2Connection } from "../core/connection.ts";
import type { LimitName } from "../core/observer.ts";
import type { BufferPool } from "../core/output-buffer.ts";
import { ErrorCode } from "../core/protocol.ts";
import { type TimerWheel, WheelTimer } from "../core/timer-wheel.ts";
import type { IoPhases, PhasedLink } from "./io-phases.ts";

/**
 * After writing this many bytes without blocking, a connection yields and resumes as a scheduler
 * task. Otherwise, if the peer read as fast as we write, a large response would block the event
 * loop until it was fully sent.
 */
const LONG_WRITE_BYTES = 64 << 10;

/**
 * The frames that a connection may process in an iteration whose read budget is used up. They are
 * enough for a new connection's first small request.
 */
const SMALL_REQUEST_FRAMES = 6;

/** The estimated time to read a chunk into a backlog. A measurement would miss the decryption. */
const READ_AHEAD_MS = 0.02;

/** A stream that offers what `readIntoBuffer` and `writeUnqueued` provide for a `net.Socket`. */
export interface DirectSocket extends Duplex {
  /** The connection's descriptor, or -1 once it is closed. */
  readonly descriptor: number;
  /** Replaces the `data` event. `chunk` is valid only during the call. */
  readDirectly(onRead: (chunk: Uint8Array) => void): void;
  /** Only one write may be in progress. */
  writeDirectly(bytes: Uint8Array, done: (error?: Error | null) => void): void;
}

export function isDirectSocket(socket: Duplex): socket is DirectSocket {
  return "readDirectly" in socket;
}

/** What a link needs from the server or channel that owns it. */
export interface LinkOwner {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly pool: BufferPool;
  readonly scheduler: Scheduler;
  /** Whether the input consists of requests, and so counts against the scheduler's read budget. */
  readonly isServer: boolean;
  /** Shared read buffer. Each read is processed before the next one overwrites it. */
  readonly readBuffer: Uint8Array;
  /** Batches the input of many connections. */
  readonly phases?: IoPhases;
  readonly closeTimeoutMs: number;
  /**
   * Schedules `link.flush()`. Responses are flushed before the current event-loop iteration ends.
   */
  flushLater(link: SocketLink, isResponse: boolean): void;
  /** The connection threw an exception, which indicates a bug in this package. */
  onFailure(link: SocketLink, error: unknown): void;
  onLimit(link: SocketLink, limit: LimitName): void;
  onMemoryExceeded(): void;
  /** The HTTP/2 connection has closed. The socket stays open until `onClosed`. */
  onEnded(link: SocketLink): void;
  onClosed(link: SocketLink): void;
  /** Input was processed, so the connection's state may have changed. */
  onReceived?(link: SocketLink): void;
}

export class SocketLink implements ConnectionHost, PhasedLink {
  readonly socket: Duplex;
  readonly address: string;
  deferredBytes = 0;
  readonly #owner: LinkOwner;
  #connection!: Http2Connection;
  #isReading = false;
  #isFlushing = false;
  #isClosed = false;
  #writing: Uint8Array | null = null;
  #writingBytes = 0;
  #isWritingSync = false;
  /** Bytes written by the current `flush`. */
  #flushedBytes = 0;
  /** What is left of `SMALL_REQUEST_FRAMES`, and the scheduler's pass to which that applies. */
  #spareFrames = 0;
  #sparePass = -1;
  /** Whether the socket is paused until the connection's next turn. */
  #awaitsTurn = false;
  #closeTimer: TimerHandle | null = null;
  readonly #isRawSocket: boolean;
  readonly #direct: DirectSocket | null;
  readonly #onWriteDone: (error?: Error | null) => void;

  constructor(socket: Duplex, owner: LinkOwner, address: string) {
    this.socket = socket;
    this.address = address;
    this.#owner = owner;
    this.#isRawSocket = socket instanceof Socket;
    this.#direct = isDirectSocket(socket) ? socket : null;
    this.#onWriteDone = (error) => this.#written(error ?? null);
    socket.on("error", (error: Error) => this.#lost(error.message));
    socket.on("close", () => this.#closed());
    socket.on("end", () => {
      owner.phases?.finish(this);
      this.#lost("closed by the peer");
    });
  }

  get connection(): Http2Connection {
    return this.#connection;
  }

  /** Starts reading, beginning with the already received `firstBytes`. */
  start(connection: Http2Connection, firstBytes: Uint8Array | null): void {
    this.#connection = connection;
    const socket = this.socket;
    socket.pause();
    socket.removeAllListeners("data");
    socket.removeAllListeners("readable");
    if (socket instanceof Socket) {
      socket.setNoDelay(true);
      socket.setTimeout(0);
    }
    if (firstBytes !== null && firstBytes.length > 0) this.#received(firstBytes);
    for (let chunk = socket.read(); chunk !== null; chunk = socket.read()) {
      this.#received(chunk as Uint8Array);
    }
    const { readBuffer, phases } = this.#owner;
    const onRead = (length: number): void => {
      const chunk = readBuffer.subarray(0, length);
      if (phases?.defer(this, chunk) !== true) this.#received(chunk);
    };
    if (this.#direct !== null) this.#direct.readDirectly((chunk) => this.#received(chunk));
    else if (!(socket instanceof Socket && readIntoBuffer(socket, readBuffer, onRead))) {
      socket.on("data", (chunk: Uint8Array) => this.#received(chunk));
    }
    if (socket.closed) this.#closed();
    else if (socket.destroyed || socket.readableEnded) this.#lost("closed by the peer");
    else if (connection.wantsRead || connection.isEnded) socket.resume();
    this.flush();
  }

  get hasBacklog(): boolean {
    return this.#connection.hasBacklog;
  }

  handleInput(chunk: Uint8Array): void {
    this.#received(chunk, false);
  }

  writeOutput(): void {
    if (this.#connection.output.length === 0 && !this.#connection.isEnded) return;
    const { clock, scheduler } = this.#owner;
    const startMs = clock.monotonicMs();
    this.flush();
    scheduler.chargeRead(clock.monotonicMs() - startMs);
  }

  #received(chunk: Uint8Array, flushes = true): void {
    const connection = this.#connection;
    if (connection.isEnded) return;
    const { clock, isServer, scheduler } = this.#owner;
    if (isServer && connection.hasBacklog) {
      this.#readAhead(chunk);
      return;
    }
    const startMs = clock.monotonicMs();
    this.#isReading = true;
    try {
      if (isServer && !scheduler.hasReadBudget) this.#receiveOverBudget(chunk, startMs);
      else connection.receive(chunk, startMs);
    } catch (error) {
      this.#failed(error);
    }
    this.#isReading = false;
    this.#owner.onReceived?.(this);
    if (flushes) this.flush();
    if (isServer) scheduler.chargeRead(clock.monotonicMs() - startMs);
  }

  /** Adds to the backlog, which reveals the resets of the calls in it. */
  #readAhead(chunk: Uint8Array): void {
    const connection = this.#connection;
    const { scheduler } = this.#owner;
    try {
      connection.receive(chunk, connection.nowMs);
    } catch (error) {
      this.#failed(error);
    }
    scheduler.chargeReadAhead(READ_AHEAD_MS);
    if (scheduler.mayReadAhead || this.#awaitsTurn || connection.isEnded) return;
    this.#awaitsTurn = true;
    this.readingChanged();
  }

  /** The limit spans chunks, because TLS delivers each record of one read separately. */
  #receiveOverBudget(chunk: Uint8Array, nowMs: number): void {
    const { passCount } = this.#owner.scheduler;
    if (this.#sparePass !== passCount) this.#spareFrames = SMALL_REQUEST_FRAMES;
    this.#sparePass = passCount;
    const { counters } = this.#connection;
    const before = counters.framesReceived;
    this.#connection.receive(chunk, nowMs, this.#spareFrames);
    this.#spareFrames -= counters.framesReceived - before;
  }

  /** Runs the connection's once-per-second checks. */
  tick(nowMs: number): void {
    try {
      this.#connection.tick(nowMs);
    } catch (error) {
      this.#failed(error);
    }
  }

  /**
   * Handles an exception from the connection by closing only this connection, because no input may
   * crash the process.
   */
  #failed(error: unknown): void {
    this.#owner.onFailure(this, error);
    this.#connection.end(ErrorCode.INTERNAL_ERROR, "internal error", false);
  }

  // ---- ConnectionHost.

  outputReady(isResponse: boolean): void {
    if (!this.#isReading && !this.#isFlushing) this.#owner.flushLater(this, isResponse);
  }

  resumeSoon(): void {
    if (this.#owner.isServer) this.#owner.scheduler.readLater(() => this.#resume());
    else this.#owner.timers.soon(() => this.#resume());
  }

  #resume(): void {
    const { clock, isServer, scheduler } = this.#owner;
    const startMs = clock.monotonicMs();
    if (this.#awaitsTurn && !this.#connection.isEnded) {
      this.#awaitsTurn = false;
      this.readingChanged();
    }
    this.#isReading = true;
    try {
      this.#connection.resume(startMs);
    } catch (error) {
      this.#failed(error);
    }
    this.#isReading = false;
    this.flush();
    if (isServer) scheduler.chargeRead(clock.monotonicMs() - startMs);
  }

  readingChanged(): void {
    if (this.#isClosed) return;
    if (this.#connection.wantsRead && !this.#awaitsTurn) this.socket.resume();
    else this.socket.pause();
  }

  ended(): void {
    this.#owner.onEnded(this);
    if (this.#isClosed) return;
    // Read and discard the remaining input. Closing with unread input would reset the connection,
    // and the peer could lose our GOAWAY.
    this.socket.resume();
    this.#closeTimer = this.#owner.timers.after(this.#owner.closeTimeoutMs, () => {
      this.socket.destroy();
    });
    if (!this.#isReading && !this.#isFlushing) this.#owner.flushLater(this, true);
  }

  limitReached(limit: LimitName): void {
    this.#owner.onLimit(this, limit);
  }

  memoryExceeded(): void {
    this.#owner.onMemoryExceeded();
  }

  // ---- Output.

  /**
   * Writes the pending output. If a write is in progress, its completion triggers the next flush.
   */
  flush(): void {
    const connection = this.#connection;
    this.#isFlushing = true;
    this.#flushedBytes = 0;
    while (this.#writing === null && !this.#isClosed && connection.output.length > 0) {
      const { bytes, length } = connection.takeOutput();
      this.#writing = bytes;
      this.#writingBytes = length;
      this.#flushedBytes += length;
      this.#isWritingSync = true;
      const view = bytes.subarray(0, length);
      if (this.#isRawSocket) writeUnqueued(this.socket as Socket, view, this.#onWriteDone);
      else if (this.#direct !== null) this.#direct.writeDirectly(view, this.#onWriteDone);
      else this.socket.write(view, this.#onWriteDone);
      this.#isWritingSync = false;
      if (this.#writing !== null) connection.onWriteDelayed(connection.nowMs);
    }
    this.#isFlushing = false;
    if (connection.isEnded && this.#writing === null && !this.#isClosed) this.socket.end();
  }

  #written(error: Error | null): void {
    if (this.#writing === null) return;
    const writtenBytes = this.#isWritingSync ? this.#flushedBytes : this.#writingBytes;
    if (error !== null || writtenBytes < LONG_WRITE_BYTES) this.#endWrite(error);
    else {
      this.#owner.scheduler.post("transfer", () => {
        this.#endWrite(null);
        return false;
      });
    }
  }

  #endWrite(error: Error | null): void {
    const bytes = this.#writing!;
    const length = this.#writingBytes;
    this.#writing = null;
    this.#owner.pool.give(bytes);
    if (error !== null) {
      this.#lost(error.message);
      this.socket.destroy();
      return;
    }
    const connection = this.#connection;
    if (this.#isWritingSync) {
      connection.onWritten(length, connection.nowMs);
      return;
    }
    connection.setNow(this.#owner.clock.monotonicMs());
    connection.onWritten(length, connection.nowMs);
    this.flush();
  }

  // ---- Closing.

  #lost(reason: string): void {
    this.#connection?.lost(reason);
  }

  #closed(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#closeTimer?.cancel();
    this.#lost("closed by the peer");
    this.#owner.onClosed(this);
  }

  destroy(): void {
    this.socket.destroy();
  }
}

/** Interval between timeout checks for each connection. */
export const TICK_MS = 1_000;

export class LinkTick extends WheelTimer {
  readonly #wheel: TimerWheel;
  readonly #link: SocketLink;
  #wasLate = false;

  constructor(wheel: TimerWheel, link: SocketLink) {
    super();
    this.#wheel = wheel;
    this.#link = link;
  }

  override fire(nowMs: number): void {
    // If this process was suspended, read the pending input before enforcing timeouts.
    this.#wasLate = !this.#wasLate && nowMs - this.dueMs >= TICK_MS / 2;
    if (!this.#wasLate) this.#link.tick(nowMs);
    if (this.#link.connection.isEnded) return;
    // The input of a direct socket must first pass through another thread.
    const readMs = this.#wasLate && isDirectSocket(this.#link.socket) ? TICK_MS / 2 : 0;
    this.#wheel.start(this, nowMs + (this.#wasLate ? readMs : TICK_MS));
  }
}
