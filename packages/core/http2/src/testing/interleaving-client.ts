/**
 * A client that obeys flow control and interleaves the frames of all its requests, as grpc-go and
 * Netty do. In each round trip, it first sends all that its windows allow, and then reads the
 * server's frames. It does not replenish the windows of its own streams.
 */

import assert from "node:assert/strict";
import { ErrorCode, FLAG_ACK, SETTINGS_INITIAL_WINDOW_SIZE } from "../core/protocol.ts";
import {
  DATA,
  END_STREAM,
  frame,
  HEADERS,
  message,
  reset,
  SETTINGS,
  WINDOW_UPDATE,
  windowUpdate,
} from "./frames.ts";
import { echoRoutes, type HarnessOptions, ServerHarness } from "./server-harness.ts";

const SINK = "/test.Sink/Unary";
const ACK = frame(SETTINGS, FLAG_ACK, 0, new Uint8Array(0));
const MAX_ROUND_TRIPS = 200;

export interface Upload {
  readonly id: number;
  /** The bytes that have not been sent yet. */
  rest: Uint8Array;
  /** Whether the stream stays open after the last byte. */
  isEndless: boolean;
}

export class InterleavingClient {
  readonly harness: ServerHarness;
  initialWindowBytes = 65_535;
  /** The most memory that the server's connection has held. */
  peakBytes = 0;
  /** If true, a stream without window blocks all others, as in HAProxy. */
  blocksHeadOfLine = false;
  /** If true, a stream keeps the window that it had when it was opened, as in .NET's HttpClient. */
  claimsWindowEarly = false;
  /** The unsent part of the window that each stream has claimed. */
  readonly #claimed = new Map<number, number>();
  readonly #roundTripMs: number;
  /** Window updates minus sent bytes, by stream. */
  readonly #credit = new Map([[0, 4 << 20]]);
  readonly #statuses = new Map<number, string | undefined>();
  #sending: Upload[] = [];
  #nextId = 1;

  constructor(options: HarnessOptions & { readonly roundTripMs?: number } = {}) {
    const { routes = echoRoutes(), roundTripMs = 0 } = options;
    routes.unary(SINK, (_request, call) => call.respond(new Uint8Array(0)));
    this.#roundTripMs = roundTripMs;
    this.harness = new ServerHarness({ ...options, routes });
    this.harness.advance(roundTripMs).send(ACK, windowUpdate(0, 1 << 30));
  }

  /** Opens `count` streams. Each sends a message of `bytes` in the next round trips. */
  start(count: number, bytes: number, path = SINK): Upload[] {
    const rest = message(new Uint8Array(bytes));
    return Array.from({ length: count }, () => {
      const upload = { id: this.#nextId, rest, isEndless: false };
      this.#nextId += 2;
      this.harness.open(upload.id, path);
      if (this.claimsWindowEarly) this.#claimed.set(upload.id, this.initialWindowBytes);
      this.#sending.push(upload);
      return upload;
    });
  }

  cancel(upload: Upload): void {
    upload.rest = new Uint8Array(0);
    this.harness.send(reset(upload.id, ErrorCode.CANCEL));
  }

  /** Sends the uploads, asserts that they succeed, and returns the number of round trips. */
  complete(uploads: readonly Upload[]): number {
    let trips = 0;
    do {
      assert.ok(++trips < MAX_ROUND_TRIPS, "the upload is stalled");
      this.roundTrip();
    } while (uploads.some(({ rest }) => rest.length > 0));
    for (const { id } of uploads) assert.equal(this.#statuses.get(id), "0", `stream ${id}`);
    return trips;
  }

  windowOf(id: number): number {
    return this.initialWindowBytes + (this.#credit.get(id) ?? 0);
  }

  roundTrip(): void {
    const queue = this.#sending;
    this.#sending = [];
    for (const upload of queue) {
      if (upload.rest.length === 0) continue;
      const isBlocked = this.blocksHeadOfLine && this.#sending.length > 0;
      (!isBlocked && this.#sendFrame(upload) ? queue : this.#sending).push(upload);
    }
    this.receive();
  }

  /** Waits for one round trip, and reads the server's frames. */
  receive(): void {
    for (const seen of this.harness.advance(this.#roundTripMs).take()) {
      const { type, id, payload } = seen;
      if (type === WINDOW_UPDATE) this.#add(id, seen.increment);
      if (type === HEADERS) this.#statuses.set(id, new Map(seen.fields).get("grpc-status"));
      if (type !== SETTINGS) continue;
      const setting = Buffer.from(payload);
      assert.equal(setting.readUInt16BE(), SETTINGS_INITIAL_WINDOW_SIZE);
      this.initialWindowBytes = setting.readUInt32BE(2);
      this.harness.send(ACK);
    }
  }

  #sendFrame(upload: Upload): boolean {
    const { id, rest } = upload;
    const claimed = this.#claimed.get(id) ?? 0;
    const allowed = Math.max(claimed, this.windowOf(id));
    const size = Math.min(16_384, rest.length, this.#credit.get(0)!, allowed);
    if (size <= 0) return false;
    this.#claimed.set(id, claimed - size);
    const flags = size === rest.length && !upload.isEndless ? END_STREAM : 0;
    this.harness.send(frame(DATA, flags, id, rest.subarray(0, size)));
    this.peakBytes = Math.max(this.peakBytes, this.harness.connection.memoryBytes);
    for (const window of [0, id]) this.#add(window, -size);
    upload.rest = rest.subarray(size);
    return true;
  }

  #add(id: number, bytes: number): void {
    this.#credit.set(id, (this.#credit.get(id) ?? 0) + bytes);
  }
}
