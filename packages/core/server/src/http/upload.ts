/**
 * Accounts for an incomplete request message. A large one reserves its whole length, or waits until
 * it can. It is never paused after that, so partial uploads cannot fill the budget and deadlock.
 */

import type { BufferBudget, BufferHolder } from "./buffer-budget.ts";
import type { HttpExchange } from "./exchange.ts";
import type { IncompleteRequests } from "./incomplete-requests.ts";
import { READ_AHEAD_BYTES, SMALL_MESSAGE_BYTES, UNSIZED_UPLOAD_BYTES } from "./limits.ts";

export interface UploadOptions {
  readonly exchange: Pick<HttpExchange, "header" | "remoteAddress">;
  readonly budget: BufferBudget;
  readonly ceiling: IncompleteRequests;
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

  constructor(options: UploadOptions) {
    this.#options = options;
    this.remoteAddress = options.exchange.remoteAddress;
    this.evict = options.evict;
  }

  get budgetedBytes(): number {
    return this.#reservedBytes === 0 ? 0 : Math.max(this.#reservedBytes, this.#heldBytes);
  }

  /**
   * Records the memory that the message holds. The call may pause or evict the request.
   * @param needsClient - false if the bytes wait for the member instead. Only the ceiling then applies.
   */
  hold(bytes: number, needsClient = true): void {
    const { budget, ceiling } = this.#options;
    this.#heldBytes = bytes;
    if (bytes < SMALL_MESSAGE_BYTES || !needsClient) {
      this.#reservedBytes = 0;
      budget.remove(this);
      this.#resume();
    } else {
      if (this.#reservedBytes === 0 && !this.isWaiting) this.#reserve();
      budget.update(this);
    }
    ceiling.book(this, this.#heldBytes + (this.isWaiting ? READ_AHEAD_BYTES : 0));
  }

  #reserve(): void {
    const { budget, exchange, maxBytes, pause } = this.#options;
    const declaredBytes = Number(exchange.header("content-length"));
    if (this.progress === declaredBytes) return;
    const bytes = Math.min(maxBytes, declaredBytes > 0 ? declaredBytes : UNSIZED_UPLOAD_BYTES);
    const start = (): void => {
      this.#reservedBytes = bytes;
      this.#resume();
    };
    this.isWaiting = !budget.admits(this, bytes);
    if (this.isWaiting) {
      pause();
      budget.wait(this, start);
    } else start();
  }

  #resume(): void {
    if (!this.isWaiting) return;
    this.isWaiting = false;
    this.#options.resume();
  }
}
