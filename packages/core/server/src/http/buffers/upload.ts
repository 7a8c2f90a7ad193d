/**
 * Accounts for an incomplete request message. A large one reserves its whole length, or waits until
 * it can. It is never paused after that, so partial uploads cannot fill the budget and deadlock.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { HttpExchange } from "../exchange.ts";
import { READ_AHEAD_BYTES, SMALL_MESSAGE_BYTES, UNSIZED_UPLOAD_BYTES } from "../limits.ts";
import type { BufferHolder } from "./buffer-budget.ts";
import type { BufferedMessages } from "./buffered-messages.ts";
import type { HttpBuffers } from "./http-buffers.ts";

export interface UploadOptions {
  readonly exchange: Pick<
    HttpExchange,
    "hasBegun" | "header" | "mayHaveLeft" | "remoteAddress" | "setHeader"
  >;
  readonly buffers: HttpBuffers;
  readonly timers: Timers;
  readonly ceiling: BufferedMessages;
  readonly maxBytes: number;
  /** Stops reading the body, and stops its stall timer. */
  readonly pause: () => void;
  readonly resume: () => void;
  /** Rejects the request, and calls `hold(0)`. */
  readonly evict: () => void;
}

export class Upload implements BufferHolder {
  readonly remoteAddress: string;
  readonly evict: () => void;
  /** The owner adds the size of each chunk. */
  progress = 0;
  isWaiting = false;
  readonly #options: UploadOptions;
  #heldBytes = 0;
  #reservedBytes = 0;
  #hasWaited = false;
  #waitLimit: TimerHandle | null = null;

  constructor(options: UploadOptions) {
    this.#options = options;
    this.remoteAddress = options.exchange.remoteAddress;
    this.evict = options.evict;
  }

  get budgetedBytes(): number {
    return this.#reservedBytes === 0 ? 0 : Math.max(this.#reservedBytes, this.#heldBytes);
  }

  /** Whether the body has reached its Content-Length. */
  get hasArrived(): boolean {
    return this.progress > 0 && this.progress === this.#declaredBytes;
  }

  /**
   * Records the memory that the message holds. The call may pause or evict the request.
   * @param needsClient - false if the bytes wait for the member instead. Only the ceiling then applies.
   */
  hold(bytes: number, needsClient = true): void {
    const { buffers, ceiling } = this.#options;
    const budget = buffers.requests;
    this.#heldBytes = bytes;
    if (bytes < SMALL_MESSAGE_BYTES || !needsClient) {
      this.#reservedBytes = 0;
      budget.remove(this);
      this.#resume();
    } else {
      if (this.#reservedBytes === 0 && !this.isWaiting) this.#reserve();
      budget.update(this);
    }
    // Booking every request would keep it alive until a full collection. See `SequenceMap`.
    const isExempt = this.progress < SMALL_MESSAGE_BYTES && this.hasArrived;
    ceiling.book(this, this.isWaiting || isExempt ? 0 : this.#heldBytes);
    if (!this.isWaiting) return;
    const unreadBytes = (this.#declaredBytes || Infinity) - this.progress;
    const aheadBytes = Math.min(READ_AHEAD_BYTES, Math.max(0, unreadBytes));
    buffers.waitingUploads.book(this, this.#heldBytes + aheadBytes);
  }

  /**
   * Call at the end of the request. Calls `proceed`, or rejects an upload whose client closed the
   * connection during the wait. That client may have timed out and sent a newer write since.
   */
  complete(proceed: () => void): void {
    const { exchange, timers } = this.#options;
    const decide = (): void => (exchange.mayHaveLeft ? this.#reject() : proceed());
    // The FIN follows the body, so the event loop must poll the socket once more.
    if (this.#hasWaited) timers.soon(() => timers.soon(decide));
    else proceed();
  }

  #reject(): void {
    // Requests that were pipelined after this one are as old, and must not run either.
    this.#options.exchange.setHeader("Connection", "close");
    this.evict();
  }

  /** The Content-Length, or 0 if there is none. */
  get #declaredBytes(): number {
    return Number(this.#options.exchange.header("content-length") ?? 0);
  }

  #reserve(): void {
    const { buffers, exchange, maxBytes, pause, timers } = this.#options;
    const budget = buffers.requests;
    const declaredBytes = this.#declaredBytes;
    if (this.progress === declaredBytes) return;
    const bytes = Math.min(maxBytes, declaredBytes > 0 ? declaredBytes : UNSIZED_UPLOAD_BYTES);
    const start = (): void => {
      this.#reservedBytes = bytes;
      this.#resume();
    };
    const message = { kind: "sized", bytes } as const;
    this.isWaiting = !budget.admits(this, message);
    if (this.isWaiting) {
      this.#hasWaited = true;
      pause();
      if (Number.isFinite(buffers.maxWriteWaitMs)) {
        this.#waitLimit = timers.after(buffers.maxWriteWaitMs, () => {
          // A stream that has already responded, such as a watch, carries no writes.
          if (!exchange.hasBegun) this.#reject();
        });
      }
      budget.wait(this, message, start);
    } else start();
  }

  #resume(): void {
    if (!this.isWaiting) return;
    this.isWaiting = false;
    this.#waitLimit?.cancel();
    this.#options.buffers.waitingUploads.book(this, 0);
    this.#options.resume();
  }
}
