/** Writes responses so that clients that read slowly, or not at all, cannot exhaust memory. */

import type { EventLoop, Timers } from "@kvorum/base";
import { type HttpExchange, IncompleteRequests, OutputStall } from "@kvorum/server-core/extension";
import {
  MAX_CONCURRENT_FORWARDED_CALLS,
  MAX_CONCURRENT_PAGES,
  MAX_CONCURRENT_REMOTE_REQUESTS,
  OUTPUT_STALL_MS,
  TRACKED_RESPONSE_BYTES,
} from "../limits.ts";
import { Slots } from "./slots.ts";

/** How often memory reservations are released for responses that clients have finished reading. */
const SWEEP_INTERVAL_MS = 1000;

/** The memory and the connections that all requests share. */
export class SharedOutputBudget {
  readonly timers: Timers;
  readonly remoteRequests: Slots;
  readonly forwardedCalls: Slots;
  readonly pages: Slots;
  readonly encodings: Slots;
  readonly #maxUnsentBytes: number;
  readonly #unsent: IncompleteRequests;
  readonly #holders = new Set<ResponseOutput>();
  #isSweepArmed = false;

  constructor({ clock, timers }: EventLoop, maxUnsentBytes: number) {
    this.timers = timers;
    this.remoteRequests = new Slots(MAX_CONCURRENT_REMOTE_REQUESTS, clock);
    this.forwardedCalls = new Slots(MAX_CONCURRENT_FORWARDED_CALLS, clock);
    this.pages = new Slots(MAX_CONCURRENT_PAGES, clock);
    this.encodings = new Slots(1, clock);
    this.#maxUnsentBytes = maxUnsentBytes;
    this.#unsent = new IncompleteRequests(maxUnsentBytes);
  }

  /**
   * Reserves `bytes` until the client has read them. If the budget is exceeded, this client or
   * another client may be disconnected.
   */
  reserve(output: ResponseOutput, bytes: number): void {
    const share = this.#shareOf(bytes);
    if (this.#unsent.heldBytes + share > this.#maxUnsentBytes) this.#sweep();
    this.#holders.add(output);
    this.#unsent.book(output, share);
    this.#armSweep();
  }

  /** Whether a reservation of `bytes` would evict no response. */
  fits(bytes: number): boolean {
    this.#sweep();
    return this.#unsent.heldBytes + this.#shareOf(bytes) <= this.#maxUnsentBytes;
  }

  /** Caps a reservation, so that a client can receive a revision that is larger than the budget. */
  #shareOf(bytes: number): number {
    return Math.min(bytes, this.#maxUnsentBytes / 2);
  }

  #sweep(): void {
    for (const output of this.#holders) {
      if (output.isPending) continue;
      this.#holders.delete(output);
      this.#unsent.book(output, 0);
    }
  }

  #armSweep(): void {
    if (this.#isSweepArmed || this.#holders.size === 0) return;
    this.#isSweepArmed = true;
    this.timers.after(SWEEP_INTERVAL_MS, () => {
      this.#isSweepArmed = false;
      this.#sweep();
      this.#armSweep();
    });
  }
}

/** Queues the work of one request for the shared slots. */
export class OutputBudget {
  readonly #shared: SharedOutputBudget;
  readonly #output: ResponseOutput;

  constructor(shared: SharedOutputBudget, output: ResponseOutput) {
    this.#shared = shared;
    this.#output = output;
  }

  /** Runs `build` when fewer than MAX_CONCURRENT_PAGES other pages are being built. */
  withPageSlot<Result>(build: () => Promise<Result>): Promise<Result> {
    return this.#shared.pages.run(this.#output, build);
  }

  /**
   * Encodes large responses one at a time. Time-sliced jobs that run concurrently finish together,
   * and their output could exceed the limit before any client can read it.
   * @param encode - must only compute, because any wait would delay the other clients.
   */
  withEncodingSlot<Result>(encode: () => Promise<Result>): Promise<Result> {
    return this.#shared.encodings.run(this.#output, encode);
  }

