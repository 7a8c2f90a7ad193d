/**
 * A fake connection for testing a single gRPC call, with no stream table, input or peer. The test
 * invokes the call's callbacks in place of the connection, then inspects what the call requested
 * and wrote.
 */

import { concatBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { FrameWriter } from "../core/frame-writer.ts";
import { completeLimits, type Http2Limits } from "../core/limits.ts";
import { MemoryBudget } from "../core/memory-account.ts";
import { Http2Counters, type LimitName, type SlowCall } from "../core/observer.ts";
import { BufferPool } from "../core/output-buffer.ts";
import type { ErrorCode } from "../core/protocol.ts";
import { ReceiveWindow, type WindowUpdateSink } from "../core/receive-window.ts";
import { SendFlow, type SendSink } from "../core/send-flow.ts";
import type { Http2Stream } from "../core/stream.ts";
import type { StreamHost } from "../core/stream-host.ts";
import { StreamTable } from "../core/stream-table.ts";
import { tickAt } from "../core/ticks.ts";
import { TimerWheel } from "../core/timer-wheel.ts";
import type { CallServer } from "../grpc/call-server.ts";
import type { Gzip } from "../grpc/compression.ts";
import { HandlerSlots } from "../grpc/handler-slots.ts";
import { RequestHead } from "../grpc/request-head.ts";
import { ResponseWriter } from "../grpc/response-writer.ts";
import type { Route } from "../grpc/routes.ts";
import { ServerCall } from "../grpc/server-call.ts";
import { DATA, describe, FrameParser, type SeenFrame } from "./frames.ts";

export class FakeStreamHost implements StreamHost, SendSink, WindowUpdateSink {
  readonly time = new FakeTime();
  readonly limits: Http2Limits;
  readonly counters = new Http2Counters();
  readonly wheel = new TimerWheel({ clock: this.time, timers: this.time });
  readonly writer = new FrameWriter({ pool: new BufferPool(), onReady: () => {}, nowMs: 0 });
  readonly streams = new StreamTable();
  readonly sending: SendFlow;
  readonly credit: ReceiveWindow;
  nowMs = 0;
  isEnded = false;
  /** The resets, stream errors and limit hits that the call reported, in order. */
  readonly requested: string[] = [];
  readonly #parser = new FrameParser();

  constructor(limits: Partial<Http2Limits> = {}) {
    this.limits = completeLimits(limits);
    this.sending = new SendFlow({ limits: this.limits, writer: this.writer, sink: this });
    this.credit = new ReceiveWindow(
      this.limits,
      this,
      new MemoryBudget(this.limits.maxTotalMemoryBytes),
    );
  }

  // ---- StreamHost.

  get nowTick(): number {
    return tickAt(this.nowMs);
  }

  setNow(nowMs: number): void {
    this.nowMs = nowMs;
  }

  chargeInbound(stream: Http2Stream, bytes: number): void {
    this.credit.charge(stream, bytes);
  }

  onSendingFinished(stream: Http2Stream): void {
    stream.localClosed = true;
  }

  resetStream(_stream: Http2Stream, code: ErrorCode): void {
    this.requested.push(`reset ${code}`);
  }

  discountFrame(): void {}

  countLimit(name: LimitName): void {
    this.requested.push(`limit ${name}`);
  }

  streamError(_stream: Http2Stream, code: ErrorCode, reason: string): void {
    this.requested.push(`error ${code} ${reason}`);
  }

  // ---- SendSink and WindowUpdateSink.

  outboxChanged(): void {}

  onOutputRoom(): void {}

  sendInitialWindow(): void {}

  sendWindowUpdate(streamId: number, increment: number): void {
    this.writer.windowUpdate(streamId, increment);
  }

  inboundChanged(): void {}

  inboundFull(): void {}

  // ---- Test helpers.

  /** Returns the frames written since the last call, and marks them as flushed to the socket. */
  frames(): SeenFrame[] {
    const { bytes, length } = this.writer.take();
    const seen = this.#parser.parse(bytes.slice(0, length));
    this.writer.inFlightBytes = 0;
    this.sending.onWritten();
    return seen;
  }

  /** Like `frames()`, but formats each frame as one line. */
  lines(): string[] {
    return this.frames().map(describe);
  }

  /** Like `frames()`, but returns only the concatenated DATA payloads. */
  data(): Uint8Array {
    const frames = this.frames().filter(({ type }) => type === DATA);
    return concatBytes(frames.map(({ payload }) => payload));
  }
}

export interface FakeServerOptions {
  readonly limits?: Partial<Http2Limits>;
  readonly gzip?: Gzip;
  readonly measuresCalls?: boolean;
  readonly slowCallMs?: number;
}

/** The server role on top of a FakeStreamHost. Use `begin` to open calls. */
export class FakeCallServer implements CallServer {
  readonly http: FakeStreamHost;
  readonly peer = { address: "test", tlsCommonName: null };
  readonly gzip: Gzip | null;
  readonly responses: ResponseWriter;
  readonly handlers: HandlerSlots;
  readonly measuresCalls: boolean;
  readonly slowCallMs: number;
  readonly clockMs = (): number => this.http.time.monotonicMs();
  readonly ended: [path: string, status: number, durationMs: number][] = [];
  readonly slow: Omit<SlowCall, "address">[] = [];
  readonly errors: unknown[] = [];

  constructor(options: FakeServerOptions = {}) {
    this.http = new FakeStreamHost(options.limits);
    this.gzip = options.gzip ?? null;
    this.responses = new ResponseWriter(this.http);
    this.handlers = new HandlerSlots(this.http);
    this.measuresCalls = options.measuresCalls ?? false;
    this.slowCallMs = options.slowCallMs ?? Number.POSITIVE_INFINITY;
  }

  suspendClient(): void {}

  reportCallEnd(path: string, status: number, durationMs: number): void {
    this.ended.push([path, status, durationMs]);
  }

  reportSlowCall(call: Omit<SlowCall, "address">): void {
    this.slow.push(call);
  }

  reportHandlerError(_path: string, error: unknown): void {
    this.errors.push(error);
  }

  /** Starts a call on stream 1 as if its request headers had arrived with the values in `head`. */
  begin(route: Route, head: Partial<RequestHead> = {}): ServerCall {
    const call = new ServerCall(this, 1, Object.assign(new RequestHead(), head), route);
    call.begin();
    return call;
  }
}
