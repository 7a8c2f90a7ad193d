/**
 * Admits messages in FIFO order while their total size fits a limit. One is always admitted.
 *
 * A proxy such as HAProxy stops reading from its client while any one stream is blocked. The rest of
 * the admitted messages may then never arrive. A queue that makes no progress therefore borrows
 * from the shared budget to admit the waiting messages too, until it is empty again.
 */

import { assert } from "@kvorum/base";
import type { MemoryBudget } from "./memory-account.ts";
import type { Http2Stream } from "./stream.ts";

export class AdmissionQueue {
  /** The size of each stream's message. */
  readonly waiting = new Map<Http2Stream, number>();
  readonly admitted = new Map<Http2Stream, number>();
  borrowedBytes = 0;
  readonly #budget: MemoryBudget;
  readonly #eagerBytes: number;
  #admittedBytes = 0;
  #isBorrowing = false;

  /** @param eagerBytes - up to this total size, the queue borrows without waiting for a stall */
  constructor(budget: MemoryBudget, eagerBytes: number) {
    this.#eagerBytes = eagerBytes;
    this.#budget = budget;
  }

  /** Admits and returns the oldest waiting stream, or returns null if its message does not fit. */
  next(limitBytes: number): Http2Stream | null {
    for (const [stream, bytes] of this.waiting) {
      const totalBytes = this.#admittedBytes + bytes;
      if (this.admitted.size > 0 && totalBytes > limitBytes + this.borrowedBytes) {
        const mayBorrow = this.#isBorrowing || totalBytes <= this.#eagerBytes;
        if (!mayBorrow || !this.#budget.reserve(bytes)) break;
        this.borrowedBytes += bytes;
      }
      this.waiting.delete(stream);
      this.admitted.set(stream, bytes);
      this.#admittedBytes += bytes;
      return stream;
    }
    return null;
  }

  /** Starts borrowing if messages wait. */
  borrow(): void {
    this.#isBorrowing ||= this.waiting.size > 0;
  }

  /** Starts borrowing if messages wait, and no admitted one has received data since `sinceTick`. */
  borrowIfStalled(sinceTick: number): void {
    if (this.waiting.size === 0) return;
    this.#isBorrowing ||= [...this.admitted.keys()].every((one) => one.receivedTick < sinceTick);
  }

  /** Returns whether the stream was waiting or admitted. */
  remove(stream: Http2Stream): boolean {
    // No stream waits unless another one is admitted.
    if (this.admitted.size === 0) return false;
    this.#admittedBytes -= this.admitted.get(stream) ?? 0;
    const wasQueued = this.admitted.delete(stream) || this.waiting.delete(stream);
    assert(this.admitted.size > 0 || this.#admittedBytes === 0, "admitted bytes have leaked");
    if (this.admitted.size + this.waiting.size === 0) this.repay();
    return wasQueued;
  }

  repay(): void {
    this.#budget.reserve(-this.borrowedBytes);
    this.borrowedBytes = 0;
    this.#isBorrowing = false;
  }
}
