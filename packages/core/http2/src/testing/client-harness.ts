/**
 * Test harness that runs a client connection without a socket or real clock, and plays the server's
 * side.
 */

import { concatBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type { ConnectionHost, Http2Connection } from "../core/connection.ts";
import { completeLimits, type Http2Limits } from "../core/limits.ts";
import { MemoryBudget } from "../core/memory-account.ts";
import { Http2Counters } from "../core/observer.ts";
import { BufferPool } from "../core/output-buffer.ts";
import { TimerWheel } from "../core/timer-wheel.ts";
import type { CallListener, CallOptions, ClientCall } from "../grpc/client-call.ts";
import { ClientConnection } from "../grpc/client-connection.ts";
import type { GrpcError } from "../grpc/error.ts";
import { FrameParser, PREFACE, type SeenFrame, settings } from "./frames.ts";

/** A call listener that records the events that it receives. */
export class CallLog implements CallListener {
  readonly messages: string[] = [];
  /** The result of the call: undefined while the call is open, null for status OK, or the error. */
  error: GrpcError | null | undefined;
  ends = 0;
  rooms = 0;

  onMessage(message: Uint8Array): void {
    this.messages.push(Buffer.from(message).toString("latin1"));
  }

  onEnd(error: GrpcError | null): void {
    this.error = error;
    this.ends++;
  }

  onRoom(): void {
    this.rooms++;
  }
}

export class ClientHarness implements ConnectionHost {
  readonly time = new FakeTime();
  readonly client: ClientConnection;
  readonly connection: Http2Connection;
  readonly memory: MemoryBudget;
  readonly seen: SeenFrame[] = [];
  readonly pool = new BufferPool();
  isReady = false;
  isEndReported = false;
  #wantsResume = false;
  #taken = 0;
  #prefaceLeft = PREFACE.length;
  readonly #parser = new FrameParser();

  constructor(limits: Partial<Http2Limits> = {}) {
    const complete = completeLimits(limits);
    this.memory = new MemoryBudget(complete.maxTotalMemoryBytes);
    this.client = new ClientConnection({
      host: this,
      limits: complete,
      counters: new Http2Counters(),
      pool: this.pool,
      wheel: new TimerWheel({ clock: this.time, timers: this.time }),
      memory: this.memory,
      nowMs: this.time.monotonicMs(),
      authority: "test:1",
      scheme: "http",
      userAgent: "test",
      gzip: null,
      keepaliveWithoutCalls: false,
      onReady: () => {
        this.isReady = true;
      },
    });
    this.connection = this.client.http;
    this.send(settings());
    this.take();
  }

  outputReady(): void {}

  resumeSoon(): void {
    this.#wantsResume = true;
  }

  readingChanged(): void {}

  ended(): void {
    this.isEndReported = true;
  }

  limitReached(): void {}

  memoryExceeded(): void {}

  call(path = "/t.S/M", options: CallOptions = {}): { call: ClientCall; log: CallLog } {
    const log = new CallLog();
    const call = this.client.call(path, options, log);
    return { call, log };
  }

  /** Delivers bytes from the server as one chunk. */
  send(...parts: readonly Uint8Array[]): this {
    this.connection.receive(concatBytes(parts), this.time.monotonicMs());
    while (this.#wantsResume) {
      this.#wantsResume = false;
      this.connection.resume(this.time.monotonicMs());
    }
    this.#collect();
    return this;
  }

  advance(ms: number): this {
    for (let rest = ms; rest > 0; rest -= 1_000) {
      this.time.advance(Math.min(rest, 1_000));
      this.connection.tick(this.time.monotonicMs());
    }
    this.#collect();
    return this;
  }

  #collect(): void {
    while (this.connection.output.length > 0) {
      const { bytes, length } = this.connection.takeOutput();
      const skipped = Math.min(this.#prefaceLeft, length);
      this.#prefaceLeft -= skipped;
      this.seen.push(...this.#parser.parse(bytes.slice(skipped, length)));
      this.pool.give(bytes);
      this.connection.onWritten(length, this.time.monotonicMs());
    }
  }

  /** Returns the frames that the client has sent since the last `take()`. */
  take(): SeenFrame[] {
    this.#collect();
    const frames = this.seen.slice(this.#taken);
    this.#taken = this.seen.length;
    return frames;
  }
}