  /**
   * Reserves `bytes` for a whole response, without evicting any other. Returns false if they do not
   * fit, in which case the caller should stream the response.
   */
  tryHold(bytes: number): boolean {
    return this.#shared.fits(bytes) && this.#output.hold(bytes);
  }

  withRemoteSlot<Result>(request: () => Promise<Result>): Promise<Result> {
    return this.#shared.remoteRequests.run(this.#output, request);
  }

  withForwardingSlot<Result>(forward: () => Promise<Result>): Promise<Result> {
    return this.#shared.forwardedCalls.run(this.#output, forward);
  }
}

/** The response to one request. */
export class ResponseOutput {
  readonly budget: OutputBudget;
  /** The length of the body so far. */
  sentBytes = 0;
  readonly #exchange: HttpExchange;
  readonly #shared: SharedOutputBudget;
  #stall: OutputStall | null = null;
  #isGone = false;
  #isEvicted = false;
  #heldBytes = 0;
  #wake = (): void => {};

  constructor(exchange: HttpExchange, shared: SharedOutputBudget) {
    this.#exchange = exchange;
    this.#shared = shared;
    this.budget = new OutputBudget(shared, this);
    exchange.onGone(() => {
      this.#isGone = true;
      this.#stall?.stop();
      this.#wake();
    });
  }

  get remoteAddress(): string {
    return this.#exchange.remoteAddress;
  }

  get mayHaveLeft(): boolean {
    return this.#isGone || this.#exchange.mayHaveLeft;
  }

  /** Whether output is still waiting for the client. */
  get isPending(): boolean {
    return !this.#isGone && this.#heldBytes + this.#exchange.bufferedBytes > 0;
  }

  /** Evicts this response. The budget calls this method when it needs the response's memory. */
  evict(): void {
    this.#isEvicted = true;
    // A response that has not started fails at its next `hold`, with a problem document.
    if (this.#exchange.hasBegun) this.#exchange.destroy();
  }

  /**
   * Accounts for `bytes` that are being prepared for this response; a negative number releases them.
   * Returns false once the response has been evicted.
   */
  hold(bytes: number): boolean {
    const isTracked = Math.max(this.#heldBytes, this.#heldBytes + bytes) >= TRACKED_RESPONSE_BYTES;
    this.#heldBytes += bytes;
    if (isTracked && !this.#isEvicted)
      this.#shared.reserve(this, this.#heldBytes + this.#exchange.bufferedBytes);
    return !this.#isEvicted;
  }

  /** Releases everything from `hold`. */
  release(): void {
    this.hold(-this.#heldBytes);
  }

  respond(status: number, body: string | Uint8Array): void {
    const exchange = this.#exchange;
    if (exchange.method === "HEAD") {
      exchange.setHeader("Content-Length", String(Buffer.byteLength(body)));
      exchange.respond(status, "");
      return;
    }
    this.sentBytes += body.length;
    exchange.respond(status, body);
    if (body.length >= TRACKED_RESPONSE_BYTES && this.isPending) this.#track(body.length);
  }

  /** Starts a streamed response with status 200. */
  begin(contentType: string, revision?: number): void {
    this.#exchange.setHeader("Content-Type", contentType);
    if (revision !== undefined) this.#exchange.setHeader("Kvorum-Revision", String(revision));
    this.#exchange.begin(200);
    this.#exchange.onDrain(() => this.#wake());
  }

  /** Resolves when the client can accept more data or has disconnected. */
  async write(chunk: string | Uint8Array): Promise<void> {
    this.sentBytes += chunk.length;
    if (this.#exchange.write(chunk) || this.#isGone) return;
    const drained = new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
    this.#track(this.#exchange.bufferedBytes);
    await drained;
    this.#stall?.stop();
  }

  #track(bytes: number): void {
    const { timers } = this.#shared;
    this.#stall ??= new OutputStall({ exchange: this.#exchange, timers, limitMs: OUTPUT_STALL_MS });
    this.#stall.watch();
    this.#shared.reserve(this, this.#heldBytes + bytes);
  }
}
