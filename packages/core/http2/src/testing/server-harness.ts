/**
 * Test harness that runs a server connection without a socket or real clock. The test plays the
 * client: it sends bytes and inspects the response frames.
 */

import { concatBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type { ConnectionHost, Http2Connection } from "../core/connection.ts";
import { completeLimits, type Http2Limits } from "../core/limits.ts";
import { MemoryBudget } from "../core/memory-account.ts";
import { Http2Counters, type Http2Observer, type LimitName } from "../core/observer.ts";
import { BufferPool } from "../core/output-buffer.ts";
import { TimerWheel } from "../core/timer-wheel.ts";
import type { Gzip } from "../grpc/compression.ts";
import type { HttpHandler } from "../grpc/http-stream.ts";
import { GrpcRoutes } from "../grpc/routes.ts";
import { ServerConnection } from "../grpc/server-connection.ts";
import {
  DATA,
  describe,
  END_HEADERS,
  END_STREAM,
  FrameParser,
  frame,
  GOAWAY,
  grpcFields,
  HEADERS,
  headers,
  message,
  PREFACE,
  RST_STREAM,
  type SeenFrame,
  settings,
} from "./frames.ts";

export interface HarnessOptions {
  readonly routes?: GrpcRoutes;
  readonly limits?: Partial<Http2Limits>;
  readonly observer?: Http2Observer;
  readonly gzip?: Gzip;
  readonly onHttpRequest?: HttpHandler;
  /** If true, the harness does not send the client preface and SETTINGS automatically. */
  readonly isRaw?: boolean;
  /** Simulates a blocked socket: output is taken but never reported as written. */
  readonly isStuck?: boolean;
}

export class ServerHarness implements ConnectionHost {
  /** Collects the harnesses of the running test, for leak-checked-test.ts. */
  static created: ServerHarness[] | null = null;
  readonly time = new FakeTime();
  readonly server: ServerConnection;
  readonly connection: Http2Connection;
  readonly counters = new Http2Counters();
  readonly memory: MemoryBudget;
  readonly limitsReached: LimitName[] = [];
  readonly pool = new BufferPool();
  /** Every frame that the server has sent. */
  readonly seen: SeenFrame[] = [];
  isStuck: boolean;
  wantsResume = false;
  isEndReported = false;
  readonly #parser = new FrameParser();
  #taken = 0;

  constructor(options: HarnessOptions = {}) {
    const limits = completeLimits(options.limits ?? {});
    this.memory = new MemoryBudget(limits.maxTotalMemoryBytes);
    this.isStuck = options.isStuck ?? false;
    this.server = new ServerConnection({
      host: this,
      limits,
      counters: this.counters,
      pool: this.pool,
      wheel: new TimerWheel({ clock: this.time, timers: this.time }),
      memory: this.memory,
      nowMs: this.time.monotonicMs(),
      routes: options.routes ?? new GrpcRoutes(),
      peer: { address: "test", tlsCommonName: null },
      gzip: options.gzip ?? null,
      observer: options.observer ?? {},
      clockMs: () => this.time.monotonicMs(),
      onHttpRequest: options.onHttpRequest ?? null,
    });
    this.connection = this.server.http;
    ServerHarness.created?.push(this);
    if (options.isRaw !== true) {
      this.send(PREFACE, settings());
      this.take();
    }
  }

  // ---- ConnectionHost.

  outputReady(): void {}

  resumeSoon(): void {
    this.wantsResume = true;
  }

  readingChanged(): void {}

  ended(): void {
    this.isEndReported = true;
  }

  limitReached(limit: LimitName): void {
    this.limitsReached.push(limit);
  }

  memoryExceeded(): void {}

  // ---- Client side.

  /** Sends all parts as one chunk. */
  send(...parts: readonly Uint8Array[]): this {
    this.connection.receive(concatBytes(parts), this.time.monotonicMs());
    this.settle();
    return this;
  }

  /** Runs event-loop iterations until the connection is idle, and collects its output. */
  settle(): void {
    this.#collect();
    while (this.wantsResume) {
      this.wantsResume = false;
      this.connection.resume(this.time.monotonicMs());
      this.#collect();
    }
  }

  #collect(): void {
    while (this.connection.output.length > 0) {
      const { bytes, length } = this.connection.takeOutput();
      this.seen.push(...this.#parser.parse(bytes.slice(0, length)));
      this.pool.give(bytes);
      if (this.isStuck) this.connection.onWriteDelayed(this.time.monotonicMs());
      else this.connection.onWritten(length, this.time.monotonicMs());
    }
  }

  /** Advances the fake clock by `ms`, calling the connection's `tick()` once per second. */
  advance(ms: number): this {
    for (let rest = ms; rest > 0; rest -= 1_000) {
      this.time.advance(Math.min(rest, 1_000));
      this.connection.tick(this.time.monotonicMs());
      this.settle();
    }
    return this;
  }

  /** Returns the frames that the server has sent since the last `take()`. */
  take(): SeenFrame[] {
    this.settle();
    const frames = this.seen.slice(this.#taken);
    this.#taken = this.seen.length;
    return frames;
  }

  /** Like `take()`, but formats each frame as one line. */
  lines(): string[] {
    return this.take().map(describe);
  }

  /** Sends a complete gRPC request as a HEADERS and a DATA frame. */
  request(id: number, path: string, body: Uint8Array = new Uint8Array(0)): this {
    return this.send(headers(id, grpcFields(path)), frame(DATA, END_STREAM, id, message(body)));
  }

  /** Sends the HEADERS of a gRPC request and leaves the stream open. */
  open(id: number, path: string): this {
    return this.send(frame(HEADERS, END_HEADERS, id, headers(id, grpcFields(path)).slice(9)));
  }

  /** The error code of the GOAWAY that closed the connection, or -1 if there was none. */
  get goawayCode(): number {
    const last = this.seen.filter((seen) => seen.type === GOAWAY).at(-1);
    return this.connection.isEnded && last !== undefined ? last.code : -1;
  }

  /** Returns the error code of the stream's RST_STREAM, or -1 if it was not reset. */
  resetCode(id: number): number {
    this.settle();
    return this.seen.find((seen) => seen.type === RST_STREAM && seen.id === id)?.code ?? -1;
  }

  /** Returns the value of a field in the stream's response headers or trailers. */
  field(id: number, name: string): string | undefined {
    this.settle();
    for (const seen of this.seen) {
      if (seen.id !== id || seen.type !== HEADERS) continue;
      const found = seen.fields.find(([fieldName]) => fieldName === name);
      if (found !== undefined) return found[1];
    }
    return undefined;
  }

  /** Returns the concatenated DATA payloads of a stream. */
  data(id: number): Uint8Array {
    this.settle();
    return concatBytes(
      this.seen.filter((seen) => seen.id === id && seen.type === DATA).map((seen) => seen.payload),
    );
  }
}

/** Returns test routes for each kind of call, including ones that fail or throw. */
export function echoRoutes(): GrpcRoutes {
  const routes = new GrpcRoutes();
  routes.unary("/test.Echo/Unary", (request, call) => call.respond(request));
  routes.unary("/test.Echo/Fail", (_request, call) => call.fail(9, "no: 100% ünicode"));
  routes.unary("/test.Echo/Throw", () => {
    throw new Error("secret detail");
  });
  routes.serverStream("/test.Echo/Repeat", (request, call) => {
    for (let i = 0; i < 3; i++) call.send(request);
    call.end();
  });
  routes.bidiStream("/test.Echo/Bidi", (call) => {
    call.onMessage((received) => call.send(received));
    call.onHalfClose(() => call.end());
  });
  return routes;
}
